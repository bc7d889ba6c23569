import type { Node } from '@berth/api';
import {
  type NetworkStatus,
  type NodeNetworkStatus,
  networkFactsOf,
  overlayKeyRoles,
  type PeerStatus,
  rotateKeysAnnotation,
} from '@berth/api/overlay';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

const rotationTimeoutMs = 90_000;
const namedNodesMax = 10;

export interface NetworkStatusOptions {
  readonly node: string | undefined;
  readonly json: boolean;
}

/** Prints the paths between nodes. The exit code is 1 if a pair is unreachable or a node reports a problem. */
export async function showNetworkStatus(
  client: ApiClient,
  terminal: Terminal,
  { node, json }: NetworkStatusOptions,
): Promise<number> {
  const path = `/berth/v1/network${node === undefined ? '' : `?node=${encodeURIComponent(node)}`}`;
  const status = await client.json<NetworkStatus>({ path });
  for (const line of json ? JSON.stringify(status, undefined, 2).split('\n') : networkStatusLines(status))
    terminal.line(line);
  const isFailing = ({ error, problems, peers }: NodeNetworkStatus) =>
    error !== undefined || problems.length > 0 || peers.some(({ reachable }) => reachable === false);
  return Number(status.nodes.some(isFailing));
}

function networkStatusLines({ overlay, relays, nodes, omitted, simulated }: NetworkStatus): readonly string[] {
  const summary =
    overlay === 'off'
      ? 'The overlay is off: nodes use plain routes. Switch it on with "berth network set overlay=on".'
      : `The overlay is on. Relays: ${relays.join(', ') || 'none'}.`;
  const nodeRows = nodes.map(({ name, zone, wireGuard = '-', behindNat, addresses }) => {
    return [
      name,
      zone || '-',
      wireGuard,
      behindNat ? 'yes' : 'no',
      addresses.map(({ address }) => address).join(',') || '-',
    ];
  });
  const pairRows = nodes.flatMap(({ name, peers }) => peers.map((peer) => [name, ...peerCells(peer)]));
  const notes = nodes.flatMap(({ name, error, problems, peers, avoided }) => [
    ...[error ?? [], problems, avoidedNotes(avoided)].flat().map((problem) => `${name}: ${problem}`),
    ...peers.flatMap(({ node, note }) => (note === undefined ? [] : [`${name} to ${node}: ${note}`])),
  ]);
  if (omitted > 0) notes.push(`${omitted} more nodes are not shown; name one with "berth network status NODE"`);
  const blocks = [
    simulated ? [summary, 'The paths and their round trips are simulated.'] : [summary],
    formatTable([['NODE', 'ZONE', 'WIREGUARD', 'NAT', 'POOL ADDRESSES'], ...nodeRows]),
    pairRows.length === 0
      ? []
      : formatTable([['FROM', 'TO', 'PATH', 'ENCRYPTED', 'ROUND TRIP', 'LOSS', 'MTU'], ...pairRows]),
    notes,
  ];
  return blocks.filter((block) => block.length > 0).flatMap((block, index) => (index === 0 ? block : ['', ...block]));
}

function avoidedNotes(avoided: NodeNetworkStatus['avoided']): readonly string[] {
  const { nodes = [], zones = [] } = avoided ?? {};
  if (nodes.length === 0) return [];
  const more = nodes.length > namedNodesMax ? ` and ${nodes.length - namedNodesMax} more nodes` : '';
  const whole = zones.length === 0 ? '' : ` (unreachable zones: ${zones.join(', ')})`;
  return [`avoids the endpoints on ${nodes.slice(0, namedNodesMax).join(', ')}${more}${whole}`];
}

function peerCells({
  node,
  path,
  relay,
  encrypted,
  reachable,
  roundTripMs,
  lossRatio,
  mtu,
}: PeerStatus): readonly string[] {
  return [
    node,
    relay === undefined ? path : `relay ${relay}`,
    path === 'none' ? '-' : encrypted ? 'yes' : 'no',
    reachable === false ? 'no reply' : roundTripMs === undefined ? '-' : `${roundTripMs.toFixed(1)} ms`,
    lossRatio === undefined ? '-' : `${Math.round(lossRatio * 100)}%`,
    String(mtu ?? '-'),
  ];
}

/** Rotates the keys of one node after the other, so that never both ends of a tunnel change at once. */
export async function rotateKeys(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  names: readonly string[],
): Promise<number> {
  const read = (name: string) => client.json<Node>({ path: `/api/v1/nodes/${encodeURIComponent(name)}` });
  const { overlay } = await client.json<NetworkStatus>({ path: '/berth/v1/network' });
  if (overlay === 'off') throw new Error('the overlay is off, so no keys are in use');
  const nodes =
    names.length > 0
      ? await Promise.all(names.map(read))
      : (await client.json<{ items: Node[] }>({ path: '/api/v1/nodes' })).items;
  for (const node of nodes) {
    const { name = '' } = node.metadata;
    const before = networkFactsOf(node)?.keys;
    if (before === undefined) {
      terminal.line(`node/${name} has no WireGuard keys`);
      continue;
    }
    const body = {
      metadata: { annotations: { [rotateKeysAnnotation]: new Date(world.clock.wallMs()).toISOString() } },
    };
    await client.json({
      path: `/api/v1/nodes/${name}`,
      method: 'PATCH',
      contentType: 'application/merge-patch+json',
      body,
    });
    const deadlineMs = world.clock.monotonicMs() + rotationTimeoutMs;
    for (let replaced = 0; replaced < overlayKeyRoles.length;) {
      if (world.clock.monotonicMs() > deadlineMs)
        throw new Error(
          `node ${name} has not replaced its keys within ${rotationTimeoutMs / 1000} s; it will when its agent is connected`,
        );
      terminal.status(`node/${name}: ${replaced} of ${overlayKeyRoles.length} keys replaced`);
      await world.timers.sleep(1000);
      const keys = networkFactsOf(await read(name))?.keys ?? before;
      replaced = overlayKeyRoles.filter((role) => keys[role] !== before[role]).length;
    }
    terminal.line(`node/${name} has new keys`);
  }
  return 0;
}
