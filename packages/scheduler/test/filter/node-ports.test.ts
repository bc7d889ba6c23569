import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { createSession } from '../../src/index.ts';
import { decide } from '../decisions.ts';
import { node, pod } from '../objects.ts';
import { verdict } from '../verdict.ts';

const rejected = "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports.";

test.each([
  { taken: { hostPort: 80 }, requested: { hostPort: 80 }, expected: rejected },
  { taken: { hostPort: 80 }, requested: { hostPort: 81 }, expected: 'n1' },
  { taken: { hostPort: 53, protocol: 'UDP' }, requested: { hostPort: 53 }, expected: 'n1' },
  { taken: { hostPort: 80, hostIP: '10.0.0.1' }, requested: { hostPort: 80, hostIP: '10.0.0.2' }, expected: 'n1' },
  { taken: { hostPort: 80, hostIP: '10.0.0.1' }, requested: { hostPort: 80, hostIP: '10.0.0.1' }, expected: rejected },
  { taken: { hostPort: 80, hostIP: '0.0.0.0' }, requested: { hostPort: 80, hostIP: '10.0.0.2' }, expected: rejected },
  { taken: { hostPort: 80, hostIP: '10.0.0.1' }, requested: { hostPort: 80 }, expected: rejected },
])('$taken taken, $requested requested: $expected', ({ taken, requested, expected }) => {
  const there = pod('there', { hostPorts: [taken], node: 'n1' });
  expect(verdict([node('n1')], [there], pod('p', { hostPorts: [requested] }))).toBe(expected);
});

test('a removed pod frees its own port, not that of another protocol', () => {
  const session = createSession();
  session.upsertNode(node('n1'));
  const dns = (uid: string, protocol: string, name?: string): Pod =>
    pod(uid, { hostPorts: [{ hostPort: 53, protocol }], ...(name === undefined ? {} : { node: name }) });
  session.upsertPod(dns('tcp', 'TCP', 'n1'));
  session.upsertPod(dns('udp', 'UDP', 'n1'));
  session.removePod('udp');
  session.upsertPod(dns('next-udp', 'UDP'));
  session.upsertPod(dns('next-tcp', 'TCP'));
  const { placed, rejected } = decide(session);
  expect([[...placed.keys()], [...rejected.keys()]]).toEqual([['next-udp'], ['next-tcp']]);
});
