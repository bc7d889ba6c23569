// Delivers the project files of a container before it starts, and tells a deploy which files a service has.
import { createHash } from 'node:crypto';
import { basename, dirname, join, relative, resolve } from 'node:path';
import {
  type Container,
  type EngineSettings,
  engineSettingsOf,
  isFinalPhase,
  isWithin,
  localVolumeLocation,
  type Pod,
  type PodStatus,
  type Volume,
  type VolumeMount,
} from '@berth/api';
import { savedFileName } from '@berth/api/backup';
import { type FileDelivery, type FileVersions, fileDeliveryOf } from '@berth/api/stack';
import { messageOf, writeFileAtomically } from '@berth/world';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import type { VolumeTools } from './bind-mount.ts';
import { homeOf, readJson, recordMutex } from './delivery-records.ts';
import {
  type DeliveryRecord,
  earlierVersions,
  oneOffHolders,
  plannedWrites,
  writesAfterRestore,
} from './delivery-rules.ts';
import { makeDirectory } from './files/agent-files.ts';
import { volumePath } from './pod-files.ts';

type Tools = Pick<VolumeTools, 'access' | 'directories'>;
type DeliveryTools = Tools & { readonly config: Pick<ConfigView, 'get'> };

/** What a server asks after it has checked that the namespace may read the place. */
export interface NodeFileQuestion {
  readonly place:
    | { readonly hostPath: string }
    | { readonly directory: string }
    | { readonly podUid: string; readonly volume: string };
  readonly subPath: string;
  readonly names: readonly string[];
}

export async function answerFileQuestion(
  { access, directories }: Tools,
  { names, place, subPath }: NodeFileQuestion,
): Promise<FileVersions> {
  const path =
    'hostPath' in place
      ? directories.hostPath(place.hostPath)
      : 'directory' in place
        ? join(directories.persistent, basename(place.directory))
        : directories.volumeInMemory(place.podUid, place.volume);
  const { file, ...target } = targetOf(path, subPath, { isFile: names.includes('') });
  const own = { ...target, names: names.map((name) => name || file) };
  const { versions } = await access.run('versions', directories.own(target.root), own);
  return Object.fromEntries(names.map((name) => [name, versions[name || file] ?? '']));
}

/** A single file is an entry of its directory, so that it can be replaced in one step. */
function targetOf(root: string, subPath: string, { isFile }: { readonly isFile: boolean }) {
  if (!isFile) return { root, subPath, file: '' };
  if (subPath === '') return { root: dirname(root), subPath, file: basename(root) };
  return { root, subPath: dirname(subPath), file: basename(subPath) };
}

/** It has to run after the volumes are seeded, and before a file is mounted. */
export async function deliverFiles(
  tools: DeliveryTools,
  pod: Pod,
  container: Container,
  deliveries: NonNullable<EngineSettings['files']>,
  { failedPods = [], isRunning = false }: Partial<Pick<Use, 'failedPods' | 'isRunning'>> = {},
): Promise<void> {
  const { namespace = '' } = pod.metadata;
  const volumeOf = (name = '') => pod.spec.volumes?.find((each) => each.name === name);
  for (const [path, { contents, list }] of Object.entries(deliveries)) {
    const mount = container.volumeMounts?.find(({ mountPath }) => mountPath === path);
    const volume = volumeOf(mount?.name);
    const delivery = fileDeliveryOf(tools.config.get('Secret', namespace, volumeOf(list)?.secret?.secretName ?? ''));
    if (delivery === undefined)
      throw new PodStepError('CreateContainerConfigError', `files: volume "${list}" must be a Secret that lists files`);
    if (mount === undefined || volume === undefined) continue;
    const source = volumeOf(contents)?.emptyDir && volumeOf(contents);
    await recordMutex
      .run(namespace, () =>
        deliver(tools, { pod, container: container.name, mount, volume, source, isRunning, failedPods }, delivery),
      )
      .catch((cause: unknown) => {
        const message = `the project files of ${path} cannot be delivered: ${messageOf(cause)}`;
        throw new PodStepError('CreateContainerError', message, { cause });
      });
  }
}

/**
 * A replica that has served throughout a failed update does not start again. It gets its files back when no later pod of
 * its service remains, or when the migration that has replaced them has failed. The pods of a Job do not, because a later
 * one ends by itself.
 */
export async function returnFiles(
  tools: DeliveryTools,
  pods: readonly { readonly pod: Pod; readonly status: PodStatus }[],
): Promise<void> {
  const isReplica = ({ kind }: { readonly kind: string }): boolean => kind === 'ReplicaSet' || kind === 'DaemonSet';
  const uses = pods
    .filter(({ pod, status }) => !pod.metadata.deletionTimestamp && !isFinalPhase(status.phase))
    .filter(({ pod }) => pod.metadata.ownerReferences?.some(isReplica))
    .map((each) => ({ ...each, createdMs: Date.parse(each.pod.metadata.creationTimestamp ?? '') }))
    .toSorted((one, other) => one.createdMs - other.createdMs)
    .flatMap((each) => each.pod.spec.containers.map((container) => ({ ...each, container })));
  const newest = new Map(uses.map((use) => [`${use.pod.metadata.namespace}/${use.container.name}`, use]));
  const running = [...newest.values()].filter(({ container, status }) =>
    status.containerStatuses?.some(({ name, state }) => name === container.name && state?.running),
  );
  const failedPods = pods.flatMap(({ pod, status }) => (status.phase === 'Failed' ? (pod.metadata.uid ?? []) : []));
  const errors: unknown[] = [];
  // Of the services that share a directory, the first one gets its files.
  for (const { container, pod } of running.toSorted((one, other) => other.createdMs - one.createdMs)) {
    const { files = {} } = engineSettingsOf(pod, container.name);
    await deliverFiles(tools, pod, container, files, { isRunning: true, failedPods }).catch((error) =>
      errors.push(error),
    );
  }
  if (errors.length > 0) throw errors[0];
}

interface Place {
  readonly root: string;
  readonly subPath: string;
}

interface Use {
  readonly pod: Pod;
  readonly container: string;
  readonly mount: VolumeMount;
  readonly volume: Volume;
  /** It has the contents. */
  readonly source: Volume | undefined;
  /** The container has started already, and no later pod of its service remains. */
  readonly isRunning: boolean;
  /** The UIDs of the node's pods that have failed. */
  readonly failedPods: readonly string[];
}

async function deliver(tools: DeliveryTools, use: Use, delivery: FileDelivery): Promise<void> {
  const { access, config, directories } = tools;
  const { container, isRunning, mount, pod, source, volume } = use;
  const { creationTimestamp: createdAt = '', namespace = '', uid = '' } = pod.metadata;
  const owner = config.get('Namespace', '', namespace);
  if (owner === undefined) throw new Error(`the node has not received the namespace ${namespace} yet`);
  const home = homeOf(directories, owner);
  const isFile = Object.hasOwn(delivery.files, '');
  const { subPath = '' } = mount;
  await makeDirectory(home, 0o700);
  const inPlace = isFile && subPath === '' && volume.hostPath === undefined;
  const place = inPlace ? copiedFile(tools, use) : await writablePlace(home, use, volumePath(directories, pod, volume));
  if (place === undefined) return;
  const { file, ...target } = targetOf(place.root, place.subPath, { isFile });
  const key = JSON.stringify([volume.hostPath?.path ?? volume.persistentVolumeClaim?.claimName, subPath]);
  const path = join(home, `${createHash('sha256').update(key).digest('hex').slice(0, 32)}.json`);
  const stored = await readJson<DeliveryRecord>(path);
  const last = new Map(Object.entries(stored?.users ?? {})).get(container);
  const isOutdated = last !== undefined && last.id !== delivery.id && last.createdAt > createdAt;
  const ended = stored === undefined || stored.id === delivery.id ? [] : await endedHolders(tools, stored, use);
  if (isRunning && !isOutdated && ended.length === 0) return;
  const { identity } = await access.run('versions', directories.own(target.root), { ...target, names: [] });
  const record = stored?.identity === identity ? stored : undefined;
  const restored = stored?.restore?.isPending === true && !isRunning ? stored : undefined;
  if ((record ?? restored) && last?.id === delivery.id && restored?.id !== delivery.id && ended.length === 0) return;
  // During an update, a restart of the old pod must not take the files from the new one.
  const mayYield = isOutdated && !isRunning && record !== undefined && restored === undefined;
  if (mayYield && (await hasPod(tools, last.pod))) return;
  // No image has the files of a checkout on the node, but a restore has set them aside.
  const [directory, prefix] = source ? [volumePath(directories, pod, source)] : (restored?.restore?.previous ?? []);
  const writes = (restored ? writesAfterRestore(delivery, restored) : plannedWrites(delivery, record))
    .filter(({ name }) => (name === '') === isFile)
    .map((each) => ({
      ...each,
      inPlace,
      name: each.name || file,
      source: prefix === undefined ? each.name || 'file' : join(prefix, each.name),
    }));
  const contents = directory && directories.own(directory);
  if (writes.length > 0)
    await access.run('write', directories.own(target.root), { ...target, writes, contents, kept: join(home, 'kept') });
  // The next attempt of a failed migration delivers its files again.
  const others = Object.entries((record ?? restored)?.users ?? {}).filter(([name]) => !ended.includes(name));
  const isOneOff = pod.metadata.ownerReferences?.some(({ kind }) => kind === 'Job') === true;
  const users = { ...Object.fromEntries(others), [container]: { id: delivery.id, pod: uid, createdAt, isOneOff } };
  const restore = restored?.restore ? { ...restored.restore, isPending: false } : stored?.restore;
  const next: DeliveryRecord = { ...recordOf(use, delivery, stored), identity, users, restore };
  await writeFileAtomically(path, JSON.stringify(next));
}

async function hasPod({ access, directories }: Tools, uid: string): Promise<boolean> {
  return Boolean(await access.run('inspect', directories.own(directories.podOnDisk(uid))));
}

/** The containers that have delivered the present files, if each is a one-off service that has failed or is gone. */
async function endedHolders(tools: Tools, record: DeliveryRecord, { failedPods }: Use): Promise<readonly string[]> {
  const holders = oneOffHolders(record);
  for (const [, { pod }] of holders) if (!failedPods.includes(pod) && (await hasPod(tools, pod))) return [];
  return holders.map(([name]) => name);
}

function recordOf(
  { mount: { subPath = '' }, volume: { hostPath, persistentVolumeClaim } }: Use,
  delivery: FileDelivery,
  stored: DeliveryRecord | undefined,
): Omit<DeliveryRecord, 'identity' | 'restore' | 'users'> {
  const { files, id, image, untracked } = delivery;
  const place = { claim: persistentVolumeClaim?.claimName, hostPath: hostPath && resolve(hostPath.path, subPath) };
  return { id, image, files, untracked, place, earlier: earlierVersions(delivery, stored) };
}

/** In the copy of a stack, a single file of the node is the only entry of a claim, and the pod has mounted it already. */
function copiedFile({ config, directories }: DeliveryTools, { pod, volume }: Use): Place | undefined {
  const { claimName = '', readOnly } = volume.persistentVolumeClaim ?? {};
  const claim = config.get('PersistentVolumeClaim', pod.metadata.namespace ?? '', claimName);
  const bound = config.get('PersistentVolume', '', claim?.spec?.volumeName ?? '');
  const location = bound && readOnly !== true ? localVolumeLocation(bound) : undefined;
  return location && { root: directories.persistentVolume(location.directory), subPath: savedFileName };
}

/**
 * A service that only reads a file may start before the one that writes its directory, so it delivers too. It may do so
 * on the node only where a pod of its namespace has been allowed to write, which a copy of a stack never is.
 */
async function writablePlace(
  home: string,
  { mount: { readOnly, subPath = '' }, volume: { hostPath, persistentVolumeClaim: claim } }: Use,
  root: string,
): Promise<Place | undefined> {
  if (hostPath === undefined) return claim === undefined || claim.readOnly ? undefined : { root, subPath };
  const [path, own] = [join(home, 'written-paths.json'), resolve(root)];
  const written = (await readJson<readonly string[]>(path)) ?? [];
  if (readOnly !== true) {
    if (subPath === '' && !written.includes(own)) await writeFileAtomically(path, JSON.stringify([...written, own]));
    return { root, subPath };
  }
  // The way from there must not follow a link to the outside.
  const outer = written.toSorted().findLast((each) => isWithin(each, own));
  return outer === undefined ? undefined : { root: outer, subPath: relative(outer, join(own, subPath)) };
}
