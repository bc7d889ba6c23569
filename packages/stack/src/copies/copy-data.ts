// Which data a copy gets. Snapshots capture it at one instant, and the claims of the copy take their parts over.

import { isWithin, type PersistentVolumeClaim, type PodSpec, volumePlacementAnnotation } from '@berth/api';
import { hostDirectoriesOf, hostMountsOf, outermostPaths, withoutVolumeState } from '@berth/api/backup';
import { copiedPartName, projectPathsOf, type StackCopy, setAsideKind, snapshotPartAnnotation } from '@berth/api/stack';
import {
  type PartMoment,
  type SnapshotGroup,
  snapshotGroup,
  snapshotGroupAnnotation,
  snapshotMomentsAnnotation,
  type VolumeSnapshot,
} from '@berth/api/volume-copy';
import { templateOf } from '@berth/compose';
import { claimsIn } from '../releases/pod-claims.ts';
import { groupsOf } from '../releases/stack-snapshots.ts';
import type { CopyInputs, PastPart } from './copy-releases.ts';

type Claim = PersistentVolumeClaim;

export interface CopyData {
  /** The claims of the source that have data. */
  readonly sources: readonly Claim[];
  /** They belong into the namespace of the source. */
  readonly snapshots: readonly VolumeSnapshot[];
  /** Those of the copy. */
  readonly claims: readonly Claim[];
  /** By host directory, the claim that has its copy. */
  readonly directories: ReadonlyMap<string, string>;
  /** The host directories that backups will include only after this release. */
  readonly newDirectories: readonly string[];
  /** Those of them that no service uses yet. They may not exist, so their claims in the copy start empty. */
  readonly emptyDirectories: readonly string[];
}

/** A host directory has no size. The limits of copies apply instead. */
const directorySize = '1Ti';
const nameOf = ({ metadata }: Claim): string => metadata.name ?? '';

export function copyData(inputs: CopyInputs, copy: StackCopy): CopyData {
  const { claims, past = new Map<string, PastPart>(), planned, plannedClaims, serving } = inputs;
  const specs = [...(serving?.workloads ?? []), ...planned.workloads].flatMap(
    ({ workload }): PodSpec | [] => templateOf(workload).spec ?? [],
  );
  const used = [...new Set(specs.flatMap(claimsIn))].flatMap(
    (name) => [...claims, ...plannedClaims].find((each) => nameOf(each) === name) ?? [],
  );
  const { empty = [], sources = [] } = Object.groupBy(used, ({ spec }) => (spec?.volumeName ? 'sources' : 'empty'));
  const mounted = specs.flatMap(hostMountsOf).map(({ path }) => path);
  const known = sources.flatMap(hostDirectoriesOf);
  const newDirectories = plannedClaims.flatMap(hostDirectoriesOf).filter((path) => !known.includes(path));
  const served = (serving?.workloads ?? []).flatMap(({ workload }) =>
    hostMountsOf(templateOf(workload).spec ?? { containers: [] }),
  );
  const isUnused = (directory: string): boolean =>
    ![...known, ...served.map(({ path }) => path)].some(
      (path) => isWithin(directory, path) || isWithin(path, directory),
    );
  // A new file has no data yet, and an empty directory could not take its place.
  const files = plannedClaims
    .flatMap(({ metadata }) => Object.values(projectPathsOf(metadata) ?? {}))
    .flatMap(({ kind, path }) => (kind === 'file' ? path : []));
  const emptyDirectories = outermostPaths(newDirectories.filter((path) => isUnused(path) && !files.includes(path)));
  const pathsOf = (claim: Claim): readonly string[] =>
    [claim, ...plannedClaims.filter((each) => nameOf(each) === nameOf(claim))]
      .flatMap(hostDirectoriesOf)
      .filter((directory) => !isUnused(directory) && mounted.some((path) => isWithin(directory, path)));
  const directories = new Map<string, string>();
  const addDirectory = (path: string): string => {
    directories.set(path, copiedPartName(path));
    return copiedPartName(path);
  };
  const { name: owner, namespace = '' } = copy.metadata;
  const inSnapshot = (name: string) => ({ apiGroup: snapshotGroup, kind: 'VolumeSnapshot', name, namespace });
  const filled: Claim[] = [];
  const snapshots = groupsOf(sources, specs).flatMap((group, index) => {
    // A preview can take data again while the snapshots of its first data are still being deleted.
    const name = [owner, ...(copy.spec.preview ? [copy.spec.planSha256?.slice(0, 6)] : []), index + 1].join('-');
    const paths = outermostPaths(group.flatMap(pathsOf));
    const captured = new Map<string, readonly string[]>();
    const moments = new Map<string, PartMoment>();
    const fill = (claim: Claim, part: string): Filling => {
      const earlier = past.get(part);
      if (earlier?.kind === 'snapshot') return { part, source: inSnapshot(earlier.name) };
      if (earlier?.kind === 'setAside')
        return { part, source: { apiGroup: 'berth.dev', kind: setAsideKind, name: part, namespace } };
      if (earlier?.kind === 'archive') moments.set(part, earlier.choice.moment);
      const read = earlier?.kind === 'path' ? earlier.name : part;
      captured.set(nameOf(claim), [...(captured.get(nameOf(claim)) ?? []), ...(part === nameOf(claim) ? [] : [read])]);
      return { part: read, source: inSnapshot(name) };
    };
    for (const claim of group) filled.push(claimLike(claim, fill(claim, nameOf(claim))));
    for (const path of paths) {
      const holder = group.find((each) => pathsOf(each).includes(path)) as Claim;
      filled.push(claimLike(holder, { ...fill(holder, path), name: addDirectory(path) }));
    }
    return captured.size === 0 ? [] : snapshotOf(name, Object.fromEntries(captured), moments, copy);
  });
  const blank = emptyDirectories.map((path) => {
    const holder = plannedClaims.find((each) => hostDirectoriesOf(each).includes(path)) as Claim;
    return claimLike(holder, { name: addDirectory(path) });
  });
  const all = [...filled, ...empty.map((each) => claimLike(each)), ...blank];
  return { sources, snapshots, claims: all, directories, newDirectories, emptyDirectories };
}

function snapshotOf(
  name: string,
  parts: SnapshotGroup,
  moments: ReadonlyMap<string, PartMoment>,
  { metadata: owner }: StackCopy,
): VolumeSnapshot {
  const ownerReferences = [
    { apiVersion: 'berth.dev/v1', kind: 'StackCopy', name: owner.name ?? '', uid: owner.uid ?? '' },
  ];
  const annotations = {
    [snapshotGroupAnnotation]: JSON.stringify(parts),
    ...(moments.size > 0 && { [snapshotMomentsAnnotation]: JSON.stringify(Object.fromEntries(moments)) }),
  };
  return {
    apiVersion: `${snapshotGroup}/v1`,
    kind: 'VolumeSnapshot',
    metadata: { name, annotations, ownerReferences },
    spec: { source: { persistentVolumeClaimName: Object.keys(parts)[0] ?? '' } },
  };
}

interface Filling {
  readonly source?: NonNullable<NonNullable<Claim['spec']>['dataSourceRef']>;
  readonly part?: string;
  /** Of the claim for a host directory. */
  readonly name?: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** It has none of the annotations that ask for backups or standby copies. */
export function claimLike({ metadata, spec }: Claim, filling?: Filling): Claim {
  const { accessModes = ['ReadWriteOnce'], resources = {}, storageClassName } = spec ?? {};
  // The data decides about the node.
  const placement = withoutVolumeState(metadata.annotations)[volumePlacementAnnotation];
  const annotations = {
    ...(placement !== undefined && { [volumePlacementAnnotation]: placement }),
    ...(filling?.part !== undefined && { [snapshotPartAnnotation]: filling.part }),
    ...filling?.annotations,
  };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: filling?.name ?? metadata.name ?? '', labels: metadata.labels ?? {}, annotations },
    spec: {
      accessModes,
      resources: filling?.name === undefined ? resources : { requests: { storage: directorySize } },
      ...(storageClassName !== undefined && { storageClassName }),
      ...(filling?.source && { dataSourceRef: filling.source }),
    },
  };
}
