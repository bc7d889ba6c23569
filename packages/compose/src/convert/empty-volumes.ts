import { originText } from '../document/problems.ts';
import { pathBelow } from '../syntax/file-path.ts';
import { isBound } from './cluster-facts.ts';
import { type ComposeService, type Conversion, objectName, stackLabel } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';
import { dockerNameOf } from './volume-claims.ts';
import { type Mount, mountsIn } from './workload-mounts.ts';
import type { Workload } from './workloads.ts';

/**
 * Warns of each service that gets an empty volume at a path where it had data, and returns the warnings. A new service
 * may be a removed one with another name, so it is compared with the data that no service mounts any longer.
 */
export function warnOfEmptyVolumes(
  services: readonly ComposeService[],
  converted: readonly { readonly workload: Workload }[],
  storage: StackStorage,
): readonly string[] {
  const { conversion } = storage;
  const { cluster, problems, project } = conversion;
  const before = [...(cluster?.workloads.values() ?? [])].flatMap(({ workload }) => mountsIn(workload));
  if (problems.errors.length > 0) return [];
  const after = converted.flatMap(({ workload }) => mountsIn(workload));
  if (cluster?.workloads.size === 0) return warnOfKeptVolumes(services, after, storage);
  const remaining = new Set([...project.services.keys(), ...project.inactive.keys()].map(objectName));
  const abandoned = before.filter(
    (old) => !remaining.has(old.container) && !after.some((each) => placeOf(each) === placeOf(old)),
  );
  return services.flatMap(({ fields, name }) => {
    const isOwn = ({ container }: Mount): boolean => container === objectName(name);
    const predecessors = before.some(isOwn) ? before.filter(isOwn) : abandoned;
    return predecessors.flatMap((old) => {
      const [next] = after
        .filter((each) => isOwn(each) && pathBelow(each.path, old.path) !== undefined)
        .toSorted((one, other) => other.path.length - one.path.length);
      if (next === undefined || placeOf(next) === placeOf(old) || !isEmpty(next, conversion)) return [];
      const remedy = remedyFor(old, conversion);
      if (remedy === undefined) return [];
      const at = storage.mountsOf(name).find(({ target }) => target === next.path)?.at ?? fields.value.at;
      const data = isOwn(old) ? 'Its data' : `The data of the removed service ${old.container}`;
      const message = `${name} gets an empty volume at ${old.path}. ${data} stays in ${remedy}`;
      problems.warnOfDanger(at, message);
      return [`${originText(at)}: ${message}`];
    });
  });
}

/** After `rm`, only the claims are left, and nothing records where they were mounted. */
function warnOfKeptVolumes(
  services: readonly ComposeService[],
  after: readonly Mount[],
  storage: StackStorage,
): readonly string[] {
  const { conversion } = storage;
  const kept = [...(conversion.cluster?.claims ?? [])].flatMap(([name, claim]) => {
    const isUnused = isBound(claim) && !after.some((each) => placeOf(each) === name);
    return isUnused && claim.metadata.labels?.[stackLabel] === conversion.stack ? (dockerNameOf(claim) ?? []) : [];
  });
  if (kept.length === 0) return [];
  const choices = kept.map((name) => `\`name: ${name}\``).join(' or ');
  return services.flatMap(({ name }) =>
    storage.mountsOf(name).flatMap(({ at, target, type }) => {
      const own = after.find(({ container, path }) => container === objectName(name) && path === target);
      if (type !== 'volume' || own === undefined || !isEmpty(own, conversion)) return [];
      const message = `${name} gets an empty volume at ${target}, and the stack has data that no service mounts. To keep using it, mount a volume with ${choices}`;
      conversion.problems.warnOfDanger(at, message);
      return [`${originText(at)}: ${message}`];
    }),
  );
}

/** The claim or the path of the node. The two cannot be confused, because only a path has slashes. */
function placeOf({ source }: Mount): string | undefined {
  return source.persistentVolumeClaim?.claimName ?? source.hostPath?.path;
}

/** A path of a node on another machine cannot be checked, and counts as filled. */
function isEmpty({ isSeeded, source }: Mount, { cluster, files, hasLocalNodes }: Conversion): boolean {
  const { emptyDir, hostPath, persistentVolumeClaim } = source;
  if (hostPath !== undefined) return hasLocalNodes && files.kindOf(hostPath.path) === undefined;
  const claim = persistentVolumeClaim?.claimName;
  return !isSeeded && (claim === undefined ? emptyDir !== undefined : !isBound(cluster?.claims.get(claim)));
}

/** Where the data of a mount is, and how to mount it again. Undefined if it has none. */
function remedyFor(old: Mount, { cluster, files, hasLocalNodes }: Conversion): string | undefined {
  const { hostPath, nfs, persistentVolumeClaim } = old.source;
  const again = 'To keep using it, mount';
  if (nfs !== undefined) return `${nfs.server}:${nfs.path}. ${again} that NFS volume again`;
  if (hostPath !== undefined) {
    const hasData = old.isWrittenPath && (!hasLocalNodes || files.kindOf(hostPath.path) === 'directory');
    return hasData ? `${hostPath.path} on its node. ${again} \`${hostPath.path}:${old.path}\`` : undefined;
  }
  const claim = cluster?.claims.get(persistentVolumeClaim?.claimName ?? '');
  if (!isBound(claim)) return undefined;
  const name = claim?.metadata.name;
  const part = old.subPath === undefined ? '' : ` and \`subpath: ${old.subPath}\``;
  return `the claim ${name}. ${again} a volume with \`name: ${dockerNameOf(claim) ?? name}\`${part} at ${old.path}`;
}
