import type { Command } from 'commander';
import type { RouteRequestFlags } from '../requests/route-requests.ts';
import type { OutputFlags } from '../terminal/list-output.ts';
import { oneOf } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';
import type { AcmeOptions } from './network-acme.ts';
import type { DnsOptions } from './network-dns.ts';
import type { ObjectCommands } from './object-commands.ts';
import { policyCommands } from './policy-commands.ts';
import { withRequestFlags } from './request-flags.ts';

/** `berth network`. */
export function networkCommand(network: Command, commands: ObjectCommands): void {
  const { terminal, withClient } = commands;
  network.description('inspect and configure the pod network');
  policyCommands(network, commands);
  withJsonFlag(network.command('status [node]'))
    .description('show the path, encryption, round trip and loss between nodes, and the holders of pool addresses')
    .option('--json', 'the same as -o json')
    .action(async (node: string | undefined, { json = false, output }: OutputFlags & { readonly json?: boolean }) =>
      withClient(async (client) =>
        (await import('./network-status.ts')).showNetworkStatus(client, terminal, {
          node,
          json: json || output === 'json',
        }),
      ),
    );
  network
    .command('rotate-keys [nodes...]')
    .description('replace the WireGuard keys of these nodes, or of all nodes, one node at a time')
    .action(async (nodes: readonly string[]) =>
      withClient(async (client) =>
        (await import('./network-status.ts')).rotateKeys(client, terminal, commands.world, nodes),
      ),
    );
  network
    .command('acme [directory]')
    .description('set or show the source of HTTPS certificates: letsencrypt, letsencrypt-staging, a URL, or off')
    .option('--accept-terms', 'accept the terms of service of the certificate authority')
    .option('--email <address>', 'contact address for the certificate authority')
    .option('--ca-file <file>', 'CA certificates of a directory that is not publicly trusted')
    .option('--prevalidated', 'accept every valid authorization of an authority that validates hosts in advance')
    .action(async (directory: string | undefined, options: AcmeOptions) =>
      withClient(async (client) => (await import('./network-acme.ts')).setAcme(client, terminal, directory, options)),
    );
  network
    .command('dns [zone]')
    .description('set the zone of public DNS, or off; without a zone, check the delegation and the name servers')
    .option('--host <name>', 'the name to ask each name server for (default: sites.ZONE)')
    .option('--resolver <address>', "the resolver that finds the parent zone (default: this machine's)")
    .action(async (zone: string | undefined, options: DnsOptions) =>
      withClient(async (client) => (await import('./network-dns.ts')).networkDns(client, terminal, zone, options)),
    );
  network
    .command('trusted-proxies [ranges...]')
    .description('set or show the address ranges of a CDN or load balancer in front of the nodes, or none')
    .action(async (ranges: readonly string[]) =>
      withClient(async (client) => (await import('./network-proxies.ts')).trustedProxies(client, terminal, ranges)),
    );
  requestCommands(network, commands);
  network
    .command('set [settings...]')
    .description(
      'change and show the settings: overlay=on|off, policies=enforce|audit, ingress=on|explicit|off, publicAddresses=on|off, podClients=none|all|CIDRS',
    )
    .action(async (settings: readonly string[]) =>
      withClient(async (client) => (await import('./network-settings.ts')).setNetwork(client, terminal, settings)),
    );
}

function requestCommands(network: Command, { terminal, withClient, world }: ObjectCommands): void {
  withRequestFlags(network.command('requests [route]').option('-n, --namespace <name>', 'namespace to use'))
    .description(
      'print the requests to an Ingress or route, or to all in a namespace; exit code 1 if a node is missing',
    )
    .option('--unrouted', 'the requests that belong to no namespace, such as those for unknown hosts')
    .action(async (route: string | undefined, flags: RouteRequestFlags) =>
      withClient(async (client) =>
        (await import('../requests/route-requests.ts')).showRouteRequests({ client, terminal, world }, route, flags),
      ),
    );
  network
    .command('request-log')
    .description('set or show whether the nodes record requests, and how much of the client addresses')
    .argument('[state]', 'on or off', oneOf(['on', 'off']))
    .option('--clients <form>', 'full addresses, or short ones without their last part', oneOf(['full', 'short']))
    .action(async (state: 'on' | 'off' | undefined, flags: { readonly clients?: 'full' | 'short' }) =>
      withClient(async (client) =>
        (await import('./network-proxies.ts')).requestLogSettings(client, terminal, { ...flags, state }),
      ),
    );
}
