import { backupExcludeAnnotation } from '../core/v1/backup-annotations.ts';
import {
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  hostMountsOf,
  isPinClaim,
  isWithin,
} from '../core/v1/host-directories.ts';
import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import { valuesAtFields } from '../json-path/path-values.ts';
import type { ApiObject } from '../kind/api-object.ts';

/** Why backups leave a mount out, and what the user can do. */
export const omissionAdvice: Readonly<Record<OmissionReason, string>> = {
  BindMount:
    'By default, a deploy adds the directories below the project directory to backups. To include another one, add "x-berth-backup: {PATH_IN_CONTAINER: true}" to its service. A single file cannot be included: mount its directory, or add ":ro" if the service does not write to it.',
  Unpinned:
    'Bind mounts are backed up only for services that a claim pins to one node: use a named volume, or remove the setting that chooses the nodes, such as "x-berth-pin: false".',
  HostPath: `To include a hostPath directory, list it in the annotation ${hostDirectoriesAnnotation} of a local claim of the same pod. A single file cannot be included.`,
  EarlierServers: 'Servers before 0.4.0 do not back up host directories: run "berth upgrade".',
  NotLocal: 'Backups read only local volumes: back up NFS, CSI and other volumes with the tools of their storage.',
  Excluded: `To include an excluded claim, remove its annotation ${backupExcludeAnnotation}.`,
};

type OmissionReason = 'BindMount' | 'EarlierServers' | 'Excluded' | 'HostPath' | 'NotLocal' | 'Unpinned';

export interface MountCoverage {
  /** A host path, `claim NAME`, or an NFS or CSI volume. */
  readonly source: string;
  /** Undefined if backups include it. */
  readonly reason: OmissionReason | undefined;
}

export interface CoverageFacts {
  /** The claims of the namespace. */
  readonly claims: readonly PersistentVolumeClaim[];
  readonly isLocal: (claim: PersistentVolumeClaim) => boolean;
  readonly isOfStack: boolean;
  /** A server lacks the feature `hostDirectories`. */
  readonly hasEarlierServers: boolean;
}

/** Says for each writable mount whose data outlives the pod whether backups include it. */
export function mountCoverage(spec: PodSpec, facts: CoverageFacts): readonly MountCoverage[] {
  const { containers, initContainers = [], volumes = [] } = spec;
  const claims = facts.claims.filter(({ metadata }) =>
    volumes.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === metadata.name),
  );
  const written = [...initContainers, ...containers]
    .flatMap(({ volumeDevices = [], volumeMounts = [] }) => [
      ...volumeDevices,
      ...volumeMounts.filter(({ readOnly }) => readOnly !== true),
    ])
    .map(({ name }) => name);
  const others = volumes.flatMap(({ csi, name, nfs, persistentVolumeClaim }): readonly MountCoverage[] => {
    if (!written.includes(name) || (csi ?? nfs ?? persistentVolumeClaim)?.readOnly === true) return [];
    if (nfs !== undefined) return [{ source: `NFS export ${nfs.server}:${nfs.path}`, reason: 'NotLocal' }];
    if (csi !== undefined) return [{ source: `CSI volume ${name}`, reason: 'NotLocal' }];
    const claim = claims.find(({ metadata }) => metadata.name === persistentVolumeClaim?.claimName);
    return claim === undefined ? [] : [{ source: `claim ${claim.metadata.name}`, reason: claimReason(claim, facts) }];
  });
  const paths = new Set(hostMountsOf(spec).flatMap(({ isWritten, path }) => (isWritten ? [path] : [])));
  return [...[...paths].map((path) => ({ source: path, reason: pathReason(path, { ...facts, claims }) })), ...others];
}

function claimReason(claim: PersistentVolumeClaim, { isLocal }: CoverageFacts): OmissionReason | undefined {
  if (!isLocal(claim)) return 'NotLocal';
  return isExcluded(claim) ? 'Excluded' : undefined;
}

function isExcluded({ metadata }: ApiObject): boolean {
  return metadata.annotations?.[backupExcludeAnnotation] === 'true';
}

/** Only a claim of the same pod is certain to be on the node that has the path. */
function pathReason(path: string, facts: CoverageFacts): OmissionReason | undefined {
  const { claims, hasEarlierServers, isOfStack } = facts;
  const reasons = claims
    .filter((claim) => hostDirectoriesOf(claim).some((directory) => isWithin(directory, path)))
    .map((claim) => claimReason(claim, facts));
  if (reasons.includes(undefined)) return hasEarlierServers ? 'EarlierServers' : undefined;
  const stackReason = claims.some(isPinClaim) ? 'BindMount' : 'Unpinned';
  return reasons[0] ?? (isOfStack ? stackReason : 'HostPath');
}

/** The host paths that the workloads among a backup's objects write to, and that none of its claims includes. */
export function omittedHostPaths(objects: readonly ApiObject[]): readonly string[] {
  const own = objects.filter((each) => !isExcluded(each)).flatMap(hostDirectoriesOf);
  const paths = objects
    .flatMap((object) =>
      ['spec', 'spec.template.spec', 'spec.jobTemplate.spec.template.spec'].flatMap((field) =>
        valuesAtFields(object, field),
      ),
    )
    .filter((spec): spec is PodSpec => Array.isArray((spec as Partial<PodSpec> | undefined)?.containers))
    .flatMap(hostMountsOf)
    .flatMap(({ isWritten, path }) => (isWritten && !own.some((each) => isWithin(each, path)) ? path : []));
  return [...new Set(paths)];
}
