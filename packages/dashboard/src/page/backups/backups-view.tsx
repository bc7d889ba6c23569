import { formatDuration, type PersistentVolumeClaim, type Stored } from '@berth/api';
import {
  type Backup,
  type BackupSchedule,
  type BackupTarget,
  clusterBackupNamespace,
  mayUseTarget,
  nextBackupTime,
} from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { counted } from '@berth/scenario';
import { type ReactElement, useState } from 'react';
import { emptyText, useListable } from '../cluster/listable.ts';
import type { Objects } from '../cluster/object-source.ts';
import { useCan } from '../cluster/permissions.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { agoText, volumeBackup } from '../model/volume-backup.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import '../style/backups.css';
import { ClaimTable } from './claim-table.tsx';
import { RestoreDialog, type RestoreStart } from './restore-dialog.tsx';
import { NoTarget, TargetPart } from './target-part.tsx';

/** Which data has a backup, what the targets hold, and the way to restore a volume. */
export function BackupsView({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const nowMs = useClock();
  const claims = useListable<PersistentVolumeClaim>('persistentvolumeclaims', namespace);
  const targets = useListable<BackupTarget>('backuptargets.berth.dev', undefined);
  const backups = useListable<Backup>('backups.berth.dev', namespace);
  const own = useListable<BackupSchedule>('backupschedules.berth.dev', namespace);
  const system = useListable<BackupSchedule>('backupschedules.berth.dev', clusterBackupNamespace);
  const [restoring, setRestoring] = useState<RestoreStart>();
  const ofCluster = system.items.filter(({ spec }) => spec.scope === 'Cluster');
  const schedules = {
    ...own,
    items: [
      ...ofCluster,
      ...own.items.filter(({ metadata }) => !ofCluster.some((each) => each.metadata.uid === metadata.uid)),
    ],
  };
  const usable = targets.items.filter((target) => namespace === undefined || mayUseTarget(target, namespace));
  // A namespace's user may not list targets, so only the default one and those that are in use are known.
  const targetNames =
    targets.state === 'denied'
      ? [...new Set(['default', ...[...backups.items, ...own.items].map(({ spec }) => spec.target)])]
      : usable.map(({ metadata }) => metadata.name);
  const hasNoTarget = targets.state === 'current' && usable.length === 0;
  const states = claims.items.map((claim) => volumeBackup(claim, nowMs)).filter(({ state }) => state !== 'skipped');
  const saved = states.filter(({ last }) => last !== undefined).length;
  const failed = states.filter(({ state }) => state === 'failed').length;
  const heading = `${saved} of ${counted(states.length, 'claim')} backed up${failed === 0 ? '' : `, ${failed} failing`}`;
  const onRestore = moment.kind === 'now' && targetNames.length > 0 ? setRestoring : undefined;
  return (
    <div className="parts">
      <header className="opening">
        <h1>{states.length === 0 ? 'Backups' : heading}</h1>
      </header>
      {hasNoTarget ? <NoTarget isRestricted={targets.items.length > 0} /> : null}
      <ClaimTable
        claims={claims}
        schedules={schedules.items}
        seesCluster={system.state !== 'denied'}
        routing={routing}
        onRestore={onRestore}
      />
      {targetNames.map((name) => (
        <TargetPart
          key={`${namespace} ${name}`}
          name={name}
          target={usable.find(({ metadata }) => metadata.name === name)}
          backups={backups.items.filter(({ spec }) => spec.target === name)}
          onRestore={onRestore}
        />
      ))}
      {hasNoTarget && schedules.items.length === 0 ? null : <Schedules schedules={schedules} routing={routing} />}
      {moment.kind === 'now' ? <Snapshots /> : null}
      {restoring === undefined || onRestore === undefined ? null : (
        <RestoreDialog start={restoring} targets={targetNames} onClose={() => setRestoring(undefined)} />
      )}
    </div>
  );
}

function Schedules({
  routing,
  schedules,
}: {
  readonly schedules: Objects<Stored<BackupSchedule>>;
  readonly routing: Routing;
}): ReactElement {
  const nowMs = useClock();
  const { namespace } = useViewing();
  return (
    <Part title="Schedules">
      {schedules.items.length === 0 ? (
        <p>
          {emptyText(
            schedules,
            namespace === undefined ? 'There is no schedule.' : 'This namespace has no schedule of its own.',
          )}{' '}
          To create one, run{' '}
          <code>
            berth backup schedule nightly --cron "0 3 * * *"{namespace === undefined ? '' : ` -n ${namespace}`}
          </code>
        </p>
      ) : (
        <DataTable
          label="Schedules"
          columns={['Schedule', 'Covers', 'Times', 'Keeps', 'Target', 'Last success', 'Next']}
          items={schedules.items}
        >
          {(schedule) => {
            const { metadata, spec, status } = schedule;
            const nextMs = spec.suspend === true ? undefined : nextBackupTime(schedule, nowMs);
            return (
              <tr key={metadata.uid}>
                <td>
                  <ObjectLink kindId="backupschedules.berth.dev" metadata={metadata} routing={routing} />
                </td>
                <td>{spec.scope === 'Cluster' ? 'the cluster' : metadata.namespace}</td>
                <td className="name">{`${spec.schedule} (${spec.timeZone ?? 'UTC'})`}</td>
                <td>
                  {Object.entries(spec.keep)
                    .map(([period, count]) => `${count} ${period}`)
                    .join(', ')}
                </td>
                <td>{spec.target}</td>
                <td>
                  {status?.lastSuccessfulTime === undefined ? 'never' : agoText(status.lastSuccessfulTime, nowMs)}
                </td>
                <td>
                  {spec.suspend === true
                    ? 'suspended'
                    : nextMs === undefined
                      ? 'never'
                      : `in ${formatDuration(nextMs - nowMs)}`}
                </td>
              </tr>
            );
          }}
        </DataTable>
      )}
    </Part>
  );
}

/** The API does not list snapshot files. Each server reports only whether its schedule has a problem. */
function Snapshots(): ReactElement | null {
  const seesServers = useCan({ verb: 'get', path: '/berth/v1/servers' });
  const path = seesServers ? `/berth/v1/health?namespace=${clusterBackupNamespace}` : undefined;
  const { value } = useApiQuery<HealthResponse>(path, { everyMs: 15_000 });
  if (value === undefined) return null;
  return (
    <Part title="Cluster snapshots">
      <p>
        Servers save snapshots of all objects on their own disks, by default every 12 hours. A snapshot has neither the
        keys nor the data of volumes. To download one, run <code>berth snapshot save FILE</code>
      </p>
      <DataTable
        label="Cluster snapshots"
        columns={['Server', 'Scheduled snapshots']}
        items={value.controlPlane.servers}
      >
        {({ name, ready }) => {
          const problem = value.problems.find(
            ({ code, subject }) => code === 'SnapshotOverdue' && subject.name === name,
          );
          return (
            <tr key={name}>
              <td className="name">{name}</td>
              <td className="prose">
                {problem === undefined ? (
                  <ConditionText
                    health={ready ? 'good' : 'unknown'}
                    label={ready ? 'No problem reported' : 'The server is not ready'}
                  />
                ) : (
                  <ConditionText health="bad" label="Overdue" />
                )}
                <small>{problem?.message}</small>
              </td>
            </tr>
          );
        }}
      </DataTable>
    </Part>
  );
}
