import { type ApiObject, excludedMountsAnnotation, isWithin, type PodSpec, shortListLengthMax } from '@berth/api';
import {
  backupExcludeAnnotation,
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  isHostDirectory,
  mountSource,
  outermostPaths,
  usesHostDirectory,
} from '@berth/api/backup';
import type { Fields } from '../document/fields.ts';
import { resolvePath } from '../syntax/file-path.ts';
import { objectName } from './object-parts.ts';
import { localPath, pathOfKey } from './project-paths.ts';
import type { StackStorage } from './stack-storage.ts';
import { templateOf } from './workload-template.ts';
import type { Workload } from './workloads.ts';

/** Whether backups include data: at the top of the file, on a volume, or on a service by path in the container. */
const backupKey = 'x-berth-backup';

export interface PinnedWorkload {
  readonly workload: Workload;
  /** Undefined if no claim pins the service. */
  readonly claimName: string | undefined;
}

/** A mount that can hold data. */
interface DataMount {
  /** As in `mountCoverage`. */
  readonly source: string;
  /** What the file says for this mount or its volume. */
  readonly choice: boolean | undefined;
  warn(message: string): void;
}

/**
 * Records on the claims and workloads what backups save and what they leave out. A host path is listed on the claims of
 * all services that use it, so that a restore stops them all. No pod template changes.
 */
export function withBackupChoices(pods: readonly PinnedWorkload[], storage: StackStorage): readonly Workload[] {
  const mounts = pods.map(({ workload }) => dataMounts(specOf(workload), storage));
  const byDefault = storage.conversion.project.top.flag(backupKey) ?? true;
  const isIncluded = (source: string): boolean => {
    const choices = mounts.flat().flatMap((each) => (each.source === source ? (each.choice ?? []) : []));
    return (choices.length > 0 ? choices.includes(true) : byDefault) && factsOf(source, storage).holdsData;
  };
  const saved = pods
    .flatMap(({ claimName }, index) => (claimName === undefined ? [] : (mounts[index] ?? [])))
    .map(({ source }) => source)
    .filter((source) => isHostDirectory(source) && isIncluded(source) && factsOf(source, storage).isSupported);
  for (const { choice, source, warn } of mounts.flat()) {
    const inner = saved.find((each) => isWithin(source, each));
    const isEnclosed = saved.some((each) => isWithin(each, source));
    if (choice !== false) continue;
    if (isIncluded(source)) warn(`ignored: another ${backupKey} includes ${source}`);
    else if (inner !== undefined && isEnclosed) warn(`ignored: backups include ${inner} and a directory around it`);
  }
  return pods.map((pod, index) => {
    const excluded = new Set(mounts[index]?.flatMap(({ source }) => (isIncluded(source) ? [] : source)));
    for (const name of storage.claims.keys())
      if (excluded.delete(`claim ${name}`)) annotateClaim(name, { [backupExcludeAnnotation]: 'true' }, storage);
    const record = excluded.size === 0 ? {} : { [excludedMountsAnnotation]: JSON.stringify([...excluded].toSorted()) };
    if (pod.claimName === undefined) return annotated(pod.workload, record);
    annotateClaim(pod.claimName, { ...record, ...listOf(pod.workload, outermostPaths(saved), storage) }, storage);
    return pod.workload;
  });
}

function specOf(workload: Workload): PodSpec {
  return templateOf(workload).spec ?? { containers: [] };
}

function annotated<T extends ApiObject>(object: T, added: Readonly<Record<string, string>>): T {
  if (Object.keys(added).length === 0) return object;
  return { ...object, metadata: { ...object.metadata, annotations: { ...object.metadata.annotations, ...added } } };
}

function annotateClaim(name: string, added: Readonly<Record<string, string>>, { claims }: StackStorage): void {
  const claim = claims.get(name);
  if (claim !== undefined) claims.set(name, annotated(claim, added));
}

function listOf(workload: Workload, roots: readonly string[], { conversion }: StackStorage): Record<string, string> {
  const { namespace, problems, project } = conversion;
  const spec = specOf(workload);
  const own = roots.filter((root) => usesHostDirectory({ metadata: { namespace }, spec }, namespace, root));
  if (own.length > shortListLengthMax) {
    const [, fields] = [...project.services].find(([name]) => objectName(name) === spec.containers[0]?.name) ?? [];
    problems.error(
      (fields ?? project.top).at('volumes'),
      `backups would include ${own.length} paths of this service, and the limit is ${shortListLengthMax}; mount a common parent, or leave some out with ${backupKey}`,
    );
  }
  return own.length === 0 ? {} : { [hostDirectoriesAnnotation]: JSON.stringify(own) };
}

/** What a deploy on the node sees of a source. Before 0.7.0, one file or link would fail the backup of its whole group. */
function factsOf(source: string, { conversion, places }: StackStorage): Record<'holdsData' | 'isSupported', boolean> {
  const { cluster, files, hasLocalNodes } = conversion;
  if (!source.startsWith('/')) return { holdsData: true, isSupported: true };
  const place = places.attached.find(({ path }) => path === source);
  const isVisible = hasLocalNodes && (place?.isLocal ?? true);
  const local = localPath(place === undefined ? source : pathOfKey(place.key, conversion), conversion);
  const kind = isVisible ? (files.kindOf(local) ?? 'directory') : place?.kind;
  const isPlain = kind === 'directory' && !(isVisible ? files.hasLink?.(source) : place?.hasLink);
  const isListed = [...(cluster?.claims.values() ?? [])].flatMap(hostDirectoriesOf).includes(source);
  return {
    holdsData: kind !== 'socket' && kind !== 'other',
    isSupported: !cluster?.lacksHostFiles || isPlain || isListed,
  };
}

function dataMounts({ containers, volumes = [] }: PodSpec, storage: StackStorage): readonly DataMount[] {
  const { project } = storage.conversion;
  return [...project.services].flatMap(([service, fields]) => {
    const container = containers.find(({ name }) => name === objectName(service));
    if (container === undefined) return [];
    const { volumeMounts = [] } = container;
    const given = fields.fields(backupKey);
    const keyOf = (path: string) => given?.names.find((name) => resolvePath('/', name) === resolvePath('/', path));
    for (const name of given?.names ?? [])
      if (!volumeMounts.some(({ mountPath }) => resolvePath('/', mountPath) === resolvePath('/', name)))
        given?.error(name, `expected the path of a mount in the container, got ${JSON.stringify(name)}`);
    return volumeMounts.flatMap(({ mountPath, name, readOnly, subPath }): readonly DataMount[] => {
      const volume = volumes.find((each) => each.name === name);
      const source = volume && !readOnly ? mountSource(volume, subPath) : undefined;
      const key = keyOf(mountPath);
      const own = key === undefined ? undefined : given?.flag(key);
      const isPart = subPath !== undefined && storage.claims.has(volume?.persistentVolumeClaim?.claimName ?? '');
      if (key !== undefined && (source === undefined || isPart))
        given?.warn(
          key,
          source ? 'ignored: it is only a part of a volume' : 'ignored: the mount has no data to back up',
        );
      if (source === undefined) return [];
      if (key !== undefined && !isPart) return [{ source, choice: own, warn: (text) => given?.warn(key, text) }];
      const named = namedVolumeAt(service, mountPath, storage);
      return [{ source, choice: named?.flag(backupKey), warn: (text) => named?.warn(backupKey, text) }];
    });
  });
}

function namedVolumeAt(service: string, mountPath: string, storage: StackStorage): Fields | undefined {
  const mount = storage.mountsOf(service).find(({ target }) => target === resolvePath('/', mountPath));
  return mount?.type === 'volume' ? storage.conversion.project.top.fields('volumes')?.fields(mount.source) : undefined;
}
