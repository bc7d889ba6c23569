import { formatDuration, type PersistentVolumeClaim, type Stored } from '@berth/api';
import {
  type Backup,
  type BackupSchedule,
  type BackupTarget,
  clusterBackupNamespace,
  nextBackupTime,
} from '@berth/api/backup';
import type { HealthResponse } from '@berth/api/health';
import { type ReactElement, useState } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useCan } from '../cluster/permissions.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { allKnown, isForbidden, mapKnown, unlessStale } from '../model/known.ts';
import { agoText, backupHeading } from '../model/volume-backup.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownNote, WhenKnown } from '../shell/when-known.tsx';
import '../style/backups.css';
import { ClaimTable } from './claim-table.tsx';
import { RestoreDialog, type RestoreStart } from './restore-dialog.tsx';
import { NoTarget, TargetPart } from './target-part.tsx';
import { useTargetNames } from './use-target-names.ts';

/** Which data has a backup, what the targets hold, and the way to restore a volume. */
export function BackupsView({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const nowMs = useClock();
  const claims = useListable<PersistentVolumeClaim>('persistentvolumeclaims', namespace);
  const targets = useListable<BackupTarget>('backuptargets.berth.dev', undefined);
  const backups = useListable<Backup>('backups.berth.dev', namespace);
  const names = useTargetNames(namespace);
  const { schedules, seesCluster } = useSchedules(namespace);
  const [restoring, setRestoring] = useState<RestoreStart>();
  const hasNoTarget = names.state === 'known' && names.value.length === 0;
  const hasTarget = names.state === 'known' && !hasNoTarget;
  const hasNoSchedule = schedules.state === 'known' && schedules.value.length === 0;
  const onRestore = moment.kind === 'now' && hasTarget ? setRestoring : undefined;
  return (
    <div className="parts">
      <header className="opening">
        <h1>{claims.state === 'known' ? backupHeading(claims.value, nowMs) : 'Backups'}</h1>
      </header>
      {hasNoTarget ? <NoTarget isRestricted={targets.state === 'known' && targets.value.length > 0} /> : null}
      <Part title="Claims">
        <WhenKnown data={claims} what="the claims">
          {(all) => <ClaimTable claims={all} {...{ schedules, seesCluster, routing, onRestore }} />}
        </WhenKnown>
      </Part>
      <WhenKnown data={allKnown({ names, backups })} what="the backups">
        {(all) =>
          all.names.map((name) => (
            <TargetPart
              key={`${namespace} ${name}`}
              name={name}
              target={
                targets.state === 'known' ? targets.value.find(({ metadata }) => metadata.name === name) : undefined
              }
              backups={all.backups.filter(({ spec }) => spec.target === name)}
              onRestore={onRestore}
            />
          ))
        }
      </WhenKnown>
      {hasNoSchedule && !hasTarget ? null : (
        <Part title="Schedules">
          <WhenKnown data={schedules} what="the schedules">
            {(all) => <Schedules schedules={all} routing={routing} />}
          </WhenKnown>
        </Part>
      )}
      {moment.kind === 'now' ? <Snapshots /> : null}
      {restoring === undefined || onRestore === undefined || names.state !== 'known' ? null : (
        <RestoreDialog start={restoring} targets={names.value} onClose={() => setRestoring(undefined)} />
      )}
    </div>
  );
}

/** The schedules of the namespace, after those of the whole cluster if the user may list them. */
function useSchedules(namespace: string | undefined) {
  const own = useListable<BackupSchedule>('backupschedules.berth.dev', namespace);
  const system = useListable<BackupSchedule>('backupschedules.berth.dev', clusterBackupNamespace);
  if (isForbidden(system)) return { schedules: own, seesCluster: false };
  const schedules = mapKnown(allKnown({ own, system }), (all) => {
    const both = [...all.system.filter(({ spec }) => spec.scope === 'Cluster'), ...all.own];
    return [...new Map(both.map((each) => [each.metadata.uid, each])).values()];
  });
  return { schedules, seesCluster: true };
}

function Schedules({
  routing,
  schedules,
}: {
  readonly schedules: readonly Stored<BackupSchedule>[];
  readonly routing: Routing;
}): ReactElement {
  const nowMs = useClock();
  const { namespace } = useViewing();
  return schedules.length === 0 ? (
    <p>
      {namespace === undefined ? 'There is no schedule.' : 'This namespace has no schedule of its own.'} To create one,
      run{' '}
      <code>berth backup schedule nightly --cron "0 3 * * *"{namespace === undefined ? '' : ` -n ${namespace}`}</code>
    </p>
  ) : (
    <DataTable
      label="Schedules"
      columns={['Schedule', 'Covers', 'Times', 'Keeps', 'Target', 'Last success', 'Next']}
      items={schedules}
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
            <td>{status?.lastSuccessfulTime === undefined ? 'never' : agoText(status.lastSuccessfulTime, nowMs)}</td>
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
  );
}

/** The API does not list snapshot files. Each server reports only whether its schedule has a problem. */
function Snapshots(): ReactElement | null {
  const seesServers = useCan({ verb: 'get', path: '/berth/v1/servers' });
  const path = seesServers ? `/berth/v1/health?namespace=${clusterBackupNamespace}` : undefined;
  const health = unlessStale(useApiQuery<HealthResponse>(path, { everyMs: 15_000 }));
  if (!seesServers) return null;
  if (health.state !== 'known') return <UnknownNote data={health} what="the state of the cluster's snapshots" />;
  const { value } = health;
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
