// Which data of stacks the nodes archive, and to which targets they send PostgreSQL's log.
import { isCopyNamespace, isDeclaredDisposable, isWithin, resources, volumeAccess } from '@berth/api';
import type { ArchivedPart, ArchiveTarget } from '@berth/api/archive';
import {
  type Backup,
  type BackupSchedule,
  hostDirectoriesOf,
  isPinClaim,
  lastBackupOf,
  outermostPaths,
  targetWriteObstacle,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { stackLabel } from '@berth/api/stack';
import { claimsToBackUp } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';

type Cache = Pick<ObjectCache, 'of'>;

export interface PlacedPart extends ArchivedPart {
  readonly nodeName: string;
  readonly stacks: readonly string[];
  readonly createdMs: number;
}

/** The data that backups cover and that a stack uses. A copy of a stack has no earlier data of its own. */
export function archivedParts(cache: Cache, namespace: string): readonly PlacedPart[] {
  if (isCopyNamespace(cache.of(resources.namespaces).get(namespace))) return [];
  const deployments = cache
    .of(resources.deployments)
    .list(namespace)
    .filter(({ metadata }) => metadata.labels?.[stackLabel] !== undefined);
  if (deployments.length === 0) return [];
  // An external volume has no label of a stack.
  const users = Map.groupBy(
    deployments.flatMap(({ metadata, spec }) =>
      (spec.template.spec?.volumes ?? []).map((each) => ({ claim: each.persistentVolumeClaim?.claimName, metadata })),
    ),
    ({ claim }) => claim,
  );
  const claims = claimsToBackUp(cache, namespace).flatMap(({ claim, directory, nodeName, volume }) => {
    const { creationTimestamp, name } = claim.metadata;
    const stacks = [claim, ...(users.get(name) ?? [])].flatMap(({ metadata }) => metadata.labels?.[stackLabel] ?? []);
    const common = {
      ...{ nodeName, stacks, createdMs: parseTime(creationTimestamp) ?? 0 },
      ...(volumeAccess(volume).state !== 'open' && { isLocked: true as const }),
      ...(lastBackupOf(claim) !== undefined && { hasBackup: true as const }),
    };
    return stacks.length === 0 ? [] : { claim, name, directory, common };
  });
  const owners = [...claims.map(({ claim }) => claim), ...deployments];
  const paths = outermostPaths(claims.flatMap(({ claim }) => hostDirectoriesOf(claim))).flatMap((name) => {
    const holders = claims.filter(({ claim }) => hostDirectoriesOf(claim).some((path) => isWithin(name, path)));
    const stacks = holders.flatMap(({ common }) => common.stacks);
    const [first] = holders;
    return first === undefined || isDeclaredDisposable(name, owners) ? [] : { ...first.common, name, stacks };
  });
  const volumes = claims
    .filter(({ claim, name }) => !isPinClaim(claim) && !isDeclaredDisposable(`claim ${name}`, owners))
    .map(({ common, directory, name }) => ({ ...common, name, directory }));
  return [...volumes, ...paths];
}

/** The targets that the namespace may write, and that have a backup of it. */
export function logTargets(cache: Cache, namespace: string): readonly ArchiveTarget[] {
  const covers = ({ metadata, spec }: Backup | BackupSchedule): boolean =>
    spec.scope === 'Cluster' || metadata.namespace === namespace;
  const stored = [
    ...cache
      .of(resources.backups)
      .list()
      .filter(({ status }) => status?.phase === 'Completed' || status?.phase === 'PartiallyFailed'),
    ...cache
      .of(resources.backupSchedules)
      .list()
      .filter(({ status }) => status?.lastSuccessfulTime !== undefined),
  ].filter(covers);
  return cache
    .of(resources.backupTargets)
    .list()
    .flatMap((target) => {
      const { name } = target.metadata;
      const isUsed = stored.some(
        ({ metadata, spec }) => spec.target === name && !targetWriteObstacle(target, name, metadata.namespace),
      );
      return isUsed ? { name, id: target.spec.repositoryId ?? target.spec.url } : [];
    });
}
