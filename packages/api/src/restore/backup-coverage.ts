// A writable mount is saved, is excluded by its owner, holds no data, or is an omission. This file has that one rule.

import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import type { Volume } from '../core/v1/volume.ts';
import { valuesAtFields } from '../json-path/path-values.ts';
import type { ApiObject } from '../kind/api-object.ts';
import { isOneOff } from '../stack/one-off-pods.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { backupExcludeAnnotation } from '../volume/backup-annotations.ts';
import { excludedMountsAnnotation, isDeclaredDisposable, isExcludedClaim } from '../volume/disposable-data.ts';
import {
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  isHostDirectory,
  isPinClaim,
  isSystemPath,
  isWithin,
  normalHostPath,
} from '../volume/host-directories.ts';

/** Why backups leave a mount out, and what includes it. */
const omissionAdvice: Readonly<Record<OmissionReason, string>> = {
  BindMount:
    'its last deploy did not add it. To include it, deploy the stack again, with release 0.7.0 or later on all machines',
  Unpinned:
    'no claim pins its service to one node. To include it, use a named volume, or remove the setting that chooses the nodes, such as "x-berth-pin: false"',
  HostPath: `no claim lists it. To include it, list it in the annotation ${hostDirectoriesAnnotation} of a local claim of the same pod`,
  SystemPath:
    'backups cannot include the root directory or a path below /run. To include the data, mount it from another path',
  NotLocal: 'backups read only local volumes. Back it up with the tools of its storage',
  Excluded: 'its owner has excluded it',
};

type OmissionReason = 'BindMount' | 'Excluded' | 'HostPath' | 'NotLocal' | 'SystemPath' | 'Unpinned';

export interface MountCoverage {
  /** A host path, `claim NAME`, or an NFS or CSI volume. */
  readonly source: string;
  /** Undefined if backups include it. Every reason but `Excluded` is an omission. */
  readonly reason: OmissionReason | undefined;
  /** The first container that writes to it, and the path there. */
  readonly container: string;
  readonly mountPath: string;
}

export interface CoverageFacts {
  /** The claims of the namespace. */
  readonly claims: readonly PersistentVolumeClaim[];
  readonly isLocal: (claim: PersistentVolumeClaim) => boolean;
  readonly isOfStack: boolean;
  /** The workload or the pod that has the spec. */
  readonly owner?: ApiObject;
}

/** Says for each writable mount whose data outlives the pod whether backups include it. */
export function mountCoverage(spec: PodSpec, facts: CoverageFacts): readonly MountCoverage[] {
  const { containers, initContainers = [], volumes = [] } = spec;
  const claims = facts.claims.filter(({ metadata }) =>
    volumes.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === metadata.name),
  );
  const all = [...containers, ...initContainers].flatMap(({ name: container, volumeDevices = [], volumeMounts = [] }) =>
    [
      ...volumeDevices.map(({ devicePath, name }) => ({ name, mountPath: devicePath, subPath: '' })),
      ...volumeMounts.filter(({ readOnly }) => readOnly !== true),
    ].flatMap(({ mountPath, name, subPath }) => {
      const source = mountSource(volumes.find((each) => each.name === name) ?? { name }, subPath);
      const claim = claims.find(({ metadata }) => source === `claim ${metadata.name}`);
      if (source === undefined || (source.startsWith('claim ') && claim === undefined)) return [];
      return { source, reason: reasonOf(source, claim, { ...facts, claims }), container, mountPath };
    }),
  );
  const distinct = all.filter(({ source }, index) => all.findIndex((each) => each.source === source) === index);
  return distinct.toSorted((a, b) => Number(b.source.startsWith('/')) - Number(a.source.startsWith('/')));
}

/**
 * How coverage and exclusions name the data of a volume. Undefined if it is read-only, ends with its pod, or is known to
 * hold no data. The node finds the other sockets, devices and pseudo file systems.
 */
export function mountSource(
  { csi, hostPath, name, nfs, persistentVolumeClaim }: Volume,
  subPath = '',
): string | undefined {
  if ((csi ?? nfs ?? persistentVolumeClaim)?.readOnly === true) return undefined;
  if (nfs !== undefined) return `NFS export ${nfs.server}:${nfs.path}`;
  if (csi !== undefined) return `CSI volume ${name}`;
  if (persistentVolumeClaim !== undefined) return `claim ${persistentVolumeClaim.claimName}`;
  if (hostPath === undefined || /Socket|Device/.test(hostPath.type ?? '')) return undefined;
  const path = normalHostPath(`${hostPath.path}/${subPath}`);
  // Desktops mount disks below /run/media.
  return isSystemPath(path) && path !== '/' && !isWithin('/run/media', path) ? undefined : path;
}

/** Only a claim of the same pod is certain to be on the node that has a path. */
function reasonOf(
  source: string,
  claim: PersistentVolumeClaim | undefined,
  { claims, isLocal, isOfStack, owner }: CoverageFacts,
): OmissionReason | undefined {
  // A workload cannot exclude a local claim, which others may use too.
  if (claim !== undefined && isLocal(claim)) return isExcludedClaim(claim) ? 'Excluded' : undefined;
  if (isDeclaredDisposable(source, owner ? [owner, ...claims] : claims)) return 'Excluded';
  if (!source.startsWith('/')) return 'NotLocal';
  if (!isHostDirectory(source)) return 'SystemPath';
  const holders = claims.filter((each) => isLocal(each) && !isExcludedClaim(each));
  if (holders.flatMap(hostDirectoriesOf).some((directory) => isWithin(directory, source))) return undefined;
  if (!isOfStack) return 'HostPath';
  return claims.some(isPinClaim) ? 'BindMount' : 'Unpinned';
}

export interface WorkloadMount extends MountCoverage {
  readonly namespace: string;
  /** `deployment/web` */
  readonly workload: string;
  readonly stack: string | undefined;
}

const specFields: Readonly<Record<string, string>> = {
  Deployment: 'spec.template.spec',
  StatefulSet: 'spec.template.spec',
  DaemonSet: 'spec.template.spec',
  CronJob: 'spec.jobTemplate.spec.template.spec',
  Job: 'spec.template.spec',
  Pod: 'spec',
};

/** The coverage of all workloads among these objects, which include their claims and have their `kind`. */
export function workloadMounts(
  objects: readonly ApiObject[],
  facts: Pick<CoverageFacts, 'isLocal'>,
): readonly WorkloadMount[] {
  const byKind = Map.groupBy(objects, ({ kind }) => kind);
  const claims = Map.groupBy(byKind.get('PersistentVolumeClaim') ?? [], ({ metadata }) => metadata.namespace);
  const named = new Set<string>();
  return Object.entries(specFields).flatMap(([kind, field]) =>
    (byKind.get(kind) ?? []).flatMap((owner) => {
      const { labels, name, namespace = '', ownerReferences = [] } = owner.metadata;
      const [spec] = valuesAtFields(owner, field) as readonly Partial<PodSpec>[];
      if (!Array.isArray(spec?.containers) || isOneOff(owner)) return [];
      const stack = labels?.[stackLabel];
      const own = {
        ...facts,
        owner,
        claims: claims.get(owner.metadata.namespace) ?? [],
        isOfStack: stack !== undefined,
      };
      const hasTemplate = ownerReferences.some((each) => each.controller && /^(?:apps|batch)\//.test(each.apiVersion));
      return mountCoverage(spec as PodSpec, own).flatMap((mount) => {
        const key = `${namespace} ${mount.source}`;
        // A pod adds only what the template of its workload does not show, which is the claims of a StatefulSet.
        if (hasTemplate && (named.has(key) || !mount.source.startsWith('claim '))) return [];
        named.add(key);
        return { ...mount, namespace, stack, workload: `${kind.toLowerCase()}/${name}` };
      });
    }),
  );
}

export function isOmission({ reason }: MountCoverage): boolean {
  return reason !== undefined && reason !== 'Excluded';
}

/** Names the mount, says why it is not saved, and gives the line that excludes it. `why` comes from its node. */
export function omissionText(mount: WorkloadMount, why: string = omissionAdvice[mount.reason ?? 'Excluded']): string {
  const { container, mountPath, namespace, source, stack, workload } = mount;
  const annotation = source.startsWith('claim ')
    ? `give the claim the annotation ${backupExcludeAnnotation}: "true"`
    : `give ${workload} the annotation ${excludedMountsAnnotation}: '${JSON.stringify([source])}'`;
  const key = /^[\w./-]+$/.test(mountPath) ? mountPath : JSON.stringify(mountPath);
  const exclusion = stack
    ? `add "x-berth-backup: {${key}: false}" to the service ${container}, and deploy`
    : annotation;
  const user = stack ? `service ${container} of the stack ${stack}` : `${workload} in ${namespace}`;
  return `${source} (${user}) is not backed up: ${why}. To leave it out, ${exclusion}`;
}

/** The host paths that the workloads among a backup's objects write to, and that none of its claims includes. */
export function omittedHostPaths(objects: readonly ApiObject[]): readonly string[] {
  const mounts = workloadMounts(objects, { isLocal: () => true });
  return [...new Set(mounts.flatMap(({ reason, source }) => (reason && source.startsWith('/') ? source : [])))];
}
