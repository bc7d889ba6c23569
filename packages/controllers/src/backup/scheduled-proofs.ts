import { isSealed, podTemplateHash, resources, type Stored } from '@berth/api';
import { type Backup, isBackupFinished } from '@berth/api/backup';
import { hasVerdict, logProofOf, type StackCopySpec, stackLabel } from '@berth/api/stack';
import type { Controller, Plan, View } from '../controller.ts';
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
    const nameOf = (stack: string): string => `${stack}-${podTemplateHash(backup.metadata.uid).slice(0, 6)}`;
    for (const proof of proofs.filter(({ metadata, spec }) => metadata.name === nameOf(spec.stack))) {
      const { namespace = '' } = proof.metadata;
      const { name, ...spec } = logProofOf(proof) ?? {};
      if (name !== undefined && view.of(stackCopies).get(`${namespace}/${name}`) === undefined)
        return creation(namespace, name, spec as StackCopySpec);
    }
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
    const data = { backup: `${backup.metadata.name}@${backup.spec.scope.toLowerCase()}`, target: backup.spec.target };
    return creation(namespace, nameOf(stack), { ...start, stack, purpose: 'Proof', data });
  },
};

function creation(namespace: string, name: string, spec: StackCopySpec): Plan {
  const { apiVersion, kind, resource } = stackCopies;
  const metadata = { namespace, name, labels: { [stackLabel]: spec.stack } };
  const object = { apiVersion, kind, metadata, spec };
  return { writes: [{ kind: 'create', resource, object }] };
}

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
