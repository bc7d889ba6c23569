import { parseCidr } from '@berth/api';
import type { OverlayNode } from '@berth/api/overlay';
import { expect, test } from 'vitest';
import { type RotationInput, reportedKeys, rotatedKeys } from '../../src/overlay/key-rotation.ts';
import { newKeyPair, newOverlayState } from '../../src/overlay/overlay-state.ts';
import { overlayTopology } from '../../src/overlay/overlay-topology.ts';

function node(number: number, zone: string, address: string, more: Partial<OverlayNode> = {}): OverlayNode {
  const keys = reportedKeys(newOverlayState(0, false).keys);
  const facts = { keys, isBehindNat: false, sharesNetwork: false, subnets: [address.replace(/\d+$/, '0/24')] };
  return {
    name: `n${number}`,
    zone,
    family: 'IPv4',
    address,
    podCidr: `10.244.${number}.0/24`,
    facts,
    ...more,
  };
}

function topologyOf(nodes: readonly OverlayNode[], relays: readonly string[] = []) {
  return overlayTopology({ nodeName: 'n1', nodes, relays, clusterCidr: parseCidr('10.244.0.0/16') });
}

test.each([
  ['one zone with private addresses', 'a', '10.0.1.1', 'a', '10.0.2.1', true],
  ['two zones on one subnet', 'a', '10.0.1.1', 'b', '10.0.1.2', false],
  ['one zone with a public address', 'a', '10.0.1.1', 'a', '203.0.113.1', false],
  ['no zones and one subnet', '', '10.0.1.1', '', '10.0.1.2', true],
  ['no zones and two subnets', '', '10.0.1.1', '', '10.0.2.1', false],
])('clear text between nodes with %s', (_title, zone, address, peerZone, peerAddress, isAllowed) => {
  const [peer] = topologyOf([node(1, zone, address), node(2, peerZone, peerAddress)])?.peers ?? [];
  expect(peer?.paths).toEqual(isAllowed ? ['plain', 'vxlan', 'wireguard'] : ['wireguard']);
});

test('a pair uses only relays that are neither of its ends', () => {
  const nodes = [node(1, 'a', '10.0.1.1'), node(2, 'b', '10.0.2.1'), node(3, 'c', '10.0.3.1')];
  expect(topologyOf(nodes, ['n1', 'n2'])?.peers.map(({ paths }) => paths)).toEqual([
    ['wireguard'],
    ['wireguard', 'relay:n2'],
  ]);
});

test('nodes with the same address are reported, and invalid nodes are left out', () => {
  const second = node(2, 'b', '192.168.1.2');
  const topology = topologyOf([
    node(1, 'a', '192.168.1.2'),
    second,
    node(3, 'c', '10.0.3.1\nroute flush table main'),
    node(4, 'c', '10.0.3.2', { podCidr: '0.0.0.0/0' }),
    { ...second, name: 'n5', address: '10.0.3.3', podCidr: '10.244.5.0/24' },
  ]);
  expect(topology?.peers).toMatchObject([{ name: 'n2', hasUniqueAddress: false, paths: ['wireguard'] }]);
  expect(topology?.problems).toEqual([
    expect.stringMatching(/^node n3 is ignored: expected an IPv4 address/),
    expect.stringMatching(/^node n4 is ignored: its pod CIDR/),
    'node n5 is ignored: it has the WireGuard key of another node',
    expect.stringMatching(/^the nodes n1 and n2 have the same address/),
  ]);
});

test('keys expire one at a time, while all nodes are ready, and are used only once they are published', () => {
  const { keys } = newOverlayState(0, false);
  const weekMs = 7 * 24 * 3600 * 1000;
  const input: RotationInput = {
    published: reportedKeys(keys),
    rotationRequest: '',
    mayRotateKeys: true,
    nowMs: weekMs,
    newKeyPair,
  };
  expect(rotatedKeys(keys, { ...input, nowMs: weekMs - 1 })).toBe(keys);
  expect(rotatedKeys(keys, { ...input, mayRotateKeys: false })).toBe(keys);
  const pending = rotatedKeys(keys, input);
  expect(pending).toEqual({ ...keys, mesh: { ...keys.mesh, next: expect.anything() } });
  expect(rotatedKeys(pending, input)).toBe(pending);
  const published = reportedKeys(pending);
  const replaced = rotatedKeys(pending, { ...input, published });
  expect(replaced.mesh.current.publicKey).toBe(published.mesh);
  expect(rotatedKeys(replaced, { ...input, published })).toBe(replaced);
  expect(rotatedKeys(replaced, { ...input, published, nowMs: weekMs + 5000 }).client.next).toBeDefined();
});
