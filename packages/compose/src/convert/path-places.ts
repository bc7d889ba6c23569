import { isWithin, podTemplateHash } from '@berth/api';
import { hostMountsOf, isPinClaim, isSystemPath } from '@berth/api/backup';
import {
  type AttachedPath,
  convertedFromAnnotation,
  copiedFilesAnnotation,
  pendingConversion,
  projectPathsOf,
} from '@berth/api/stack';
import { baseName, dirName, pathBelow, resolvePath } from '../syntax/file-path.ts';
import { deployedVolumes, isBound } from './cluster-facts.ts';
import type { BindMount } from './declared-mounts.ts';
import { deployedCopy, localFiles, nameFor } from './local-files.ts';
import { type Conversion, objectName, present, stackLabel } from './object-parts.ts';
import {
  type Attachment,
  attachmentsOf,
  keyBelow,
  keyOf,
  localPath,
  pathOfKey,
  projectPath,
  type ServiceMount,
} from './project-paths.ts';
import { templateOf } from './workload-template.ts';

export interface NodePlace extends AttachedPath {
  readonly type: 'node';
  /** Absent for an absolute path. */
  readonly key?: string;
  /** It is the very file or directory that this machine has at the mount's path. */
  readonly isLocal: boolean;
}

export interface ClaimPlace {
  readonly type: 'claim';
  /** The local directory that the claim stands for. */
  readonly root: string;
  /** The host directory that still has the data, and that this deploy copies into the claim. */
  readonly from?: string;
}

/** Where the files of a bind mount are. */
export type Place = NodePlace | ClaimPlace | { readonly type: 'copy' };

/** A place that an earlier deploy has chosen for the path or one of its parents. */
interface Candidate {
  readonly place: Place;
  readonly isMounted: boolean;
  /** It is a claim that has replaced a host directory. */
  readonly isConverted?: boolean;
  /** The length of the local path that it was chosen for. */
  readonly depth: number;
}

/**
 * Decides where the files of each bind mount are. A place that exists always stays, so that only a new path depends on
 * the machine that deploys.
 */
export class PathPlaces {
  readonly mounts: readonly ServiceMount[];
  readonly #conversion: Conversion;
  readonly #attachments: readonly Attachment[];
  /** The nodes see the files of this checkout, and the stack uses no other one. */
  readonly #isNodeCheckout: boolean;
  readonly #places = new Map<string, Place>();

  constructor(mounts: readonly ServiceMount[], conversion: Conversion) {
    this.mounts = mounts;
    this.#conversion = conversion;
    this.#attachments = attachmentsOf(mounts, conversion).map((each) => this.#followed(each));
    const keys = mounts.flatMap((mount) => (mount.isRelative ? projectPath(mount.path, conversion) : []));
    const used = keys.flatMap((key) => this.#attachments.find((each) => each.key === key) ?? []);
    this.#isNodeCheckout = conversion.hasLocalNodes && used.every(({ key, path }) => this.#isLocal(key, path));
  }

  placeOf(mount: BindMount): Place {
    const id = JSON.stringify([mount.path, mount.isRelative, mount.readOnly, keyOf(mount, this.#conversion)]);
    const place = this.#places.get(id) ?? this.#choose(mount);
    this.#places.set(id, place);
    return place;
  }

  /** The places on nodes that have a key. */
  get attached(): readonly (NodePlace & { readonly key: string })[] {
    return this.mounts.flatMap((mount) => {
      const place = this.placeOf(mount);
      return place.type === 'node' && place.key !== undefined ? [{ ...place, key: place.key }] : [];
    });
  }

  #choose(mount: BindMount): Place {
    const conversion = this.#conversion;
    if (conversion.files.isSettings?.(mount.path)) return { type: 'copy' };
    const key = keyOf(mount, conversion);
    if (key === undefined) return { type: 'node', path: mount.path, isLocal: conversion.hasLocalNodes };
    const [attached] = this.#attachedAbove(key);
    if (!mount.isRelative) {
      const isCode = mount.readOnly && conversion.hasLocalNodes && localFiles(mount.path, conversion).length > 0;
      return isCode || attached === undefined ? this.#onNode(key, { path: mount.path }) : attached.place;
    }
    const root = this.#writtenRoot(mount.path);
    const isWritten = root !== undefined || this.#writers.includes(mount.path) || this.#hasInactiveWriter(attached);
    return isWritten ? this.#placeOfData(mount, key, root) : this.#placeOfCode(mount.path, key, attached);
  }

  /** `root` is undefined for a file that is in no written directory. */
  #placeOfData(mount: BindMount, key: string, root: string | undefined): Place {
    const isCopy = root === undefined && deployedCopy(mount.path, this.#conversion) !== undefined;
    const [existing] = [...this.#attachedAbove(key), ...(isCopy ? [] : this.#claimsAbove(mount.path, root))].toSorted(
      (one, other) =>
        Number(other.isMounted) - Number(one.isMounted) ||
        Number(other.isConverted === true) - Number(one.isConverted === true) ||
        other.depth - one.depth ||
        // A claim that no service mounts is newer than the record of a path, or it would never have been created.
        (one.isMounted ? 0 : Number(other.place.type === 'claim') - Number(one.place.type === 'claim')),
    );
    const converted = existing?.place.type === 'node' && root !== undefined ? this.#conversionOf(root) : undefined;
    if (existing !== undefined) return converted ?? existing.place;
    if (isCopy) return { type: 'copy' };
    const outer = root ?? mount.path;
    const around = this.#pathAround(projectPath(outer, this.#conversion)) ?? this.#unrecordedPath(mount, outer);
    if (around !== undefined)
      return this.#onNode(key, { path: resolvePath(around, pathBelow(outer, mount.path) ?? '') });
    if (this.#isNodeCheckout) return this.#onNode(key, { path: mount.path });
    return root === undefined ? { type: 'copy' } : { type: 'claim', root };
  }

  /** A directory becomes a claim only if all its users follow, so that its data never has two places. */
  #conversionOf(root: string): ClaimPlace | undefined {
    const conversion = this.#conversion;
    const [attached] = this.#attachedAbove(projectPath(root, conversion));
    if (attached?.place.type !== 'node' || !attached.isMounted || attached.place.kind === 'file') return undefined;
    const from = attached.place.path;
    const hasInnerClaim = this.mounts.some(
      ({ path }) => pathBelow(root, path) !== undefined && this.#claimsAbove(path, root).some((each) => each.isMounted),
    );
    const isFree = !hasInnerClaim && !hasStayingUser(from, this.mounts, conversion);
    return conversion.cluster?.convertiblePaths?.has(from) && isFree ? { type: 'claim', root, from } : undefined;
  }

  #placeOfCode(path: string, key: string, attached: Candidate | undefined): Place {
    const conversion = this.#conversion;
    const { files, hasLocalNodes, hasStoredSettings = false } = conversion;
    if (deployedCopy(path, conversion) !== undefined) return { type: 'copy' };
    const isAttached = attached?.isMounted === true && attached.place.type === 'node' && attached.place.isLocal;
    if (isAttached && hasLocalNodes) return attached.place;
    const around = this.#pathAround(key);
    const known = attached?.place ?? (around === undefined ? undefined : this.#onNode(key, { path: around }));
    const isCode = (name: string): boolean =>
      !this.#writers.some((each) => pathBelow(each, resolvePath(path, name)) !== undefined);
    if (known !== undefined && !localFiles(path, conversion).some(isCode)) return known;
    const kind = files.kindOf(localPath(path, conversion));
    const isMounted =
      kind === 'socket' || kind === 'other' ? hasLocalNodes : this.#isNodeCheckout && !hasStoredSettings;
    if (isMounted) return this.#onNode(key, { path });
    if (kind === 'directory' && attached?.isMounted && attached.place.type === 'node')
      for (const { at } of this.mounts.filter((each) => each.path === path))
        conversion.problems.warnOfDanger(
          at,
          `node-files:${projectPath(path, conversion)}`,
          `a copy from this checkout would take the place of ${attached.place.path} on the node, so the services would lose any file that only the node has, such as a key that Git ignores. Add such files to this checkout, or write that path as the source of the mount`,
        );
    return { type: 'copy' };
  }

  /** The relative paths that any service writes. */
  get #writers(): readonly string[] {
    return this.mounts.flatMap(({ isRelative, path, readOnly }) => (isRelative && !readOnly ? [path] : []));
  }

  /** The outermost relative directory that contains the path and that any service writes. */
  #writtenRoot(path: string): string | undefined {
    const conversion = this.#conversion;
    const kindOf = (each: string): string =>
      conversion.files.kindOf(localPath(each, conversion)) ?? deployedCopy(each, conversion)?.kind ?? 'directory';
    return this.#writers
      .filter((each) => pathBelow(each, path) !== undefined && kindOf(each) === 'directory')
      .toSorted((one, other) => one.length - other.length)[0];
  }

  /** A deployed service of another profile keeps running, so the path still holds its data. */
  #hasInactiveWriter(attached: Candidate | undefined): boolean {
    const { cluster, project } = this.#conversion;
    if (attached?.place.type !== 'node') return false;
    const { path } = attached.place;
    return [...project.inactive.keys()].some((service) => {
      const deployed = cluster?.workloads.get(objectName(service));
      const { containers = [], volumes = [] } = (deployed && templateOf(deployed.workload).spec) ?? {};
      const own = volumes.filter(({ hostPath }) => hostPath && pathBelow(hostPath.path, path) !== undefined);
      const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
      return mounts.some(({ name, readOnly }) => readOnly !== true && own.some((volume) => volume.name === name));
    });
  }

  /** The best first. */
  #attachedAbove(key: string): readonly Candidate[] {
    return this.#attachments
      .flatMap((each) => {
        const rest = keyBelow(each.key, key);
        if (rest === undefined) return [];
        const path = resolvePath(each.path, rest);
        const place = this.#onNode(key, rest === '' ? each : present({ path, hasLink: each.hasLink }));
        return [{ place, isMounted: each.isMounted, depth: pathOfKey(each.key, this.#conversion).length }];
      })
      .toSorted((one, other) => Number(other.isMounted) - Number(one.isMounted) || other.depth - one.depth);
  }

  #claimsAbove(path: string, root: string | undefined): readonly Candidate[] {
    const conversion = this.#conversion;
    const { cluster } = conversion;
    const mounted = deployedVolumes(cluster).map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName);
    const found: Candidate[] = [];
    for (let each = root === undefined ? dirName(path) : path; each !== '/'; each = dirName(each)) {
      const name = nameFor('dir', each, conversion);
      const claim = cluster?.claims.get(name);
      const convertedFrom = claim?.metadata.annotations?.[convertedFromAnnotation];
      if (claim === undefined || convertedFrom === pendingConversion) continue;
      const isMounted = mounted.includes(name);
      // 0.4.0 left the claim of an inner directory behind when the file got a mount of its parent.
      const isLeftBehind = !isMounted && claim.metadata.annotations?.[copiedFilesAnnotation] === undefined;
      if (isMounted || each === root || isBound(claim))
        found.push({
          place: { type: 'claim', root: each },
          isMounted,
          isConverted: convertedFrom !== undefined,
          depth: isLeftBehind && each !== root ? 0 : each.length,
        });
    }
    return found;
  }

  /** The directory of the node that contains an attached path of this directory. */
  #pathAround(key: string): string | undefined {
    return this.#attachments.flatMap((each) => {
      const rest = keyBelow(key, each.key);
      const holdsData = this.#writers.includes(pathOfKey(each.key, this.#conversion)) || each.isMounted;
      const isData = holdsData && !this.#isOnlyRead(each.key);
      return rest && isData && each.path.endsWith(`/${rest}`) ? [each.path.slice(0, -rest.length - 1) || '/'] : [];
    })[0];
  }

  #isOnlyRead(key: string): boolean {
    const own = this.mounts.filter((mount) => keyOf(mount, this.#conversion) === key);
    return own.length > 0 && own.every(({ readOnly }) => readOnly);
  }

  /**
   * After `rm`, the claims of 0.4.0 show that services had data on their node, but name only the directories that
   * backups include. The other paths are beside these. Without any, only the node can tell where the data is.
   */
  #unrecordedPath(mount: BindMount, path: string): string | undefined {
    const conversion = this.#conversion;
    const { cluster, namespace, problems, stack } = conversion;
    if (this.#isNodeCheckout || cluster?.workloads.size !== 0) return undefined;
    const users = this.mounts.filter((each) => each.path === path).map(({ service }) => service);
    const service = users.find((each) => {
      const claim = cluster.claims.get(pinName(objectName(each), conversion));
      const isKept = claim?.metadata.labels?.[stackLabel] === stack && isPinClaim(claim) && isBound(claim);
      return isKept && projectPathsOf(claim.metadata) === undefined;
    });
    if (service === undefined) return undefined;
    const project = this.#pathAround('.');
    if (project !== undefined) return resolvePath(project, projectPath(path, conversion));
    const isExplained = this.mounts.some(
      (each) => each.service === service && !each.isRelative && !each.readOnly && !isSystemPath(each.path),
    );
    if (!isExplained)
      problems.error(
        mount.at,
        `${service} had data on its node before the stack was removed, but the path of ${baseName(path)} there was not recorded. Deploy once from the project directory on that node, or write the absolute path. To start without that data, run "berth delete pvc/${pinName(objectName(service), conversion)} -n ${namespace}"`,
      );
    return undefined;
  }

  /** What this machine finds at the path takes the place of the record, if it is the node. */
  #onNode(key: string, { hasLink, kind, path }: AttachedPath): NodePlace {
    const conversion = this.#conversion;
    const { files, hasLocalNodes } = conversion;
    const isLocal = this.#isLocal(key, path);
    if (!isLocal || !hasLocalNodes) return present({ type: 'node' as const, key, path, kind, hasLink, isLocal });
    const found = files.kindOf(localPath(pathOfKey(key, conversion), conversion)) ?? 'directory';
    const facts = {
      kind: found === 'directory' ? found : 'file',
      ...(files.hasLink?.(path) && { hasLink: true }),
    } as const;
    return { type: 'node', key, path, isLocal, ...facts };
  }

  #isLocal(key: string, path: string): boolean {
    const { files, hasLocalNodes } = this.#conversion;
    const own = pathOfKey(key, this.#conversion);
    if (own === path) return true;
    const real = hasLocalNodes ? files.realPath?.(path) : undefined;
    return real !== undefined && real === files.realPath?.(own);
  }

  /** If the path is gone from the node, and this checkout on the node has files there, the user has moved it. */
  #followed(attachment: Attachment): Attachment {
    const conversion = this.#conversion;
    const { files, hasLocalNodes, problems } = conversion;
    const path = pathOfKey(attachment.key, conversion);
    const isGone = hasLocalNodes && files.realPath !== undefined && files.realPath(attachment.path) === undefined;
    if (!isGone || path === attachment.path || localFiles(path, conversion).length === 0) return attachment;
    const mount = this.mounts.find((each) => each.path === path);
    if (mount !== undefined && attachment.isMounted)
      problems.warn(mount.at, `${attachment.path} no longer exists, so the services now mount ${path}`);
    return { ...attachment, path };
  }
}

/** Whether a mount with an absolute path, or a deployed service of another profile, would keep using the directory. */
function hasStayingUser(directory: string, mounts: readonly ServiceMount[], conversion: Conversion): boolean {
  const { cluster, project } = conversion;
  const absolute = mounts.flatMap(({ isRelative, path, readOnly }) =>
    isRelative ? [] : { path, isWritten: !readOnly },
  );
  const inactive = [...project.inactive.keys()].flatMap((service) => {
    const deployed = cluster?.workloads.get(objectName(service));
    return hostMountsOf((deployed && templateOf(deployed.workload).spec) ?? { containers: [] });
  });
  return [...absolute, ...inactive].some(
    ({ isWritten, path }) => isWithin(directory, path) || (isWritten && isWithin(path, directory)),
  );
}

/** The claim that keeps a workload on its node. `isPinClaim` recognizes it by this name and by its size. */
export function pinName(workload: string, { stack }: Conversion): string {
  return `${objectName(workload.slice(0, 40))}-node-${podTemplateHash([stack, workload])}`;
}
