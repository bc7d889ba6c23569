import { FakeWorld } from '@berth/testing';
import { agentV1, type serverV1 } from '@berth/wire';
import { expect, onTestFinished, test, vi } from 'vitest';
import { UsageSharing, type UsageSharingOptions } from '../../src/cluster/usage-sharing.ts';
import { UsageDirectory } from '../../src/usage/usage-directory.ts';

const usage = (takenAtMs: number, bytes = 1): agentV1.NodeUsage => ({
  takenAtMs,
  node: undefined,
  pods: [{ uid: 'u'.repeat(bytes), containers: [] }],
  series: [],
});

function sharingWith(others: readonly string[]) {
  const world = new FakeWorld();
  const sent: { to: string; nodes: readonly string[]; timeoutMs: number }[] = [];
  const clients = {
    to: (to: string) => ({
      shareUsage(share: serverV1.UsageShare, _metadata: unknown, { deadline }: { deadline: number }) {
        const nodes = share.nodes.map(
          (each) => `${each.nodeName} at ${agentV1.NodeUsage.decode(each.usage).takenAtMs}`,
        );
        sent.push({ to, nodes, timeoutMs: deadline - world.clock.wallMs() });
      },
    }),
  } as unknown as UsageSharingOptions['clients'];
  return { sent, world, sharing: new UsageSharing({ clients, world, otherGateways: () => others }) };
}

test('every other server receives the latest report of each node, once, within a second', async () => {
  const { sent, sharing, world } = sharingWith(['b', 'c']);
  sharing.offer('n1', usage(1));
  sharing.offer('n2', usage(2));
  sharing.offer('n1', usage(3));
  await world.advance(1_000);
  expect(sent).toEqual(['b', 'c'].map((to) => ({ to, nodes: ['n1 at 3', 'n2 at 2'], timeoutMs: 2_000 })));
  await world.advance(2_000);
  sharing.offer('n1', usage(4));
  sharing[Symbol.dispose]();
  await world.advance(2_000);
  expect(sent).toHaveLength(2);
});

test.each([
  { nodes: 65, bytes: 1, messages: [32, 32, 1] },
  { nodes: 5, bytes: 400_000, messages: [2, 2, 1] },
  // With its framing, a report is exactly half a mebibyte.
  { nodes: 3, bytes: 512 * 1024 - 10, messages: [2, 1] },
  { nodes: 2, bytes: 1_100_000, messages: [1, 1] },
])('$nodes reports of $bytes bytes go in messages of $messages', async ({ bytes, messages, nodes }) => {
  const { sent, sharing, world } = sharingWith(['b']);
  using _sharing = sharing;
  for (let at = 0; at < nodes; at++) sharing.offer(`n${at}`, usage(1, bytes));
  await world.advance(1_000);
  expect(sent.map((message) => message.nodes.length)).toEqual(messages);
});

test('a server that joins does not receive earlier reports', async () => {
  const others: string[] = [];
  const { sent, sharing, world } = sharingWith(others);
  using _sharing = sharing;
  sharing.offer('n1', usage(1));
  await world.advance(1_000);
  others.push('b');
  sharing.offer('n2', usage(2));
  await world.advance(1_000);
  expect(sent).toMatchObject([{ nodes: ['n2 at 2'] }]);
});

test('a shared report is decoded only when it is first read, and a malformed one counts as missing', () => {
  using directory = new UsageDirectory(new FakeWorld());
  const decode = vi.spyOn(agentV1.NodeUsage, 'decode');
  onTestFinished(() => decode.mockRestore());
  for (const takenAtMs of [1, 2, 3]) directory.put('n1', agentV1.NodeUsage.encode(usage(takenAtMs)).finish());
  expect([directory.get('n1')?.takenAtMs, directory.get('n1')?.pods.has('u')]).toEqual([3, true]);
  expect(decode).toHaveBeenCalledTimes(1);
  directory.put('n1', Uint8Array.of(0xff));
  expect(directory.get('n1')).toBeUndefined();
});
