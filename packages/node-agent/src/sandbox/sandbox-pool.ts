import { isDeepStrictEqual } from 'node:util';
import { WorkStatus, type World } from '@berth/world';
import type { ContainerRecord } from '../engine/container-record.ts';
import type { ContainerSpec } from '../engine/container-spec.ts';
import type { DockerEngine } from '../engine/docker-engine.ts';
import { EngineError, isUnreachable, messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { label, type NodeScope, scopeLabels, spareRole } from '../pod-model/container-identity.ts';
import type { SandboxClaim, SandboxClaims } from './sandbox-claims.ts';
import { ensureSandboxImage } from './sandbox-image.ts';
import type { Architecture } from './sandbox-program.ts';
import { plainSandbox } from './sandbox-spec.ts';

/** `miss`: the pool was empty. `unsuitable`: the pod needs a sandbox of its own. */
export type PoolResult = 'hit' | 'miss' | 'unsuitable';

export interface SandboxPoolOptions {
  /** The engine itself, which shows containers as they are. */
  readonly engine: DockerEngine;
  readonly claims: SandboxClaims;
  readonly scope: NodeScope;
  readonly image: string;
  readonly cgroupParent: string;
  readonly architecture: Architecture;
  /** The number of spare sandboxes to keep. */
  readonly size: number;
  /** While this is true, the pool stays empty. */
  readonly isSuspended: () => boolean;
  readonly onResult: (result: PoolResult) => void;
  readonly world: World;
  readonly log: Log;
}

/** The pool is refilled once no container has been created or started for this long. */
const quietMs = 1_000;
/** The pause after a failure, and after a spare sandbox has exited. */
const retryMs = 10_000;
/** An agent that stops waits this long for the removal of its spare sandboxes. The next agent finds what is left. */
const closeLimitMs = 2_000;
const sparePrefix = 'berth_spare_';

/**
 * Keeps running sandboxes that belong to no pod yet. One is given to a pod in two steps: its claim is written, and the
 * container is renamed. The rename is the commit, and conflicts like the creation of a container with that name. A
 * sandbox that has only one of the two is removed, so none is ever used for two pods.
 */
export class SandboxPool implements AsyncDisposable {
  readonly #options: SandboxPoolOptions;
  readonly #ready = new Set<string>();
  /** The sandboxes between the two steps. */
  readonly #claiming = new Set<string>();
  readonly #status: WorkStatus;
  #operations = 0;
  #isClosed = false;
  /** Whether the pool may differ from what it should be. */
  #isDue = true;
  #notBeforeMs = 0;
  #timer: Disposable | undefined;
  #maintaining: Promise<void> = Promise.resolve();

  constructor(options: SandboxPoolOptions) {
    this.#options = options;
    this.#status = new WorkStatus('spareSandboxes', options);
    this.#schedule();
  }

  get hasSpare(): boolean {
    return this.#ready.size > 0;
  }

  /** Removes the spare sandboxes. Pods keep theirs. Idempotent. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#status[Symbol.dispose]();
    this.#ready.clear();
    this.#timer?.[Symbol.dispose]();
    const late = Promise.withResolvers<void>();
    using _limit = this.#options.world.timers.after(closeLimitMs, () => late.resolve());
    await Promise.race([this.#maintain(), late.promise]);
  }

  /** Adds the pod's labels to a sandbox that came from the pool. */
  identify(record: ContainerRecord): ContainerRecord {
    const claim = record.name.startsWith(sparePrefix) ? undefined : this.#options.claims.get(record.id);
    return claim === undefined ? record : { ...record, labels: claim.labels };
  }

  /** Gives a spare sandbox the identity of `spec`. Undefined if the caller has to create the sandbox. */
  async take(spec: ContainerSpec): Promise<string | undefined> {
    const { cgroupParent, image, onResult, size } = this.#options;
    const { hostname = '', labels, mayUseSpare, name, ...settings } = spec;
    const [id] = this.#ready;
    const fits =
      mayUseSpare === true && hostname !== '' && isDeepStrictEqual(settings, plainSandbox(image, cgroupParent));
    const isHit = id !== undefined && fits && (await this.#claim(id, name, { hostname, labels }));
    if (size > 0) onResult(isHit ? 'hit' : id === undefined || fits ? 'miss' : 'unsuitable');
    return isHit ? id : undefined;
  }

  /** Runs an operation for a pod. The pool is not refilled meanwhile. */
  async during<T>(operation: () => Promise<T>): Promise<T> {
    this.#operations += 1;
    try {
      return await operation();
    } finally {
      this.#operations -= 1;
      this.#schedule();
    }
  }

  /** Call when a sandbox from the pool has exited or was removed, or without an ID when events may have been missed. */
  changed(containerId?: string): void {
    if (containerId !== undefined) this.#ready.delete(containerId);
    this.#isDue = true;
    this.#schedule();
  }

  async #claim(id: string, name: string, claim: SandboxClaim): Promise<boolean> {
    const { claims, engine, log } = this.#options;
    this.#claiming.add(id);
    this.changed(id);
    try {
      const [, record] = await Promise.all([claims.add(id, claim), engine.inspect(id)]);
      if (!isSpare(record)) return false;
      await engine.rename(id, name);
      return true;
    } catch (error) {
      if (isUnreachable(error) || (error instanceof EngineError && error.code === 'conflict')) throw error;
      log.warn({ error: messageOf(error) }, 'cannot use a spare sandbox; creating a sandbox instead');
      return false;
    } finally {
      this.#claiming.delete(id);
      this.changed();
    }
  }

  #schedule(): void {
    const { clock, timers } = this.#options.world;
    this.#timer?.[Symbol.dispose]();
    if (this.#isClosed || !this.#isDue) return;
    this.#timer = timers.after(Math.max(quietMs, this.#notBeforeMs - clock.monotonicMs()), () => {
      if (this.#operations === 0) void this.#maintain();
    });
  }

  #pause(): void {
    this.#notBeforeMs = this.#options.world.clock.monotonicMs() + retryMs;
  }

  /** One pass at a time. Never rejects. */
  #maintain(): Promise<void> {
    const { isSuspended, size } = this.#options;
    this.#maintaining = this.#maintaining.then(async () => {
      this.#isDue = false;
      try {
        const wanted = isSuspended() ? 0 : size;
        if (wanted < size) this.#pause();
        await this.#review(wanted);
        while (this.#ready.size < wanted && this.#operations === 0 && !this.#isClosed) await this.#add();
        this.#status.succeeded();
        if (this.#ready.size >= size) return;
      } catch (error) {
        // The condition Ready reports an unreachable engine.
        if (!isUnreachable(error)) this.#status.failed(error);
        this.#pause();
      }
      this.#isDue = true;
      this.#schedule();
    });
    return this.#maintaining;
  }

  /** Keeps up to `wanted` usable sandboxes, and removes the others and the claims of sandboxes that are gone. */
  async #review(wanted: number): Promise<void> {
    const { claims, engine, image, scope } = this.#options;
    // The listing shows the outcome only of the claims that were finished before it.
    const finished = new Set(claims.ids().filter((id) => !this.#claiming.has(id)));
    const records = await engine.list({ ...scopeLabels(scope), [label.role]: spareRole });
    const unused = records.filter(
      (record) =>
        claims.get(record.id) === undefined || (finished.has(record.id) && record.name.startsWith(sparePrefix)),
    );
    const usable = unused.filter((each) => isSpare(each) && each.image === image && !finished.has(each.id));
    if (unused.some(({ state }) => state.kind === 'exited')) this.#pause();
    this.#ready.clear();
    for (const { id } of usable.slice(0, this.#isClosed ? 0 : wanted)) this.#ready.add(id);
    await Promise.all(unused.filter(({ id }) => !this.#ready.has(id)).map(({ id }) => engine.remove(id)));
    for (const id of finished) if (!records.some((record) => record.id === id)) await claims.remove(id);
  }

  async #add(): Promise<void> {
    const { architecture, cgroupParent, engine, scope, world } = this.#options;
    const id = await engine.create({
      ...plainSandbox(await ensureSandboxImage(engine, architecture), cgroupParent),
      name: `${sparePrefix}${scope.nodeName}_${world.random.uuid()}`,
      labels: { ...scopeLabels(scope), [label.role]: spareRole },
      hostname: spareRole,
    });
    await engine.start(id);
    if (!this.#isClosed) this.#ready.add(id);
  }
}

function isSpare({ name, state }: ContainerRecord): boolean {
  return name.startsWith(sparePrefix) && state.kind === 'running';
}
