import { checkDnsLabel, type Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { ReleaseRun } from '../src/releases/release-run.ts';
import { placeClaims } from '../src/releases/stack-data.ts';

test.each(['shop', 'a'.repeat(63)])('the placement pod of %s has a name that causes no warning', async (stack) => {
  const names: string[] = [];
  const json = async ({ body }: { readonly body?: Pod }) => {
    if (body) names.push(body.metadata.name ?? '');
    return { items: [], metadata: {} };
  };
  const context = { stack, namespace: 'shop', client: { json }, world: { clock: { wallMs: () => 0 } } };
  const run = { context, ports: { id: '0123456789abcdef' }, request: { plan: { shared: [] } }, isDetached: true };
  await placeClaims(run as unknown as ReleaseRun, { containers: [{ name: 'db' }] }, 10);
  expect(names.map((name) => checkDnsLabel(name))).toEqual([undefined]);
});
