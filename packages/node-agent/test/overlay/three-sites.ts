import type { agentV1 } from '@berth/wire';
import { expect, vi } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import type { StreamResult } from './lab-pod.ts';
import type { LabNode, NamespaceLab } from './namespace-lab.ts';

/** Site 3 reaches the others through this address, and accepts no connections. */
export function natRules(address = '10.201.3.1'): { readonly forward: string[]; readonly nat: string[] } {
  return {
    forward: ['oifname "site3" iifname != "site3" ct state new drop'],
    nat: [`iifname "site3" oifname != "site3" snat to ${address}`],
  };
}

/** Drops the packets from one site to another. */
export function cut(from: number, to: number): string {
  return `iifname "site${from}" oifname "site${to}" drop`;
}

/** Leads the cluster IP 10.96.0.10 and the node ports 30080 and 30081 to a node's pod. */
export function serviceOf({ podIp, name }: LabNode, balancerIps: string[] = []): agentV1.ServiceEntry {
  const to = (number: number) => [endpoint(podIp, { nodeName: name, port: number })];
  return service([
    port(to(8080), { nodePort: 30_080, balancerIps }),
    port(to(8081), { port: 81, nodePort: 30_081 }),
    port(to(8081), { port: 81, nodePort: 30_081, protocol: 'UDP' }),
  ]);
}

export async function untilPaths(lab: NamespaceLab, a: string, b: string, path: string): Promise<void> {
  await vi.waitFor(async () => expect(await lab.paths(a, b), `${a} and ${b}`).toEqual([path, path]), {
    timeout: 60_000,
    interval: 100,
  });
}

/** a1 and a2 in site 1, b1 in site 2, and c1 behind NAT in site 3. The relays are a1 and b1. */
export async function openThreeSites(lab: NamespaceLab): Promise<void> {
  lab.settings = { ...lab.settings, relays: ['a1', 'b1'] };
  await lab.open({ a1: 1, a2: 1, b1: 2, c1: 3 });
  await lab.setRouterRules(natRules());
  await Promise.all([...lab.nodes.keys()].map((name) => lab.startAgent(name)));
  await lab.serve([serviceOf(lab.node('c1'))]);
  await untilPaths(lab, 'a1', 'a2', 'plain');
  for (const pair of ['a1 b1', 'a1 c1', 'a2 b1', 'a2 c1', 'b1 c1']) {
    const [a = '', b = ''] = pair.split(' ');
    await untilPaths(lab, a, b, 'wireguard');
  }
}

/** Keeps a connection between two pods open during an event. It must survive. */
export async function streamDuring(
  lab: NamespaceLab,
  from: string,
  to: string,
  event: () => Promise<unknown>,
): Promise<StreamResult> {
  const { pod } = lab.node(from);
  const stream = await pod.startStream(lab.node(to).podIp);
  await event();
  const result = await pod.stopStream(stream);
  expect(result).toMatchObject({ error: undefined });
  return result as StreamResult;
}

/** Has a node replace its keys, and waits until all of them are published. */
export async function rotateKeys(lab: NamespaceLab, name: string, request: string): Promise<void> {
  const node = lab.node(name);
  const before = Object.values(node.entry.facts?.keys ?? {});
  node.entry = { ...node.entry, rotationRequest: request };
  await expect
    .poll(() => Object.values(node.entry.facts?.keys ?? {}).filter((key) => !before.includes(key)))
    .toHaveLength(3);
}
