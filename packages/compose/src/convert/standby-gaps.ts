import { standbyRequestOf } from '@berth/api';
import { protectionName, protectionOf } from '@berth/api/stack';
import { type ComposeService, objectName } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';
import { type Mount, mountsIn } from './workload-mounts.ts';
import type { Workload } from './workloads.ts';

/**
 * A stack with a standby copy is meant to survive the loss of a node, but one service without its data can keep it
 * down. This warns of the data that has no entry under `volumes`, and is therefore easy to miss.
 */
export function warnOfStandbyGaps(
  services: readonly ComposeService[],
  workloads: readonly Workload[],
  storage: StackStorage,
): void {
  const { cluster, namespace, problems, stack } = storage.conversion;
  const command = (word: string): string =>
    `"berth stack ${word} ${stack}${namespace === stack ? '' : ` -n ${namespace}`}"`;
  const isProtected = protectionOf(cluster?.configMaps?.get(protectionName(stack))) !== undefined;
  const hasStandby = (name: string): boolean =>
    isProtected ||
    [storage.claims.get(name), cluster?.claims.get(name)].some((claim) => claim && standbyRequestOf(claim));
  if (!isProtected && !storage.claims.keys().some(hasStandby)) return;
  const remedyFor = ({ isWrittenPath, source, subPath }: Mount, isRelative: boolean): string | undefined => {
    const claim = source.persistentVolumeClaim?.claimName;
    if (isWrittenPath && !isRelative)
      return 'Use a named volume, and fill it with `berth volume import --from` on the node';
    if (isWrittenPath && isProtected)
      return `To copy a directory into a volume, run ${command('deploy')} for all services on its node, without a rehearsal and as a user who can read the data`;
    if (!isWrittenPath && (claim === undefined || subPath !== undefined || hasStandby(claim))) return undefined;
    return `Run ${command('protect')}`;
  };
  const mounts = Map.groupBy(workloads.flatMap(mountsIn), ({ container }) => container);
  for (const { name } of services)
    for (const declared of storage.mountsOf(name)) {
      const { at, target, type } = declared;
      const mount = mounts.get(objectName(name))?.find(({ path }) => path === target);
      const remedy =
        mount && type !== 'volume' ? remedyFor(mount, declared.type === 'bind' && declared.isRelative) : undefined;
      if (remedy === undefined) continue;
      const readOnly = type === 'bind' ? '. If no service writes to it, add `:ro` instead' : '';
      problems.warn(
        at,
        `${name} cannot fail over, because its data at ${target} has no standby copy. ${remedy}${readOnly}`,
      );
    }
}
