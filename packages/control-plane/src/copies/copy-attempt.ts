import { ApiError, resources, type Stored } from '@berth/api';
import { copyNamespace, hasVerdict, type StackCopy, type StackCopyStatus } from '@berth/api/internal';
import { type ReleaseRequest, runCopy } from '@berth/compose/internal';
import type { Requester, WriteContext } from '@berth/registry';
import { messageOf } from '@berth/world';
import { catchUp } from '../loops/cache-barrier.ts';
import { codec, planOf, type ReleaseOptions } from '../releases/release-attempt.ts';
import { claimPlaces, previewCertificates } from './copy-facts.ts';
import type { CopyObservers } from './copy-observers.ts';

export interface CopyOptions extends Omit<ReleaseOptions, 'reports'> {
  readonly nodes: CopyObservers;
}

const { deployments, jobs, pods, stackCopies } = resources;
/** A burst of changes causes one read of the copy in this time. */
const burstMs = 50;

/** One leader's work on one copy. */
export class CopyAttempt implements Disposable {
  readonly #options: CopyOptions;
  readonly #copy: Stored<StackCopy>;
  readonly #context: WriteContext;
  readonly #closed = new AbortController();
  readonly #following: Disposable;
  /** Aborted by a change that the work has not read yet. */
  #change = new AbortController();

  constructor(options: CopyOptions, copy: Stored<StackCopy>, context: WriteContext) {
    this.#options = options;
    this.#copy = copy;
    this.#context = context;
    const prefix = `${copyNamespace(copy)}/`;
    this.#following = options.cache.onChange(({ key }) => key.startsWith(prefix) && this.#change.abort(), {
      resources: [deployments.resource, jobs.resource, pods.resource],
    });
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
    this.#following[Symbol.dispose]();
  }

  /** Continues from the stored status. Rejects if the status cannot be stored. */
  async run(): Promise<void> {
    const { accessFor, cache, nodes, world } = this.#options;
    const { signal } = this.#closed;
    const { name, namespace = '' } = this.#copy.metadata;
    await catchUp(this.#options, signal);
    const copy = cache.of(stackCopies).get(`${namespace}/${name}`);
    if (copy === undefined || !this.#isOpen(copy)) return;
    const { fence } = this.#context;
    const author: Requester = { user: '', groups: [], ...copy.spec.author, ...(fence && { fence }) };
    using source = accessFor({ author, namespace, signal, warn: () => undefined });
    using target = accessFor({ author, namespace: copyNamespace(copy), signal, warn: () => undefined });
    const server = {
      user: 'system:berth:previews',
      groups: ['system:servers', 'system:masters'],
      ...(fence && { fence }),
    };
    using routeClient = accessFor({ author: server, namespace, signal, warn: () => undefined });
    const plan = async (): Promise<ReleaseRequest> => {
      const stored = await planOf(source, copy).catch((cause: unknown) => {
        throw new Error(`the plan cannot be read: ${messageOf(cause)}`, { cause });
      });
      if ('restore' in stored) throw new Error('the plan cannot be read: it is that of a restore');
      return stored;
    };
    await runCopy(
      {
        ...{ client: source, codec, copy, namespace, routeClient, stack: copy.spec.stack },
        world: { clock: world.clock, random: world.random, timers: { sleep: (ms) => world.timers.sleep(ms, signal) } },
        save: (status) => this.#save(status),
        untilChange: (limitMs) => this.#untilChange(limitMs),
        requestPod: (place, each) => (place === namespace ? source : target).requestPod(each),
        missingRoom: (claims) => nodes.missingRoom(copy, claims),
        nodeFor: (placement) => nodes.nodeFor(copy, placement),
        placesOf: async (place) => claimPlaces(cache, place),
        certificatesFor: async (host) => previewCertificates(cache, host, world.clock.wallMs()),
        refusals: () => nodes.refusals(copyNamespace(copy)),
        countTables: (limitSeconds) =>
          nodes.countTables({ author, namespace: copyNamespace(copy), limitSeconds, signal }),
      },
      plan,
    );
  }

  /** A preview with another plan gets another attempt. */
  #isOpen(stored: Stored<StackCopy>): boolean {
    const { metadata, spec } = this.#copy;
    return stored.metadata.uid === metadata.uid && stored.spec.planSha256 === spec.planSha256 && !hasVerdict(stored);
  }

  async #untilChange(limitMs: number): Promise<void> {
    const { timers } = this.#options.world;
    const { signal } = this.#closed;
    await timers.sleep(limitMs, AbortSignal.any([signal, this.#change.signal])).catch(() => undefined);
    await timers.sleep(burstMs, signal);
    this.#change = new AbortController();
  }

  async #save(status: StackCopyStatus): Promise<void> {
    const { metadata } = this.#copy;
    this.#closed.signal.throwIfAborted();
    const change = (stored: Stored<StackCopy>): StackCopy => {
      if (!this.#isOpen(stored)) throw new ApiError('Conflict', `the work on the copy ${metadata.name} has ended`);
      return { ...stored, status };
    };
    await this.#options.registry.modify(stackCopies, metadata, 'status', change, this.#context);
  }
}
