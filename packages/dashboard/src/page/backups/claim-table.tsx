import { type PersistentVolumeClaim, type Stored, volumeNamesOf } from '@berth/api';
import { type BackupSchedule, type Restore, restoreFromAnnotation } from '@berth/api/backup';
import { type ReactElement, useState } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { byteText } from '../model/amount-text.ts';
import { restoreState, schedulesFor } from '../model/backup-list.ts';
import { byName } from '../model/fleet.ts';
import { healths } from '../model/health.ts';
import { isForbidden, type Known } from '../model/known.ts';
import { standbyCopy, volumeBackup } from '../model/volume-backup.ts';
import { DataTable } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote } from '../shell/when-known.tsx';
import { type RestoreStart, useMayRestore } from './restore-dialog.tsx';

interface ClaimTableProps {
  readonly claims: readonly Stored<PersistentVolumeClaim>[];
  readonly schedules: Known<readonly BackupSchedule[]>;
  /** Whether `schedules` includes those of the whole cluster. */
  readonly seesCluster: boolean;
  readonly routing: Routing;
  /** Undefined if nothing can be restored. */
  readonly onRestore: ((start: RestoreStart) => void) | undefined;
}

/** The claims, those without a backup first. */
export function ClaimTable({ claims, onRestore, routing, schedules, seesCluster }: ClaimTableProps): ReactElement {
  const nowMs = useClock();
  const restore = useMayRestore() ? onRestore : undefined;
  const restores = useListable<Restore>('restores.berth.dev', useViewing().namespace);
  const rows = claims
    .map((claim) => ({
      claim,
      backup: volumeBackup(claim, nowMs),
      key: `${claim.metadata.namespace}/${claim.metadata.name}`,
    }))
    .sort((a, b) => healths.indexOf(a.backup.health) - healths.indexOf(b.backup.health) || byName(a.key, b.key));
  const names = volumeNamesOf(claims);
  const columns = ['Claim', 'Last backup', 'Size', 'Schedule', 'Standby copy', ...(restore ? ['Action'] : [])];
  if (rows.length === 0) return <p>There are no PersistentVolumeClaims.</p>;
  const scheduleText = (namespace: string): string => {
    if (schedules.state !== 'known') return 'unknown';
    const covering = schedulesFor(schedules.value, namespace).map(({ metadata }) => metadata.name);
    return covering.join(', ') || (seesCluster ? 'none' : 'none in this namespace');
  };
  const table = (
    <DataTable label="Claims" columns={columns} items={rows}>
      {({ backup: { health, label, last, reason, state }, claim, key }) => {
        const { name, namespace = '' } = claim.metadata;
        const standby = standbyCopy(claim, nowMs);
        return (
          <tr key={key} data-health={health}>
            <td>
              <ObjectLink
                kindId="persistentvolumeclaims"
                metadata={claim.metadata}
                label={names.get(key)}
                routing={routing}
              />
            </td>
            <td className="prose">
              <ConditionText health={health} label={label} />
              <small>{reason ?? last?.name}</small>
              <RestoreState claim={claim} restores={restores} />
            </td>
            <td>{last?.bytes === undefined ? '' : byteText(last.bytes)}</td>
            <td>{state === 'skipped' ? '' : scheduleText(namespace)}</td>
            <td className={standby && standby.health !== 'good' ? 'prose' : undefined}>
              {standby === undefined ? 'none' : <ConditionText {...standby} />}
              {standby?.health === 'good' ? null : <small>{standby?.message}</small>}
            </td>
            {restore && (
              <td>
                {last && (
                  <button
                    type="button"
                    className="quiet"
                    aria-label={`Restore ${names.has(key) ? `${names.get(key)} in ${namespace}` : key}`}
                    onClick={() => restore({ namespace, claim: name, backup: last.name, time: last.time })}
                  >
                    Restore
                  </button>
                )}
              </td>
            )}
          </tr>
        );
      }}
    </DataTable>
  );
  return (
    <>
      {!isForbidden(restores) && <FailureNote data={restores} what="the restores" />}
      {table}
    </>
  );
}

function RestoreState({
  claim,
  restores,
}: {
  readonly claim: PersistentVolumeClaim;
  readonly restores: Known<readonly Restore[]>;
}): ReactElement {
  const nowMs = useClock();
  // A new claim is filled without a Restore, so nothing records that afterwards.
  const [wasRestoring, setWasRestoring] = useState(false);
  if (!wasRestoring && claim.metadata.annotations?.[restoreFromAnnotation] !== undefined) setWasRestoring(true);
  const state = restoreState(claim, restores.state === 'known' ? restores.value : [], { nowMs, wasRestoring });
  return (
    <div role="status">
      {state && (
        <>
          <ConditionText health={state.health} label={state.label} />
          <small>{state.note && `: ${state.note}`}</small>
        </>
      )}
    </div>
  );
}
