import { standbyRequestOf } from '@berth/api';
import { type ComposeService, objectName } from './object-parts.ts';
import type { StackStorage } from './stack-storage.ts';
import { type Mount, mountsIn } from './workload-mounts.ts';
import type { Workload } from './workloads.ts';

/**
 * A stack with a standby copy is meant to survive the loss of a node, but one service without its data can keep it
 * down. This warns of the data that has no entry under `volumes`, because its owner could not give it the labels.
 */
export function warnOfStandbyGaps(
  services: readonly ComposeService[],
  workloads: readonly Workload[],
  storage: StackStorage,
): void {
  const { cluster, problems } = storage.conversion;
  const hasStandby = (name: string): boolean =>
    [storage.claims.get(name), cluster?.claims.get(name)].some((claim) => claim && standbyRequestOf(claim));
  if (!storage.claims.keys().some(hasStandby)) return;
  const remedyFor = ({ isWrittenPath, source, subPath }: Mount): string | undefined => {
    const claim = source.persistentVolumeClaim?.claimName;
    if (isWrittenPath)
      return 'Use a named volume with the standby labels, and fill it with `berth volume import --from` on the node';
    if (claim === undefined || subPath !== undefined || hasStandby(claim)) return undefined;
    return `Mount a volume with the standby labels and \`name: ${claim}\` there, which keeps the data`;
  };
  const mounts = Map.groupBy(workloads.flatMap(mountsIn), ({ container }) => container);
  for (const { name } of services)
    for (const { at, target, type } of storage.mountsOf(name)) {
      const mount = mounts.get(objectName(name))?.find(({ path }) => path === target);
      const remedy = mount && type !== 'volume' ? remedyFor(mount) : undefined;
      if (remedy === undefined) continue;
      const readOnly = type === 'bind' ? '. If no service writes to it, add `:ro` instead' : '';
      problems.warn(
        at,
        `${name} cannot fail over, because its data at ${target} has no standby copy. ${remedy}${readOnly}`,
      );
    }
}
