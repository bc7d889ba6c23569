// Which mounts of two containers lead to the same files.
import type { Container } from '../core/v1/container.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import { isWithin, normalHostPath } from '../volume/host-directories.ts';

/** A writable mount whose data other pods can mount too. */
export interface SharedMount {
  readonly mountPath: string;
  /** Names the data on one node, or on an NFS server. A directory's place begins with that of its parent. */
  readonly place: string;
  /** Pods on other nodes can mount it too. */
  readonly isRemote: boolean;
}

export function sharedMounts(
  { volumeMounts = [] }: Pick<Container, 'volumeMounts'>,
  { volumes = [] }: Pick<PodSpec, 'volumes'>,
  namespace = '',
): readonly SharedMount[] {
  return volumeMounts.flatMap(({ mountPath, name, readOnly, subPath = '', subPathExpr }) => {
    const { hostPath, nfs, persistentVolumeClaim: claim } = volumes.find((each) => each.name === name) ?? {};
    const source =
      (claim && `claim/${namespace}/${claim.claimName}`) ??
      (hostPath && `host/${hostPath.path}`) ??
      (nfs && `nfs/${nfs.server}/${nfs.path}`);
    // An expression gives each pod its own directory.
    if (source === undefined || readOnly || (claim ?? nfs)?.readOnly || subPathExpr) return [];
    const place = normalHostPath(`${source}/${subPath}`);
    return { mountPath: normalHostPath(mountPath), place, isRemote: nfs !== undefined };
  });
}

/** Whether one of two normalized paths or places contains the other. */
export function overlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one);
}

/** The innermost of the mounts that contains a directory of the container. */
export function mountOf(mounts: readonly SharedMount[], directory: string): SharedMount | undefined {
  return mounts
    .filter(({ mountPath }) => isWithin(mountPath, directory))
    .toSorted((one, other) => other.mountPath.length - one.mountPath.length)[0];
}
