import { readFile } from 'node:fs/promises';
import { openEtcdStore } from '@berth/store';
import type { StoreChoice } from '../server-options.ts';
import { openEmbeddedEngine } from './embedded-engine.ts';
import type { ServerContext } from './server-context.ts';
import type { OpenServerStore, ServerStore } from './server-store.ts';

/** Opens the store that the options select. */
export const openConfiguredStore: OpenServerStore = async (context) => {
  const { store } = context.options;
  return store.kind === 'etcd' ? await openEtcd(context, store) : await openEmbeddedEngine(context);
};

/** etcd manages its own membership: a server only needs the endpoints, and a leader cannot choose its successor. */
async function openEtcd(
  { addresses, log, options, world }: ServerContext,
  { endpoints, tls }: Extract<StoreChoice, { kind: 'etcd' }>,
): Promise<ServerStore> {
  const [first, ...others] = endpoints;
  if (first === undefined) throw new Error('--store: etcd needs an endpoint');
  const memberId = world.random.uuid();
  const store = await openEtcdStore({
    world,
    endpoints: [first, ...others],
    member: { memberId, ...addresses },
    retention: options.retention ?? {},
    onNotice: (notice) => log.warn({ notice }, 'etcd'),
    ...(tls === undefined ? {} : { tls: await readTls(tls) }),
  });
  return {
    store,
    memberId,
    addMember: async () => undefined,
    abdicate: async () => undefined,
    resign: () => store.resign(),
  };
}

async function readTls(files: {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}): Promise<{ readonly ca: string; readonly cert: string; readonly key: string }> {
  const [ca, cert, key] = await Promise.all([
    readFile(files.ca, 'utf8'),
    readFile(files.certificate, 'utf8'),
    readFile(files.key, 'utf8'),
  ]);
  return { ca, cert, key };
}
