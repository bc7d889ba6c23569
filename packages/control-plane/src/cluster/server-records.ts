import { type KeyValue, prefixRange, type Store } from '@berth/store';
import type { Build } from '@berth/upgrade';
import { WorkStatus, type World } from '@berth/world';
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
  /** Further values to write with the settings, by key. */
  readonly initial: Readonly<Record<string, object>>;
}

const retryMs = 1_000;
const put = ([key, of]: [string, object]) => ({ kind: 'put', key, value: Buffer.from(JSON.stringify(of)) }) as const;

/** Writes the record of a starting server as soon as there is a quorum. */
export function announceServer({ initial, log, record, settings, store, world }: ServerRecordOptions): AsyncDisposable {
  const closing = new AbortController();
  const announced = (async () => {
    const own = put([prefix + record.name, record]);
    using status = new WorkStatus('serverRecord', { world });
    while (!closing.signal.aborted) {
      try {
        await store.txn({
          compare: [{ key: settingsKey, target: 'version', is: '=', version: 0 }],
          success: [own, ...Object.entries({ ...initial, [settingsKey]: settings }).map(put)],
          failure: [own],
          cause: `server:${record.name}`,
        });
        return;
      } catch (error) {
        log.debug({ err: error }, 'waiting for a quorum to write the server record');
        status.failed(error);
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

function parse(kv: KeyValue): ServerRecord {
  return JSON.parse(Buffer.from(kv.value).toString()) as ServerRecord;
}
