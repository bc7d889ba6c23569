import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import type { SectionEntries } from '@berth/api';
import type { PublicDnsEntry } from '@berth/api/ingress';
import { type World, workerOnDemand } from '@berth/world';
import type { SiteConditions } from './proxy-choice.ts';
import type { EntryChange } from './zone-index.ts';

const startThread = workerOnDemand(new URL('./listener-worker.ts', import.meta.url));
/** A thread that takes longer for an update, or needs more memory, is replaced. */
const updateMsMax = 30_000;
const resourceLimits = { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 8 };

export interface ListenerUpdate {
  readonly changes: readonly EntryChange[];
  readonly conditions: SiteConditions;
  readonly addresses: readonly string[];
  readonly port: number;
}

export interface ListenerState {
  /** The error code for each address at which it does not listen. */
  readonly errors: ReadonlyMap<string, string>;
  /** The queries since the last update, by their result. */
  readonly counts: ReadonlyMap<string, number>;
  readonly challenges: readonly string[];
}

/** The thread that receives queries. It sends one message for each update, so queries cause the agent no work. */
export class ListenerThread implements AsyncDisposable {
  readonly #worker: Worker = startThread({ name: 'public-dns', resourceLimits });
  readonly #failed = new AbortController();
  readonly #world: Pick<World, 'timers'>;
  #sent: SectionEntries<PublicDnsEntry> = new Map();

  constructor(world: Pick<World, 'timers'>) {
    this.#world = world;
    this.#worker.on('error', (error) => this.#failed.abort(error));
    this.#worker.on('exit', () => this.#failed.abort(new Error('its thread has exited')));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }

  /** One call at a time. After a rejection, the thread must be replaced. */
  async update(entries: SectionEntries<PublicDnsEntry>, rest: Omit<ListenerUpdate, 'changes'>): Promise<ListenerState> {
    const [sent, { signal }] = [this.#sent, this.#failed];
    const changes: EntryChange[] = [];
    if (entries !== sent) {
      for (const key of sent.keys()) if (!entries.has(key)) changes.push([key, undefined]);
      for (const [key, entry] of entries) if (sent.get(key) !== entry) changes.push([key, entry]);
    }
    this.#sent = entries;
    using _deadline = this.#world.timers.after(updateMsMax, () => this.#failed.abort(new Error('its thread hangs')));
    this.#worker.postMessage({ changes, ...rest } satisfies ListenerUpdate);
    const [state] = await once(this.#worker, 'message', { signal }).catch(() => Promise.reject(signal.reason));
    return state as ListenerState;
  }
}
