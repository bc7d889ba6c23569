import { dataDirectoryId, type EmbeddedStore, type EmbeddedStoreOptions, openEmbeddedStore } from '@berth/store';
import type { World } from '@berth/world';
import { hostAndPort, successorsAmong } from '../cluster/server-list.ts';
import { embeddedStoreMetrics } from '../metrics/embedded-store-metrics.ts';
import type { TlsMaterial } from '../pki/server-certificate.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerDataDirectory } from './server-data-directory.ts';
import { type ServerStore, storeFolder } from './server-store.ts';

/** The longest wait for a leadership transfer at shutdown. */
const transferTimeoutMs = 2_000;

/** Opens the embedded store, which makes this server a member of the Raft group. */
export async function openEmbeddedEngine(context: ServerContext): Promise<ServerStore> {
  const { addresses, certificate, dataDirectory, log, metrics, options, world } = context;
  const found = dataDirectory.hasStore ? undefined : initializationOf(dataDirectory);
  const store = await openEmbeddedStore({
    world,
    dataDirectory: storeFolder(options.dataDir),
    member: addresses,
    listen: hostAndPort(options.peerListen.host, options.peerListen.port),
    tls: peerTls(certificate.current),
    ...(found === undefined ? {} : { found }),
    timings: options.timings,
    retention: options.retention ?? {},
    onRemoved: (reason) => log.warn({ reason }, 'this server is no longer a member of the cluster'),
    onNotice: (notice) => log.debug({ notice }, 'consensus'),
    onDamage: (damage) =>
      log.error(
        { damage },
        'a store file is damaged: read the remedy in "berth status" before you restart this server',
      ),
    onFatal(reason) {
      log.fatal({ reason }, 'the store can no longer guarantee durability: aborting the server');
      process.abort();
    },
  });
  await dataDirectory.markStoreOpened();
  log.info({ memberId: store.memberId, storage: store.storage }, 'store opened');
  embeddedStoreMetrics(metrics, store);
  const following = certificate.onChange((material) => store.replaceCredentials(peerTls(material)));
  return {
    store,
    memberId: store.memberId,
    group: store,
    faults() {
      const { core, scrub } = store.metrics();
      return { quarantinedUpTo: core?.status.quarantinedUpTo, damagedFiles: scrub.damage.length };
    },
    restrictServers: (servers) => store.restrictServers(servers),
    async addMember(name, { alternativeNames: _names, directoryId: directory, ...at }) {
      const { memberId, groupId } = await store.members.add({ name, directory, ...at });
      return { memberId, groupId };
    },
    async abdicate() {
      following[Symbol.dispose]();
      await abdicate(store, world);
    },
  };
}

/** The UUID of the store directory of a joining server. It is generated when the directory is created. */
export function storeDirectoryId(dataDir: string, world: World): Promise<string> {
  return dataDirectoryId(storeFolder(dataDir), world.random);
}

/**
 * How to initialize an empty store directory. Only for the first start: a directory that is emptied later must not
 * become a second cluster with the same name.
 */
function initializationOf({ clusterId, membership, origin }: ServerDataDirectory): EmbeddedStoreOptions['found'] {
  if (origin === 'founded') return { kind: 'bootstrap' };
  if (clusterId === undefined || membership === undefined)
    throw new Error('this server joined a cluster that keeps its state in etcd: start it with --store etcd://...');
  return { kind: 'join', admission: { clusterId, ...membership } };
}

/** Transfers leadership before shutdown, to avoid an election timeout. */
async function abdicate(store: EmbeddedStore, world: World): Promise<void> {
  if (store.status().leadership.kind !== 'leader') return;
  const [successor] = successorsAmong(store.members.list(), store.memberId);
  if (successor === undefined) return;
  const transferred = new AbortController();
  const transfer = store.members.transfer(successor.memberId).catch(() => undefined);
  await Promise.race([transfer, world.timers.sleep(transferTimeoutMs, transferred.signal).catch(() => undefined)]);
  transferred.abort();
}

function peerTls({ caCertificate: ca, certificate: cert, privateKey: key }: TlsMaterial): EmbeddedStoreOptions['tls'] {
  return { ca, cert, key };
}
