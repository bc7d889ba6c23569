import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { memoryStore, revision } from '@berth/store';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { putObject } from '../../../test/support/registry/store-objects.ts';
import { decodeStored, openObjectCache } from '../src/index.ts';

async function countAlive(objects: readonly WeakRef<object>[]): Promise<number> {
  // A weak reference keeps its target until the end of the turn.
  await nextTurn();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return objects.filter((each) => each.deref() !== undefined).length;
}

test('18,000 renewals of Leases retain at most 256 parsed old versions, also after the history was read', async () => {
  await using store = memoryStore(realWorld);
  await using cache = openObjectCache({ store, world: realWorld });
  await cache.waitFor(revision(1));
  const old: WeakRef<object>[] = [];
  cache.onChange(({ before }) => before && old.push(new WeakRef(before)));
  for (let at = 0; at < 18_005; at++) {
    const metadata = { namespace: 'default', name: `lease-${at % 5}` };
    await putObject(store, `/registry/leases.coordination.k8s.io/default/${metadata.name}`, {
      kind: 'Lease',
      metadata,
    });
  }
  await cache.waitFor(store.status().revision);
  expect(old).toHaveLength(18_000);
  expect(await countAlive(old)).toBeLessThanOrEqual(256);

  for (let from = 2; from < 2_000; from += 100)
    for (const { events } of (await store.history({ from: revision(from), limit: 100 })).transactions)
      for (const event of events) if (event.kind === 'put') old.push(new WeakRef(decodeStored(event.kv)));
  expect(await countAlive(old)).toBeLessThanOrEqual(256);
});
