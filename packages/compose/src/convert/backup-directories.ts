import type { PodSpec } from '@berth/api';
import {
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  hostMountsOf,
  isHostDirectory,
  isWithin,
  outermostPaths,
  usesHostDirectory,
} from '@berth/api/backup';
import { shortListLengthMax } from '@berth/api/internal';
import { resolvePath } from '../syntax/file-path.ts';
import { objectName } from './object-parts.ts';
import { keyBelow, localPath, pathOfKey, projectPath } from './project-paths.ts';
import type { StackStorage } from './stack-storage.ts';

/** On a service: by path in the container, whether backups include the directory that is mounted there. */
const backupKey = 'x-berth-backup';

export interface PinnedPod {
  readonly spec: PodSpec;
  /** Undefined if no claim pins the service. */
  readonly claimName: string | undefined;
}

interface Choice {
  readonly path: string;
  readonly isIncluded: boolean;
  warn(message: string): void;
}

/** Lists each directory that is backed up on the claims of all services that use it, so that a restore stops them all. */
export function listBackupDirectories(pods: readonly PinnedPod[], storage: StackStorage): void {
  const { namespace } = storage.conversion;
  const choices = pods.flatMap((pod) => choicesOf(pod, storage));
  const written = pods
    .flatMap(({ claimName, spec }) => (claimName === undefined ? [] : hostMountsOf(spec)))
    .flatMap(({ isWritten, path }) => (isWritten && isHostDirectory(path) ? [path] : []));
  const roots = outermostPaths(
    written.filter((path) => {
      const own = choices.filter((choice) => choice.path === path);
      return own.length > 0 ? own.some(({ isIncluded }) => isIncluded) : isProjectData(path, storage);
    }),
  );
  for (const { isIncluded, path, warn } of choices) {
    const root = roots.find((each) => isWithin(each, path));
    if (!isIncluded && root !== undefined) warn(`ignored: backups include all of ${root}`);
  }
  for (const { claimName = '', spec } of pods) {
    const claim = storage.claims.get(claimName);
    const own = roots.filter((root) => usesHostDirectory({ metadata: { namespace }, spec }, namespace, root));
    if (claim === undefined || own.length === 0) continue;
    if (own.length > shortListLengthMax) {
      const { problems, project } = storage.conversion;
      const [, fields] = [...project.services].find(([name]) => objectName(name) === spec.containers[0]?.name) ?? [];
      problems.error(
        (fields ?? project.top).at('volumes'),
        `backups would include ${own.length} directories of this service, and the limit is ${shortListLengthMax}; mount a common parent, or leave some out with ${backupKey}`,
      );
    }
    const annotations = { ...claim.metadata.annotations, [hostDirectoriesAnnotation]: JSON.stringify(own) };
    storage.claims.set(claimName, { ...claim, metadata: { ...claim.metadata, annotations } });
  }
}

/** A directory below the project directory. One that a claim lists stays listed in a deploy from another place. */
function isProjectData(path: string, storage: StackStorage): boolean {
  const { cluster } = storage.conversion;
  const { hasLink, key, kind } = factsOf(path, storage);
  if ((kind ?? 'directory') !== 'directory' || hasLink) return false;
  const listed = [...(cluster?.claims.values() ?? [])].flatMap(hostDirectoriesOf);
  if (listed.some((each) => isWithin(each, path))) return true;
  if (!keyBelow('.', key)) return false;
  return kind !== undefined || listed.some((each) => isWithin(path, each));
}

interface PathFacts {
  readonly key: string;
  readonly kind: string | undefined;
  readonly hasLink: boolean;
}

/** What is known of a path of the node. A checkout in another place can only add that the path is a file. */
function factsOf(path: string, { conversion, places }: StackStorage): PathFacts {
  const { files, hasLocalNodes } = conversion;
  const place = places.attached.find((each) => each.path === path);
  const local = place === undefined ? path : pathOfKey(place.key, conversion);
  const isLocal = place?.isLocal ?? true;
  const found = files.kindOf(localPath(local, conversion)) ?? (hasLocalNodes ? 'directory' : undefined);
  return {
    key: projectPath(local, conversion),
    kind: place?.kind ?? (isLocal || found === 'file' ? found : undefined),
    hasLink: (place?.hasLink ?? (isLocal && files.hasLink?.(path))) === true,
  };
}

function choicesOf({ claimName, spec }: PinnedPod, storage: StackStorage): readonly Choice[] {
  const { project } = storage.conversion;
  return [...project.services].flatMap(([service, fields]) => {
    const container = spec.containers.find(({ name }) => name === objectName(service));
    const given = container && fields.fields(backupKey);
    if (container === undefined || given === undefined) return [];
    return given.names.flatMap((target) => {
      const isIncluded = given.flag(target);
      const warn = (message: string): void => given.warn(target, message);
      const volumeMounts = (container.volumeMounts ?? []).filter(
        ({ mountPath }) => resolvePath('/', mountPath) === resolvePath('/', target),
      );
      const [mount] = hostMountsOf({ ...spec, initContainers: [], containers: [{ ...container, volumeMounts }] });
      if (volumeMounts.length === 0)
        given.error(target, `expected the path of a mount in the container, got ${JSON.stringify(target)}`);
      else if (mount?.isWritten !== true || factsOf(mount.path, storage).kind === 'file')
        warn('ignored: it is not a writable directory of the node');
      else if (isIncluded && factsOf(mount.path, storage).hasLink)
        warn(`ignored: ${mount.path} leads through a symbolic link; mount the path of its target`);
      else if (isIncluded && claimName === undefined) warn('ignored: no claim pins the service to one node');
      else if (isIncluded !== undefined) return [{ path: mount.path, isIncluded, warn }];
      return [];
    });
  });
}
