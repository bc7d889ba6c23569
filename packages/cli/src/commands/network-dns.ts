import { getServers } from 'node:dns';
import { isIP } from 'node:net';
import {
  type ConfigMap,
  checkDnsSubdomain,
  checkDnsZone,
  dnsZoneOf,
  type Node,
  networkSettings,
  publishedNodes,
} from '@berth/api';
import { isInZone, type NameServer, publicDnsLabel, zoneServers } from '@berth/api/ingress';
import { publicAddressAnnotation } from '@berth/api/overlay';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { type Ask, askServer, delegationRecords, findDelegation, valuesOf } from './dns-delegation.ts';
import { patchSettings } from './network-settings.ts';

export interface DnsOptions {
  readonly host?: string;
  readonly resolver?: string;
}

interface Check {
  readonly terminal: Terminal;
  readonly ask: Ask;
  readonly zone: string;
  readonly servers: readonly NameServer[];
}

/** Sets the zone and prints its delegation, or turns public DNS off. Without `given`, it checks the present zone. */
export async function networkDns(
  client: ApiClient,
  terminal: Terminal,
  given: string | undefined,
  options: DnsOptions,
  ask: Ask = askServer,
): Promise<number> {
  if (given !== undefined && Object.keys(options).length > 0)
    throw new Error('--host and --resolver belong to the check; run "berth network dns" without a zone');
  if (options.resolver !== undefined && isIP(options.resolver) === 0)
    throw new Error(`--resolver is ${JSON.stringify(options.resolver)}; expected an IP address`);
  const settings = await patchSettings(client, given === undefined ? {} : { dnsZone: settingOf(given) });
  const zone = dnsZoneOf(settings);
  terminal.line(zone === undefined ? 'Public DNS is off' : `The zone of public DNS is ${zone}`);
  if (zone === undefined) return 0;
  const host = normalized(options.host ?? `sites.${zone}`);
  if (checkDnsSubdomain(host) !== undefined || !isInZone(zone, host))
    throw new Error(`--host is ${JSON.stringify(options.host)}; expected a name in the zone ${zone}`);
  const servers = await nameServersOf(client, terminal, zone, settings);
  if (servers.length === 0) return given === undefined ? 1 : 0;
  if (given !== undefined) {
    terminal.line('Create these records in the parent zone, and then check them with "berth network dns":');
    for (const record of delegationRecords(zone, servers)) terminal.line(record);
    return 0;
  }
  const check = { terminal, ask, zone, servers };
  const isDelegated = await showDelegation(check, options.resolver ?? getServers().find((each) => isIP(each) !== 0));
  return (await showAnswers(check, host)) && isDelegated ? 0 : 1;
}

function normalized(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

function settingOf(given: string): string | null {
  if (given === 'off') return null;
  const error = checkDnsZone(normalized(given));
  if (error !== undefined) throw new Error(`the zone is ${JSON.stringify(given)}; it ${error}, or be off`);
  return normalized(given);
}

async function nameServersOf(
  client: ApiClient,
  terminal: Terminal,
  zone: string,
  settings: ConfigMap,
): Promise<readonly NameServer[]> {
  const path = `/api/v1/nodes?labelSelector=${encodeURIComponent(`${publicDnsLabel}=true`)}`;
  const { items } = await client.json<{ items: readonly Node[] }>({ path });
  const { isPrivate, nameServers } = zoneServers(zone, publishedNodes(items, settings));
  const warn = (text: string): void => terminal.error(`berth: warning: ${text}`);
  const remedy = `set the annotation ${publicAddressAnnotation}`;
  if (networkSettings(settings).publicAddresses === 'off')
    warn(
      `the zone ignores ${publicAddressAnnotation}; "berth network set publicAddresses=on" publishes these addresses, and serves all load balancers and Ingresses at them`,
    );
  if (nameServers.length === 0)
    warn(`no node answers for the zone; run "kubectl label node NAME ${publicDnsLabel}=true", and repeat this command`);
  else if (isPrivate) warn(`the name servers have only private addresses; for clients on the internet, ${remedy}`);
  for (const { addresses, node } of nameServers)
    if (addresses.length === 0) warn(`node ${node} is left out, because it has no public address; ${remedy}`);
  return nameServers.filter(({ addresses }) => addresses.length > 0);
}

async function showDelegation({ ask, servers, terminal, zone }: Check, resolver: string | undefined): Promise<boolean> {
  const found = resolver === undefined ? 'pass --resolver' : await findDelegation(ask, resolver, zone).catch(messageOf);
  if (typeof found === 'string') {
    terminal.line(`The delegation was not checked: ${found}`);
    return false;
  }
  const [wanted, present] = [new Set(delegationRecords(zone, servers)), new Set(found.records)];
  const isSame = wanted.symmetricDifference(present).size === 0;
  const show = (text: string): void => terminal.line(text.replaceAll(/[^ -~]/g, '?'));
  show(`The NS and glue records at ${found.server} ${isSame ? 'match the name servers' : 'need changes:'}`);
  for (const record of wanted.difference(present)) show(`  add     ${record}`);
  for (const record of present.difference(wanted)) show(`  remove  ${record}`);
  return isSame;
}

async function showAnswers({ ask, servers, terminal }: Check, host: string): Promise<boolean> {
  let isGood = true;
  const answerOf = async (address: string): Promise<string> => {
    const replies = await Promise.all([ask(address, host, 'A'), ask(address, host, 'AAAA')]);
    const failed = replies.find(({ flag_aa, rcode }) => rcode !== 'NOERROR' || !flag_aa);
    if (failed !== undefined) throw new Error(failed.rcode === 'NOERROR' ? 'not authoritative' : failed.rcode);
    return replies.flatMap(({ answers }) => valuesOf(answers, host, 'A', 'AAAA')).join(', ') || 'no address';
  };
  const failure = (error: unknown): string => {
    isGood = false;
    return messageOf(error);
  };
  const rows = servers.flatMap(({ addresses, node }) =>
    addresses.map(async (address) => [node, address, await answerOf(address).catch(failure)]),
  );
  terminal.line(`Answers for ${host}, asked from this machine over UDP:`);
  for (const line of formatTable([['NODE', 'ADDRESS', 'ANSWER'], ...(await Promise.all(rows))])) terminal.line(line);
  return isGood;
}
