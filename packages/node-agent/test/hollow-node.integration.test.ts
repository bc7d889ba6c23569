import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { openHollowNode } from './support/hollow-node.ts';
import { identityFor, ScriptedServer } from './support/scripted-server.ts';
import { TestCa } from './support/test-authority.ts';

test('a hollow node that loses its session reconnects and reports its pods again', async () => {
  const ca = new TestCa();
  await using server = await ScriptedServer.open(ca);
  const removals: string[] = [];
  await using _node = await openHollowNode({
    identity: identityFor(ca, 'n1', 'c1', [server]),
    capacity: { cpu: '1', pods: '10' },
    onRemoved: (reason) => removals.push(reason),
  });
  const metadata = { namespace: 'default', name: 'a', uid: 'a' };
  const pod: Pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { containers: [{ name: 'main', image: 'hollow:1' }] },
  };
  server.node({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' }, spec: { podCIDR: '10.128.7.0/24' } });
  server.assign(pod);
  await server.until('it runs', () => server.seen.get('a')?.status.podIP === '10.128.7.3');
  server.seen.clear();
  const hellos = server.hellos.length;
  // As a server does after a heartbeat timeout.
  server.sessions.at(-1)?.end();
  await server.until('it has reconnected', () => server.hellos.length > hellos);
  server.assign(pod);
  server.synced();
  await server.until(
    'it reports its pod again',
    () => server.hellos.length > hellos && server.seen.get('a') !== undefined,
  );
  expect(server.seen.get('a')?.status.podIP).toBe('10.128.7.3');
  server.assign({ ...pod, metadata: { ...metadata, deletionTimestamp: '2026-01-01T00:00:00Z' } });
  await server.until('it is gone', () => server.seen.get('a')?.gone);
  expect(removals).toEqual([]);
});
