// A path that differs between the machines that deploy is identified by its path within the project, or within the home
// directory. This file finds the path on the node that earlier deploys have attached for it.

import type { ObjectMeta } from '@berth/api';
import { hostDirectoriesOf, isPinClaim } from '@berth/api/backup';
import { type AttachedPath, projectPathsOf } from '@berth/api/stack';
import { dirName, pathBelow, relativePath, resolvePath } from '../syntax/file-path.ts';
import { deployedVolumes } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { type Conversion, objectName, stackLabel } from './object-parts.ts';
import { templateOf } from './workload-template.ts';

export interface ServiceMount extends BindMount {
  readonly service: string;
}

export interface Attachment extends AttachedPath {
  /** `data`, `../shared` or `~/data`. */
  readonly key: string;
  /** A deployed workload mounts it. */
  readonly isMounted: boolean;
}

/** The path in the form that `ProjectFiles` accepts and that the user knows. */
export function localPath(path: string, { directory }: Conversion): string {
  return pathBelow(directory, path) === undefined ? path : relativePath(directory, path);
}

/** The same from any working directory and in any checkout. */
export function projectPath(path: string, { directory, project }: Conversion): string {
  return relativePath(resolvePath(directory, project.dir), path);
}

/** Undefined for a path that is the same on every machine. `~` and variables such as `$PWD` make it differ. */
export function keyOf({ isRelative, item, path }: BindMount, conversion: Conversion): string | undefined {
  const own = projectPath(path, conversion);
  if (isRelative) return own;
  const isInHome = item.text('source')?.startsWith('~') === true;
  if (!isInHome && item.at('source').variables === undefined) return undefined;
  if (!isInHome && keyBelow('.', own) !== undefined) return own;
  const rest = pathBelow(homeOf(conversion), path);
  return rest === undefined ? undefined : resolvePath('~', rest);
}

/** The absolute path on this machine. */
export function pathOfKey(key: string, conversion: Conversion): string {
  const rest = pathBelow('~', key);
  if (rest !== undefined) return resolvePath(homeOf(conversion), rest);
  return resolvePath(resolvePath(conversion.directory, conversion.project.dir), key);
}

function homeOf({ project }: Conversion): string {
  return resolvePath('/', project.variables.get('HOME') ?? '/root');
}

/** As `pathBelow`, for keys. */
export function keyBelow(outer: string, inner: string): string | undefined {
  const rest = outer === '.' && inner !== '.' ? inner : pathBelow(outer, inner);
  return rest === undefined || /^(?:\.\.|~)(?:\/|$)/.test(rest) ? undefined : rest;
}

/** Those that deployed workloads mount come first, and then the newest records. */
export function attachmentsOf(mounts: readonly ServiceMount[], conversion: Conversion): readonly Attachment[] {
  const { cluster, stack } = conversion;
  const claims = [...(cluster?.claims.values() ?? [])]
    .filter(({ metadata }) => metadata.labels?.[stackLabel] === stack)
    .toSorted((one, other) => createdAt(other.metadata).localeCompare(createdAt(one.metadata)));
  const listed = claims.flatMap(hostDirectoriesOf);
  const workloads = [...(cluster?.workloads.values() ?? [])].map(({ workload }) => workload);
  const recorded = [...workloads, ...claims].flatMap((object) =>
    Object.entries(projectPathsOf(object.metadata) ?? {}).map(([key, { path, ...rest }]) => ({
      ...rest,
      key,
      path: restoredPath(path, listed),
    })),
  );
  const unrecorded = workloads.flatMap((workload) => {
    const { containers = [], volumes = [] } = templateOf(workload).spec ?? {};
    const pin = cluster?.claims.get(
      volumes.find(({ name }) => name === 'node')?.persistentVolumeClaim?.claimName ?? '',
    );
    if (projectPathsOf((pin ?? workload).metadata) !== undefined) return [];
    return containers.flatMap(({ name: container, volumeMounts = [] }) =>
      volumeMounts.flatMap(({ mountPath, name }) => {
        const path = name.startsWith('folder-')
          ? volumes.find((each) => each.name === name)?.hostPath?.path
          : undefined;
        return path === undefined ? [] : [{ path, container, target: resolvePath('/', mountPath) }];
      }),
    );
  });
  const kept = claims.filter((claim) => isPinClaim(claim) && projectPathsOf(claim.metadata) === undefined);
  const inferred = [unrecorded, kept.flatMap(hostDirectoriesOf).map((path) => ({ path }))]
    .flatMap((paths) => inferredKeys(paths, mounts, conversion))
    .map((each) => (listed.includes(each.path) ? { ...each, kind: 'directory' as const } : each));
  const mounted = deployedVolumes(cluster).map(({ hostPath }) => hostPath?.path);
  return [...recorded, ...inferred]
    .map((each) => ({ ...each, isMounted: mounted.includes(each.path) }))
    .toSorted((one, other) => Number(other.isMounted) - Number(one.isMounted));
}

function createdAt({ creationTimestamp }: ObjectMeta): string {
  return creationTimestamp ?? '';
}

/** A restore beside the original gives a directory the suffix `.copy-…`, and changes only the list for backups. */
function restoredPath(path: string, listed: readonly string[]): string {
  if (listed.some((each) => pathBelow(each, path) !== undefined)) return path;
  for (let root = path; root !== '/'; root = dirName(root)) {
    const copy = listed.find((each) => each.startsWith(`${root}.copy-`));
    if (copy !== undefined) return copy + path.slice(root.length);
  }
  return path;
}

interface DeployedPath {
  readonly path: string;
  readonly container?: string;
  readonly target?: string;
}

/** 0.4.0 and 0.3.0 recorded nothing, but a path that they attached ends with its path within the project. */
function inferredKeys(
  given: readonly DeployedPath[],
  mounts: readonly ServiceMount[],
  conversion: Conversion,
): readonly { readonly key: string; readonly path: string }[] {
  const keyed = mounts.flatMap((mount) => {
    const key = keyOf(mount, conversion);
    return key === undefined ? [] : [{ ...mount, key }];
  });
  const isAt = ({ container, target }: DeployedPath, mount: ServiceMount): boolean =>
    objectName(mount.service) === container && mount.target === target;
  const paths = given.filter(
    (each) =>
      keyed.some((mount) => isAt(each, mount)) ||
      !mounts.some((mount) => mount.path === each.path && keyOf(mount, conversion) === undefined),
  );
  const isCheckout = paths.some(({ path }) => keyBelow('.', projectPath(path, conversion)) !== undefined);
  return paths.flatMap((deployed) => {
    const { path } = deployed;
    const same = keyed.filter((mount) => mount.path === path);
    if (same.length > 0) return same.map(({ key }) => ({ key, path }));
    const own = projectPath(path, conversion);
    if (keyBelow('.', own) !== undefined) return [{ key: own, path }];
    const original = path.replaceAll(/\.copy-[^/]+/g, '');
    const fitting = keyed
      .filter((mount) => !isCheckout || !mount.isRelative || original !== path)
      .flatMap((mount) => [mount.key, ...parentsOf(mount.key)].map((key) => ({ key, isAt: isAt(deployed, mount) })))
      .filter(({ isAt, key }) => (tailOf(key) === '' ? isAt : original.endsWith(tailOf(key))))
      .toSorted((one, other) => Number(other.isAt) - Number(one.isAt) || other.key.length - one.key.length);
    return fitting.slice(0, 1).map(({ key }) => ({ key, path }));
  });
}

/** The part of a key that is the same on every machine, with a leading slash. Empty for `.`, `..` and `~`. */
function tailOf(key: string): string {
  return `/${key}`.replace(/^(?:\/(?:\.\.?|~)(?=\/|$))+/, '');
}

function parentsOf(key: string): readonly string[] {
  return tailOf(dirName(key)) === '' ? [] : [dirName(key), ...parentsOf(dirName(key))];
}
