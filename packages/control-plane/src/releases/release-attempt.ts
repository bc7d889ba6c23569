import { hash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { ApiError, formatTime, type JsonClient, resources, type Secret, type Stored } from '@berth/api';
import { isReleaseFinished, type StackCopy, type StackRelease, type StackReleaseStatus } from '@berth/api/internal';
import {
  type Codec,
  carryOut,
  carryOutRestore,
  parseRequest,
  recordName,
  requestBytesMax,
} from '@berth/compose/internal';
import type { ObjectCache, Registry, Requester, WriteContext } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import type { Logger } from 'pino';
import { catchUp } from '../loops/cache-barrier.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { AuthorAccess, AuthorScope } from './author-access.ts';
import { costOfVolume } from './automatic-snapshots.ts';

export { releaseOrder } from '@berth/compose/internal';

export interface ReleaseOptions {
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly world: World;
  readonly log: Pick<Logger, 'warn'>;
  /** Absent in a fork, which has no agents. */
  readonly reports?: NodeReports | undefined;
  accessFor(scope: AuthorScope): AuthorAccess;
}

const { daemonSets, deployments, horizontalPodAutoscalers, jobs, pods, secrets, stackReleases } = resources;
const watched = [daemonSets, deployments, horizontalPodAutoscalers, jobs, pods].map(({ resource }) => resource);
/** A burst of changes causes one read of the stack in this time. */
const burstMs = 50;

/** It is synchronous, so that a simulation has no real I/O. */
export const codec: Codec = {
  compress: async (text) => gzipSync(text),
  decompress: async (bytes) => gunzipSync(bytes, { maxOutputLength: requestBytesMax }).toString(),
};

/** One leader's work on one release. */
export class ReleaseAttempt implements Disposable {
  readonly #options: ReleaseOptions;
  readonly #release: Stored<StackRelease>;
  readonly #context: WriteContext;
  readonly #closed = new AbortController();
  readonly #following: Disposable;
  /** Aborted by a change that the release has not read yet. */
  #change = new AbortController();
  #isReplaced = false;

  constructor(options: ReleaseOptions, release: Stored<StackRelease>, context: WriteContext) {
    this.#options = options;
    this.#release = release;
    this.#context = context;
    const prefix = `${release.metadata.namespace}/`;
    this.#following = options.cache.onChange(({ key }) => key.startsWith(prefix) && this.#change.abort(), {
      resources: watched,
    });
  }

  /** Called after each change of the namespace's releases. */
  update({ isReplaced }: { readonly isReplaced: boolean }): void {
    if (isReplaced !== this.#isReplaced || this.#stored?.spec.cancel) this.#change.abort();
    this.#isReplaced = isReplaced;
  }

  [Symbol.dispose](): void {
    this.#closed.abort();
    this.#following[Symbol.dispose]();
  }

  /** Continues from the stored status. Rejects if the status cannot be stored. */
  async run(): Promise<void> {
    const { accessFor, world } = this.#options;
    const { signal } = this.#closed;
    await catchUp(this.#options, signal);
    const stored = this.#stored;
    if (stored === undefined || isReleaseFinished(stored)) return;
    const { metadata, spec, status = {} } = stored;
    const { namespace = '', uid } = metadata;
    const { fence } = this.#context;
    const author: Requester = { user: '', groups: [], ...spec.author, ...(fence && { fence }) };
    const warnings: string[] = [];
    using access = accessFor({ author, namespace, signal, warn: (text) => warnings.push(text) });
    let request: ReturnType<typeof parseRequest>;
    try {
      request = await planOf(access, stored);
    } catch (cause) {
      const error = `the plan of the release cannot be read: ${messageOf(cause)}`;
      const finishedAt = formatTime(world.clock.wallMs());
      return await this.#save({ ...status, phase: 'Failed', error, message: error, finishedAt });
    }
    const ports: Parameters<typeof carryOut>[0] = {
      ...{ client: access, codec, namespace, stack: spec.stack, id: uid, isManaged: true },
      timeoutSeconds: spec.timeoutSeconds,
      world: { clock: world.clock, random: world.random, timers: { sleep: (ms) => world.timers.sleep(ms, signal) } },
      save: (next) => this.#save(next),
      takeWarnings: () => warnings.splice(0),
      interruption: () => (this.#stored?.spec.cancel ? 'cancelled' : this.#isReplaced ? 'replaced' : undefined),
      untilChange: (limitMs) => this.#untilChange(limitMs),
      snapshotCost: (volume) => costOfVolume(this.#options, volume),
      requestPod: (each) => access.requestPod(each),
    };
    if ('restore' in request)
      await carryOutRestore({ ...ports, sha256: (text) => hash('sha256', text) }, request, status);
    else await carryOut(ports, request, status);
  }

  get #stored(): Stored<StackRelease> | undefined {
    const { name, namespace, uid } = this.#release.metadata;
    const stored = this.#options.cache.of(stackReleases).get(`${namespace}/${name}`);
    return stored?.metadata.uid === uid ? stored : undefined;
  }

  async #untilChange(limitMs: number): Promise<void> {
    const { timers } = this.#options.world;
    const { signal } = this.#closed;
    await timers.sleep(limitMs, AbortSignal.any([signal, this.#change.signal])).catch(() => undefined);
    await timers.sleep(burstMs, signal);
    this.#change = new AbortController();
  }

  async #save(status: StackReleaseStatus): Promise<void> {
    const { registry } = this.#options;
    const { metadata } = this.#release;
    this.#closed.signal.throwIfAborted();
    if (isReleaseFinished({ status })) await this.#attachToRecord(status);
    const change = (stored: Stored<StackRelease>): StackRelease => {
      if (stored.metadata.uid !== metadata.uid || isReleaseFinished(stored))
        throw new ApiError('Conflict', `the release ${metadata.name} has ended`);
      return { ...stored, status };
    };
    await registry.modify(stackReleases, metadata, 'status', change, this.#context);
  }

  /** `berth stack rm` of 0.4.0 deletes only the records, and its restores skip only objects with a controller. */
  async #attachToRecord({ release }: StackReleaseStatus): Promise<void> {
    const { cache, registry } = this.#options;
    const { metadata, spec } = this.#release;
    const record = cache.of(secrets).get(`${metadata.namespace}/${recordName(spec.stack, release ?? 0)}`);
    if (record === undefined) return;
    const { name, uid } = record.metadata;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name, uid, controller: true }];
    const change = (stored: Stored<StackRelease>) => ({ ...stored, metadata: { ...stored.metadata, ownerReferences } });
    await registry.modify(stackReleases, metadata, 'object', change, this.#context);
  }
}

/** The digest keeps another user from putting a plan under the author's name. */
export async function planOf(
  author: JsonClient,
  { metadata, spec }: StackCopy | StackRelease,
): Promise<ReturnType<typeof parseRequest>> {
  const chunks: Buffer[] = [];
  for (const name of spec.planSecrets ?? []) {
    const { data } = await author.json<Secret>({ path: `/api/v1/namespaces/${metadata.namespace}/secrets/${name}` });
    chunks.push(Buffer.from(data?.['plan'] ?? '', 'base64'));
  }
  const bytes = Buffer.concat(chunks);
  if (hash('sha256', bytes) !== spec.planSha256) throw new Error('it has been changed since the release was created');
  return parseRequest(await codec.decompress(bytes));
}
