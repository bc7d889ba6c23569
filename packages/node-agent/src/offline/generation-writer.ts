import { messageOf, WorkStatus, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import { encodeGeneration, type Generation } from './generation.ts';
import type { GenerationDisk } from './generation-file.ts';
import { decideStart, mayBeStricter, type Policies, policiesOf } from './start-decision.ts';

/** The least time between two writes. Changes that arrive meanwhile share the next one. */
const writeGapMs = 1_000;

export interface GenerationWriterOptions {
  readonly disk: GenerationDisk;
  /** The generation that the disk has now. */
  readonly found: Generation | undefined;
  /** The state to save. Undefined if the disk must have none. */
  readonly current: () => Generation | undefined;
  /** Called when `isRevoked` may have become false for a pod. */
  readonly onSaved: () => void;
  readonly world: Pick<World, 'failures' | 'timers'>;
  readonly log: Log;
}

/** What a boot from one generation would allow. */
interface Permissions {
  /** The address of each pod that would start, by UID. */
  readonly pods: ReadonlyMap<string, string>;
  readonly policies: Policies;
}

/** What the disk still allows, but the current state does not. */
interface Revocations {
  readonly pods: ReadonlySet<string>;
  readonly policies: boolean;
}

/** Writes generations. A change that revokes something is written at once, and all others wait for `save`. */
export class GenerationWriter implements AsyncDisposable {
  readonly #options: GenerationWriterOptions;
  readonly #closing = new AbortController();
  /** During a write, and after a failed one, a boot could find either of two generations. */
  #onDisk: readonly Permissions[];
  #revocations: Revocations | undefined;
  #isChanged = false;
  #isDue = false;
  #isReviewQueued = false;
  #working: Promise<void> | undefined;
  #progress = Promise.withResolvers<void>();
  #failure: string | undefined;
  readonly #status: WorkStatus;

  constructor(options: GenerationWriterOptions) {
    this.#options = options;
    this.#status = new WorkStatus('offlineState', { world: options.world });
    this.#onDisk = [permissionsOf(options.found)];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.#working;
    if (this.#isChanged || this.#isDue) await this.#write();
  }

  /** Whether the disk lacks a change. */
  get isChanged(): boolean {
    return this.#isChanged;
  }

  /** Whether a boot would start the pod although it must not, or with another address. */
  isRevoked(uid: string): boolean {
    return this.#review().pods.has(uid);
  }

  /** Resolves when the disk allows nothing that was revoked. While it can be neither written nor erased, this waits. */
  async revocationsSaved(): Promise<void> {
    while (this.#isUrgent) await this.#progress.promise;
  }

  changed(): void {
    this.#isChanged = true;
    this.#revocations = undefined;
    if (this.#isReviewQueued) return;
    this.#isReviewQueued = true;
    // The messages that open a session are applied in one step, and only their result is consistent.
    queueMicrotask(() => {
      this.#isReviewQueued = false;
      if (this.#isDue || this.#isUrgent) this.#working ??= this.#work();
      this.#notify();
    });
  }

  /** Like `changed`, for an entry on which no permission depends. */
  networkChanged(): void {
    this.#isChanged = true;
  }

  save(): void {
    this.#isDue = true;
    this.changed();
  }

  get #isUrgent(): boolean {
    const { pods, policies } = this.#review();
    return pods.size > 0 || policies;
  }

  #review(): Revocations {
    if (this.#revocations !== undefined) return this.#revocations;
    const now = permissionsOf(this.#options.current());
    const starting = this.#onDisk.filter(({ pods }) => pods.size > 0);
    const revoked = starting.flatMap(({ pods }) => [...pods].filter(([uid, address]) => now.pods.get(uid) !== address));
    this.#revocations = {
      pods: new Set(revoked.map(([uid]) => uid)),
      policies: starting.some(({ pods, policies }) => mayBeStricter(policies, now.policies, pods)),
    };
    return this.#revocations;
  }

  async #work(): Promise<void> {
    const { signal } = this.#closing;
    while ((this.#isDue || this.#isUrgent) && !signal.aborted) {
      await this.#write();
      await this.#options.world.timers.sleep(writeGapMs, signal).catch(() => undefined);
    }
    this.#working = undefined;
  }

  /** Never rejects. A generation that cannot be replaced is erased, so that it starts nothing. */
  async #write(): Promise<void> {
    const { current, disk, log } = this.#options;
    const generation = current();
    [this.#isChanged, this.#isDue] = [false, false];
    try {
      if (generation === undefined || this.#onDisk.length > 1) await this.#erase();
      if (generation !== undefined) {
        const next = permissionsOf(generation);
        this.#setOnDisk([...this.#onDisk, next]);
        await disk.write(encodeGeneration(generation));
        this.#setOnDisk([next]);
      }
      this.#failure = undefined;
      this.#status.succeeded();
    } catch (error) {
      this.#isChanged = true;
      const isErased = await this.#erase().then(
        () => true,
        () => false,
      );
      const failure = isErased
        ? 'cannot save the state for an offline start, so a boot without a server would start no pod'
        : 'cannot save or erase the state for an offline start, so the end of its pods is not reported';
      if (failure !== this.#failure) log.error({ error: messageOf(error) }, failure);
      this.#failure = failure;
      this.#status.failed(error);
    }
  }

  async #erase(): Promise<void> {
    await this.#options.disk.erase();
    this.#setOnDisk([]);
  }

  #setOnDisk(generations: readonly Permissions[]): void {
    this.#onDisk = generations;
    this.#revocations = undefined;
    this.#notify();
  }

  #notify(): void {
    this.#progress.resolve();
    this.#progress = Promise.withResolvers();
    this.#options.onSaved();
  }
}

function permissionsOf(generation: Generation | undefined): Permissions {
  if (generation === undefined) return { pods: new Map(), policies: new Map() };
  const starting = [...decideStart(generation)].filter(([, { omission }]) => omission === undefined);
  return {
    pods: new Map(starting.map(([uid]) => [uid, generation.pods.get(uid)?.address ?? ''])),
    policies: policiesOf(generation),
  };
}
