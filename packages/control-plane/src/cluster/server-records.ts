import { type KeyValue, prefixRange, type Store } from '@berth/store';
import { appliesEntrances, type Build } from '@berth/upgrade';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { ClusterSettings } from '../join/join-messages.ts';
import { settingsKey } from './stored-settings.ts';

const prefix = '/berth/servers/';

/** Information about a server for `berth status` that the Raft membership does not contain. */
export interface ServerRecord {
  readonly name: string;
  readonly region: string;
  readonly zone: string;
  /** The Kubernetes version. */
  readonly version: string;
  /** Absent in the records of earlier releases. */
  readonly build?: Build;
  /** Why `berth upgrade` cannot upgrade this server. */
  readonly cannotUpgrade?: string | undefined;
  /** The effective values of the flags that must be equal on all servers. Absent up to 0.2.0. */
  readonly sharedFlags?: Readonly<Record<string, string>>;
  /** The data directory on the server's machine, which `berth recover` needs. */
  readonly dataDir: string;
  /** RFC 3339. */
  readonly startedAt: string;
}

export interface ServerRecordOptions {
  readonly store: Pick<Store, 'txn'>;
  readonly world: World;
  readonly log: Logger;
  readonly record: ServerRecord;
  /** Written as well, unless the store already has settings. */
  readonly settings: ClusterSettings;
}

const retryMs = 1_000;

/** Writes the record of a starting server as soon as there is a quorum. */
export function announceServer({ log, record, settings, store, world }: ServerRecordOptions): AsyncDisposable {
  const closing = new AbortController();
  const announced = (async () => {
    const own = { kind: 'put', key: prefix + record.name, value: Buffer.from(JSON.stringify(record)) } as const;
    while (!closing.signal.aborted) {
      try {
        await store.txn({
          compare: [{ key: settingsKey, target: 'version', is: '=', version: 0 }],
          success: [own, { kind: 'put', key: settingsKey, value: Buffer.from(JSON.stringify(settings)) }],
          failure: [own],
          cause: `server:${record.name}`,
        });
        return;
      } catch (error) {
        log.debug({ err: error }, 'waiting for a quorum to write the server record');
        await world.timers.sleep(retryMs, closing.signal).catch(() => undefined);
      }
    }
  })();
  return {
    async [Symbol.asyncDispose]() {
      closing.abort(new Error('the server is shutting down'));
      await announced;
    },
  };
}

/** Reads the records of all servers that have ever started, sorted by name, with a local read. */
export async function readServerRecords(store: Pick<Store, 'range'>): Promise<readonly ServerRecord[]> {
  const { kvs } = await store.range({ ...prefixRange(prefix), consistency: { kind: 'local' } });
  return kvs.map(parse);
}

/** The other members whose release knows neither Entrances nor public addresses and public DNS. */
export async function earlierServers(
  store: Pick<Store, 'range' | 'status'>,
  ownName: string,
): Promise<readonly string[]> {
  const { members } = store.status();
  return (await readServerRecords(store))
    .filter(({ build, name }) => name !== ownName && !appliesEntrances(build))
    .filter(({ name }) => members.some((member) => member.name === name))
    .map(({ name }) => name);
}

/** For controllers, which cannot wait: returns the last result of `earlierServers` if it is recent, and reads it again. */
export function recentEarlierServers(
  store: Pick<Store, 'range' | 'status'>,
  ownName: string,
  clock: World['clock'],
): () => readonly string[] | 'unknown' {
  let askedMs = Number.NEGATIVE_INFINITY;
  let known = { names: [] as readonly string[], atMs: askedMs };
  return () => {
    const atMs = clock.monotonicMs();
    if (atMs - askedMs >= 1_000) {
      askedMs = atMs;
      earlierServers(store, ownName)
        .then((names) => {
          known = { names, atMs };
        })
        .catch(() => undefined);
    }
    return atMs - known.atMs < 10_000 ? known.names : 'unknown';
  };
}

function parse(kv: KeyValue): ServerRecord {
  return JSON.parse(Buffer.from(kv.value).toString()) as ServerRecord;
}
