// The ingress parts of an agent with one backend, in the network namespace of a test host.

import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type ProxyCertificate, parseCidr } from '@berth/api';
import { type ProxyReport, proxyAddressOf } from '@berth/api/ingress';
import type { agentV1 } from '@berth/wire';
import { realWorld as world } from '@berth/world';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { type Entries, echoing } from '../../../../test/support/node-agent/proxy-lab.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { HaproxyProcess } from '../../src/ingress/haproxy-process.ts';
import { IngressProxy } from '../../src/ingress/ingress-proxy.ts';
import { bridgedNetwork } from '../../src/ingress/proxy-network.ts';
import { trafficInstruments } from '../../src/ingress/traffic-meter.ts';
import { requireIpv6 } from '../../src/ipv6/host-ipv6.ts';
import { Ipv6Ingress } from '../../src/ipv6/ipv6-ingress.ts';
import { silentLog as log } from '../../src/logging/log.ts';
import { bridgeName } from '../../src/network/interface-names.ts';
import { CheckedTable } from '../../src/network/network-table-check.ts';
import { wholeUpdate } from '../../src/network/network-update.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { ensureBridge } from '../../src/network/node-bridge.ts';
import { NodeReach } from '../../src/network/node-reach.ts';
import { serveCalls } from '../overlay/lab-calls.ts';

export interface NodeCalls {
  /** Starts the agent's parts again, with this IPv6 address. */
  restart(address: string | undefined): Promise<void>;
  /** Resolves with the PID of the proxy. */
  serve(entries: Entries): Promise<number | undefined>;
  /** Sends the Service of the proxy, with the ports 80 and 443. */
  publish(change?: Partial<agentV1.ServiceEntry>, balancerIp?: string): Promise<void>;
  /** Requests a periodic check, and resolves with the problems so far. */
  verify(): Promise<readonly string[]>;
  listen(host: string, port: number, certificate?: ProxyCertificate): Promise<void>;
  status(): Promise<ProxyReport['status']>;
  removeProxy(): Promise<void>;
}

const [runtimeDir = ''] = process.argv.slice(2);
const scope = { clusterId: 'c', nodeName: 'n1' };
const node = { nodeName: 'n1', nodeIp: '192.0.2.7', podCidr: '10.244.1.0/24', zone: '' };
const podCidr = parseCidr(node.podCidr);
const cluster = { podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };
let report: ProxyReport | undefined;
// The host's firewalld must not be changed from a test namespace.
const commands = new (class extends HostCommands {
  override runOnHost(program: string, args: readonly string[]): Promise<string> {
    return program === 'firewall-cmd' ? Promise.reject(new Error('not running')) : super.runOnHost(program, args);
  }
})(undefined);
const parts = { commands, scope, runtimeDir, directory: `${runtimeDir}/proxy`, world, log };
const haproxy = new HaproxyProcess(parts);
const table = new CheckedTable(podCidr);
let ipv6: Ipv6Ingress | undefined;
let proxy: IngressProxy | undefined;
await ensureBridge(commands, bridgeName(scope), podCidr);

serveCalls({
  async restart(address) {
    if (address !== undefined) await requireIpv6(address);
    for (const part of [proxy, ipv6]) await part?.[Symbol.asyncDispose]();
    ipv6 = new Ipv6Ingress({ ...parts, nft: new NftTool(commands, runtimeDir), address });
    const network = Promise.resolve(bridgedNetwork({ ...parts, podCidr, podAddresses: () => [], ipv6, cluster }));
    proxy = new IngressProxy({
      ...parts,
      network,
      reach: new NodeReach('node'),
      clusterDomain: 'cluster.local',
      metrics: trafficInstruments(),
      onReport: (latest) => {
        report = latest;
      },
    });
  },
  async serve(entries) {
    await proxy?.apply(entries);
    return await haproxy.masterPid();
  },
  async publish(change = {}, balancerIp = node.nodeIp) {
    const ports = [80, 443].map((number) =>
      port([endpoint(proxyAddressOf(podCidr), { port: 10_000 + number })], {
        port: number,
        balancerIps: [],
        onNodes: balancerIp,
      }),
    );
    const services = [service(ports, { namespace: 'kube-system', ...change })];
    table.take(wholeUpdate({ version: 1, routes: [node], services }));
    ipv6?.update(table);
  },
  async verify() {
    ipv6?.verify(new Set(['tables', 'firewall']));
    return ipv6?.problems ?? [];
  },
  listen(host, number, certificate) {
    const server = certificate
      ? createTlsServer({ cert: certificate.chainPem, key: certificate.keyPem })
      : createServer();
    return new Promise((resolve) => server.on('request', echoing(host)).listen(number, host, resolve));
  },
  async status() {
    await proxy?.measure();
    return report?.status;
  },
  async removeProxy() {
    await proxy?.[Symbol.asyncDispose]();
    await haproxy.remove();
  },
} satisfies NodeCalls);
