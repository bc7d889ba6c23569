import { isSealed, podTemplateHash, resources, type Stored } from '@berth/api';
import { type Backup, isBackupFinished } from '@berth/api/backup';
import { hasVerdict, stackLabel } from '@berth/api/stack';
import type { Controller, View } from '../controller.ts';
import { compareAge, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';

const { backups, backupSchedules, persistentVolumeClaims, stackCopies } = resources;

const provingSchedules = (_object: unknown, view: View): readonly string[] =>
  view
    .of(backupSchedules)
    .list()
    .flatMap((each) => (each.spec.start === undefined ? [] : objectKey(each)));

/**
 * Starts each stack with data from the newest backup of a schedule that asks for it. One proof runs at a time, because
 * each needs the memory of its stack once more.
 */
export const scheduledProofController: Controller = {
  name: 'scheduled-proof',
  watches: [backupSchedules, backups, stackCopies].map(({ resource }) => ({ resource, keys: provingSchedules })),
  reconcile(view, key) {
    const schedule = view.of(backupSchedules).get(key);
    const { start } = schedule?.spec ?? {};
    if (schedule === undefined || start === undefined) return { writes: [] };
    const backup = view
      .of(backups)
      .list(schedule.metadata.namespace)
      .filter(({ spec, status }) => spec.schedule === schedule.metadata.name && status?.phase !== 'Failed')
      .filter(isBackupFinished)
      .toSorted(compareAge)
      .at(-1);
    const proofs = view
      .of(stackCopies)
      .list()
      .filter(({ spec }) => spec.purpose === 'Proof');
    if (backup === undefined || !proofs.every(hasVerdict)) return { writes: [] };
    const next = savedStacks(backup, view).find(
      ({ namespace, stack }) =>
        !proofs.some(
          ({ metadata, spec }) =>
            metadata.namespace === namespace &&
            spec.stack === stack &&
            metadata.creationTimestamp >= (backup.status?.finishedAt ?? ''),
        ),
    );
    if (next === undefined) return { writes: [] };
    const { namespace, stack } = next;
    const { apiVersion, kind, resource } = stackCopies;
    const name = `${stack}-${podTemplateHash(backup.metadata.uid).slice(0, 6)}`;
    const data = { backup: `${backup.metadata.name}@${backup.spec.scope.toLowerCase()}`, target: backup.spec.target };
    const metadata = { namespace, name, labels: { [stackLabel]: stack } };
    const object = { apiVersion, kind, metadata, spec: { ...start, stack, purpose: 'Proof', data } };
    return { writes: [{ kind: 'create', resource, object }] };
  },
};

/** The deployed stacks that had data when the backup began. */
function savedStacks(
  { metadata, spec }: Stored<Backup>,
  view: View,
): readonly Readonly<Record<'namespace' | 'stack', string>>[] {
  const claims = view.of(persistentVolumeClaims).list(spec.scope === 'Cluster' ? undefined : metadata.namespace);
  return claims.flatMap(({ metadata: { creationTimestamp, labels, namespace = '' } }) => {
    const stack = labels?.[stackLabel];
    const place = view.of(resources.namespaces).get(namespace);
    if (stack === undefined || creationTimestamp > metadata.creationTimestamp) return [];
    const isDeployed = view
      .of(resources.deployments)
      .list(namespace)
      .some((each) => each.metadata.labels?.[stackLabel] === stack);
    return isDeployed && place !== undefined && !isSealed(place) && !isDeleting(place) ? { namespace, stack } : [];
  });
}
