import { hash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import {
  ApiError,
  directoryCreatedAnnotation,
  formatTime,
  type JsonClient,
  resources,
  type Secret,
  type Stored,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  hasVerdict,
  isReleaseFinished,
  releasePlanType,
  type StackCopy,
  type StackRelease,
  type StackReleaseStatus,
} from '@berth/api/stack';
import { awaitsClone } from '@berth/api/volume-copy';
import type { ObjectCache, WriteContext } from '@berth/registry';
import {
  type Codec,
  carryOut,
  carryOutImport,
  carryOutRestore,
  parseRequest,
  recordName,
  releaseOrder,
  requestBytesMax,
} from '@berth/stack';
import { messageOf } from '@berth/world';
import type { StackOptions, StackTask, StackWork } from './stack-task.ts';

const { secrets, stackCopies, stackReleases } = resources;
/** A plan without a release is deleted after this time. Its client has ended between the two writes. */
const orphanMs = 600_000;

/** It is synchronous, so that a simulation has no real I/O. */
export const codec: Codec = {
  compress: async (text) => gzipSync(text),
  decompress: async (bytes) => gunzipSync(bytes, { maxOutputLength: requestBytesMax }).toString(),
  sha256: (bytes) => hash('sha256', bytes),
};

function ordersOf(releases: readonly Stored<StackRelease>[]) {
  return [...Map.groupBy(releases, ({ spec }) => spec.stack).values()].map(releaseOrder);
}

/** The release of each stack whose turn it is. */
export function releaseWork(cache: ObjectCache, namespace: string): readonly StackWork[] {
  return ordersOf(cache.of(stackReleases).list(namespace)).flatMap(({ isReplaced, running }): StackWork[] => {
    if (running === undefined) return [];
    const { metadata, spec } = running;
    const state = spec.cancel ? 'cancelled' : isReplaced ? 'replaced' : '';
    const run = (task: StackTask) => continueRelease(task, metadata);
    return [{ name: 'stackReleases', key: metadata.uid, state, followed: namespace, run }];
  });
}

async function continueRelease(task: StackTask, metadata: Stored<StackRelease>['metadata']): Promise<void> {
  const { cache, reports } = task.options;
  const { name, namespace = '', uid } = metadata;
  const present = () => cache.of(stackReleases).get(`${namespace}/${name}`);
  const release = present();
  if (release?.metadata.uid !== uid || isReleaseFinished(release)) return;
  const { spec, status = {} } = release;
  const warnings: string[] = [];
  using access = task.accessAs(spec.author, namespace, (text) => warnings.push(text));
  let request: ReturnType<typeof parseRequest>;
  try {
    request = await planOf(access, release);
  } catch (cause) {
    const error = `the plan of the release cannot be read: ${messageOf(cause)}`;
    const finishedAt = formatTime(task.world.clock.wallMs());
    return await save(task, release, { ...status, phase: 'Failed', error, message: error, finishedAt });
  }
  const ports: Parameters<typeof carryOut>[0] = {
    ...{ client: access, codec, namespace, stack: spec.stack, id: uid, name: release.metadata.name, world: task.world },
    timeoutSeconds: spec.timeoutSeconds,
    save: (next) => save(task, release, next),
    takeWarnings: () => warnings.splice(0),
    // The runner may be busy with other writes, which must not delay a cancellation.
    interruption: () => (present()?.spec.cancel ? 'cancelled' : task.state === 'replaced' ? 'replaced' : undefined),
    untilChange: (limitMs) => task.untilChange(limitMs),
    hasNoData: reports === undefined,
    isUnused: (volume) => isUnused(cache, volume),
    requestPod: (each) => access.requestPod(each),
    lastLineOf: async (job) => await access.lastLineOf?.(job),
  };
  if ('restore' in request)
    await carryOutRestore({ ...ports, sha256: (text) => hash('sha256', text) }, request, status);
  else if ('upload' in request) await carryOutImport(ports, request, status);
  else await carryOut(ports, request, status);
}

function isUnused(cache: ObjectCache, name: string): boolean {
  const volume = cache.of(resources.persistentVolumes).get(name);
  return volume?.metadata.annotations?.[directoryCreatedAnnotation] === undefined && !(volume && awaitsClone(volume));
}

async function save(task: StackTask, { metadata, spec }: Stored<StackRelease>, status: StackReleaseStatus) {
  const { cache, registry } = task.options;
  task.signal.throwIfAborted();
  const record = cache.of(secrets).get(`${metadata.namespace}/${recordName(spec.stack, status.release ?? 0)}`);
  // A finished release is deleted with its record.
  if (record !== undefined && isReleaseFinished({ status })) {
    const { name, uid } = record.metadata;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name, uid, controller: true }];
    const attach = (stored: Stored<StackRelease>) => ({ ...stored, metadata: { ...stored.metadata, ownerReferences } });
    await registry.modify(stackReleases, metadata, 'object', attach, task.context);
  }
  const change = (stored: Stored<StackRelease>): StackRelease => {
    if (stored.metadata.uid !== metadata.uid || isReleaseFinished(stored))
      throw new ApiError('Conflict', `the release ${metadata.name} has ended`);
    return { ...stored, status };
  };
  await registry.modify(stackReleases, metadata, 'status', change, task.context);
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

/** Ends outdated releases, and deletes old ones and unused plans. Returns a delay if a plan has to be judged again. */
export async function cleanUpReleases(
  { cache, registry, world }: StackOptions,
  namespace: string,
  context: WriteContext,
): Promise<number | undefined> {
  const releases = cache.of(stackReleases).list(namespace);
  const orders = ordersOf(releases);
  const status = { phase: 'Outdated', finishedAt: formatTime(world.clock.wallMs()) };
  for (const { metadata } of orders.flatMap(({ outdated }) => outdated)) {
    const end = (stored: Stored<StackRelease>) =>
      stored.metadata.uid === metadata.uid && stored.status?.phase === undefined ? { ...stored, status } : undefined;
    await registry.modify(stackReleases, metadata, 'status', end, context).catch(unlessNotFound);
  }
  for (const { metadata } of orders.flatMap(({ expired }) => expired))
    await registry.delete(stackReleases, metadata, {}, context).catch(unlessNotFound);
  const copies = cache.of(stackCopies).list(namespace);
  const stateOf = ({ metadata: { creationTimestamp, name }, type }: Stored<Secret>) => {
    if (type !== releasePlanType) return 'needed';
    const uses = ({ spec }: StackCopy | StackRelease): boolean => spec.planSecrets?.includes(name) === true;
    const ends = [...releases.filter(uses).map(isReleaseFinished), ...copies.filter(uses).map(hasVerdict)];
    if (ends.length > 0) return ends.every(Boolean) ? 'unused' : 'needed';
    return world.clock.wallMs() - (parseTime(creationTimestamp) ?? 0) >= orphanMs ? 'unused' : 'young';
  };
  const { unused = [], young } = Object.groupBy(cache.of(secrets).list(namespace), stateOf);
  for (const { metadata } of unused) await registry.delete(secrets, metadata, {}, context).catch(unlessNotFound);
  return young && orphanMs;
}

function unlessNotFound(error: unknown): void {
  if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
}
