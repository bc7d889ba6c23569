import type { World } from '@berth/world';
import { expect, test } from 'vitest';
import { type ApiClient, ApiFailure } from '../src/client/api-client.ts';
import { removeNode } from '../src/commands/node-removal.ts';
import type { Terminal } from '../src/terminal/terminal.ts';

const web = { metadata: { namespace: 'shop', name: 'web' } };
const daemon = {
  metadata: { namespace: 'shop', name: 'daemon', ownerReferences: [{ kind: 'DaemonSet', controller: true }] },
};

/** Drains and removes a node with two pods within 5 s. Evictions return these codes, and the last one repeats. */
async function removal(codes: readonly number[]) {
  const [written, messages]: [string[], string[]] = [[], []];
  let [nowMs, evictions, pods] = [0, 0, [web, daemon]];
  const json = async ({ method, path }: { readonly method?: string; readonly path: string }) => {
    if (method === undefined) return { items: path === '/api/v1/pods' ? pods : [] };
    written.push(path.split('/').slice(-2).join('/'));
    if (!path.endsWith('/eviction')) return {};
    const code = codes[evictions++] ?? codes.at(-1) ?? 201;
    if (code === 201 || code === 404) pods = [daemon];
    if (code !== 201) throw new ApiFailure(code, '', `rejected with ${code}`);
    return {};
  };
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const world = { clock: { monotonicMs: () => nowMs }, timers: { sleep } } as unknown as World;
  const terminal = { line: (text: string) => messages.push(text) } as unknown as Terminal;
  const failure = await removeNode({ json } as unknown as ApiClient, terminal, world, 'n1', {
    drain: true,
    timeout: 5,
  }).then(
    () => undefined,
    ({ message }: Error) => message,
  );
  return { failure, messages, written };
}

test.each([[[201]], [[404]], [[429, 429, 201]]])(
  'a node is cordoned, drained except for DaemonSet pods, and only then removed: evictions return %j',
  async (codes) => {
    const { failure, written } = await removal(codes);
    expect(failure).toBeUndefined();
    expect(written).toEqual(['nodes/n1', ...codes.map(() => 'web/eviction'), 'n1/remove']);
  },
);

test.each([
  [403, 'rejected with 403'],
  [500, 'rejected with 500'],
  [429, 'n1 is cordoned but was not removed, because it still has pods after 5 s: shop/web: rejected with 429'],
])('a node is not removed if an eviction keeps returning %i, and the reason is reported', async (code, why) => {
  const { failure, messages, written } = await removal([code]);
  expect([failure, messages]).toEqual([why, []]);
  expect(written).not.toContain('n1/remove');
});

test('a pod that was blocked by its disruption budget is reported when it is evicted', async () => {
  const { messages } = await removal([429, 201]);
  expect(messages).toEqual(['shop/web evicted', expect.stringContaining('n1 was removed')]);
});
