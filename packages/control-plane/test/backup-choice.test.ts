import Fastify from 'fastify';
import { expect, test } from 'vitest';
import { entriesOf } from '../src/backup/backup-catalog.ts';
import { backupRoutes } from '../src/backup/backup-routes.ts';
import { setState } from '../src/http/request-state.ts';

/** Deletes `nightly` from a target that has one such backup of each epoch, the oldest first. Returns the deleted epochs. */
async function deleted(epochs: readonly number[], revision: number, namespace?: string): Promise<readonly number[]> {
  const series = {
    backup: 'nightly',
    namespace: namespace ?? 'kube-system',
    scope: namespace ? 'Namespace' : 'Cluster',
  };
  const snapshots = epochs.map(String).map((id, timeMs) => ({
    id,
    timeMs,
    tags: { ...series, uid: id, started: String(timeMs), ...(id !== '0' && { epoch: id }) },
  }));
  const removed: string[] = [];
  const catalog = {
    access: {},
    read: async () => JSON.stringify({ version: 1, volumes: [], failed: [] }),
    remove: async (ids: readonly string[]) => removed.push(...ids),
  };
  const context = {
    dependencies: {
      catchUp: async () => undefined,
      cache: { of: () => ({ list: () => [], get: (key: string) => (key === 'default' ? { spec: {} } : undefined) }) },
      epoch: { read: async () => ({ revision }) },
    },
    open: () => ({
      catalog,
      entries: async () => entriesOf(snapshots, 'default'),
      list: async () => ({ entries: [], owners: [{ epoch: revision }] }),
    }),
    exclusively: (_url: string, work: () => unknown) => work(),
    writer: () => ({}),
  };
  await using app = Fastify();
  const state = { requester: {}, target: { attributes: { resource: { namespace, name: 'nightly' } } } };
  app.addHook('onRequest', async (request) => setState(request, state as never));
  const streams = { add: () => new DisposableStack() };
  backupRoutes(app, { context, streams, authorize: async () => ({ allowed: true }) } as never);
  const url = `/apis/berth.dev/v1${namespace ? `/namespaces/${namespace}` : ''}/storedbackups/nightly`;
  const { body, statusCode } = await app.inject({ method: 'DELETE', url });
  expect(statusCode, body).toBe(200);
  return removed.map(Number);
}

test.each([
  ['its own, although abandoned servers wrote a later one', [5, 0], 5, 5],
  ['its own, if that is the later one', [0, 5], 5, 5],
  ['its own, although a rehearsal wrote a later one', [0, 5], 0, 0],
  ['the later one, if neither is its own', [0, 5], 9, 5],
])('of two backups with one name, a server chooses %s', async (_rule, epochs, own, expected) => {
  expect([await deleted(epochs, own), await deleted(epochs, own, 'shop')]).toEqual([[expected], [expected]]);
});
