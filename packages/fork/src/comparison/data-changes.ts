import { type PersistentVolume, type PersistentVolumeClaim, podClaims, resources, type Stored } from '@berth/api';
import { objectKey } from '@berth/registry';
import { controllerOf, counted } from '@berth/scenario';
import { type ClusterState, idOf, type Workload } from './cluster-state.ts';
import { type Comparison, listed } from './comparison.ts';
import { compareMounts } from './mount-changes.ts';

const { backups, persistentVolumeClaims: claims, persistentVolumes: volumes } = resources;
const restorableStates: readonly string[] = ['Stored', 'Verifying', 'Verified'];

/** No volume may be deleted, now or when its pods are next replaced. */
export function compareData(comparison: Comparison): void {
  const { after, before } = comparison;
  for (const claim of before.of(claims).list()) {
    const isEphemeral = controllerOf(claim)?.kind === 'Pod';
    if (claim.spec?.volumeName && !isEphemeral && claim.metadata.deletionTimestamp === undefined)
      compareClaim(comparison, claim);
  }
  for (const volume of before.of(volumes).list()) {
    const now = after.of(volumes).get(volume.metadata.name);
    const subject = idOf(volume.kind, volume.metadata);
    const isKept = volume.status?.phase === 'Released' && policyOf(volume) === 'Retain';
    if (isKept && !comparison.changes.deleted.has(subject) && (now === undefined || policyOf(now) !== 'Retain')) {
      const message = `the data of the released ${subject} (${volume.spec?.capacity?.['storage']}) is deleted`;
      comparison.add('dataKept', { id: `data:${subject}`, subject, message, severity: 'failure' });
    } else if (now !== undefined && policyOf(volume) === 'Retain' && policyOf(now) !== 'Retain')
      comparison.notes.add(`${subject} will be deleted with its claim`);
  }
  for (const { kind, metadata } of before.of(resources.customResourceDefinitions).list()) {
    const [subject, { length }] = [idOf(kind, metadata), before.of(metadata.name).list()];
    const message = `${subject} is deleted with its ${counted(length, 'object')}`;
    if (length > 0 && comparison.changes.deleted.has(subject))
      comparison.add('dataKept', { id: `data:${subject}`, subject, message, severity: 'failure' });
  }
  for (const workload of after.workloads.values()) compareMounts(comparison, workload);
}

const policyOf = ({ spec }: PersistentVolume): string => spec?.persistentVolumeReclaimPolicy ?? 'Retain';

function usersOf(
  state: ClusterState,
  { metadata: { name, namespace } }: Stored<PersistentVolumeClaim>,
): readonly string[] {
  const uses = ({ pods, template }: Workload): boolean =>
    [template, ...pods].some((pod) => podClaims(pod).some((each) => each.name === name));
  return [...state.workloads.values()].filter((each) => each.namespace === namespace && uses(each)).map(({ id }) => id);
}

function compareClaim(comparison: Comparison, claim: Stored<PersistentVolumeClaim>): void {
  const { after, before, changes } = comparison;
  const { metadata, spec, status } = claim;
  const now = after.of(claims).get(objectKey(metadata));
  const [earlier, volume] = [before, after].map((state) => state.of(volumes).get(spec?.volumeName ?? ''));
  const isGone = now?.metadata.uid !== metadata.uid;
  const isVolumeDeleted =
    volume?.metadata.deletionTimestamp !== undefined && earlier?.metadata.deletionTimestamp === undefined;
  if (!isGone && now?.metadata.deletionTimestamp === undefined && !isVolumeDeleted) return;
  const subject = idOf(claim.kind, metadata);
  const data = `the data of ${subject} (${status?.capacity?.['storage'] ?? spec?.resources?.requests?.['storage']})`;
  const known = volume ?? earlier;
  if (known !== undefined && policyOf(known) === 'Retain') {
    comparison.notes.add(`${data} is kept, because the reclaim policy of its volume ${known.metadata.name} is Retain`);
    return;
  }
  const users = usersOf(before, claim);
  const time = isGone
    ? 'is deleted'
    : `will be deleted when ${isVolumeDeleted ? 'the claim is deleted' : 'its pods are next replaced'}`;
  const message = [
    `${data} ${time}${known === undefined ? ', unless its volume, which you may not list, is retained' : ''}`,
    users.length === 0 ? 'no workload uses it' : `${listed(users)} ${users.length === 1 ? 'uses' : 'use'} it`,
    backupText(before, claim),
  ].join('; ');
  const severity = users.length === 0 && changes.deleted.has(subject) ? 'warning' : 'failure';
  comparison.add('dataKept', { id: `data:${objectKey(metadata)}`, subject, message, severity });
}

function backupText(state: ClusterState, { metadata }: Stored<PersistentVolumeClaim>): string {
  const [newest] = state
    .of(backups)
    .list()
    .filter(({ status }) =>
      status?.volumes?.some((each) => each.claimUid === metadata.uid && restorableStates.includes(each.state)),
    )
    .toSorted((a, b) => (b.status?.startedAt ?? '').localeCompare(a.status?.startedAt ?? ''));
  if (newest !== undefined) return `its newest backup is ${objectKey(newest.metadata)} of ${newest.status?.startedAt}`;
  return `no Backup ${state.withheld.has(backups.resource, 'kube-system') ? 'that you may list ' : ''}has a copy of it`;
}
