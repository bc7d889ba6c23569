import type { PersistentVolumeClaim, Stored } from '@berth/api';
import {
  type BackupSchedule,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
} from '@berth/api/backup';
import { volumeNamesOf } from '@berth/api/internal';
import type { ReactElement } from 'react';
import { emptyText } from '../cluster/listable.ts';
import type { Objects } from '../cluster/object-source.ts';
import { useClock } from '../cluster/viewing.ts';
import { byteText } from '../model/amount-text.ts';
import { schedulesFor } from '../model/backup-list.ts';
import { byName } from '../model/fleet.ts';
import { healths } from '../model/health.ts';
import { standbyCopy, volumeBackup } from '../model/volume-backup.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { type RestoreStart, useMayRestore } from './restore-dialog.tsx';

interface ClaimTableProps {
  readonly claims: Objects<Stored<PersistentVolumeClaim>>;
  readonly schedules: readonly BackupSchedule[];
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
  const rows = claims.items
    .map((claim) => ({
      claim,
      backup: volumeBackup(claim, nowMs),
      key: `${claim.metadata.namespace}/${claim.metadata.name}`,
    }))
    .sort((a, b) => healths.indexOf(a.backup.health) - healths.indexOf(b.backup.health) || byName(a.key, b.key));
  const names = volumeNamesOf(claims.items);
  const columns = ['Claim', 'Last backup', 'Size', 'Schedule', 'Standby copy', ...(restore ? ['Action'] : [])];
  return (
    <Part title="Claims">
      {rows.length === 0 ? (
        <p>{emptyText(claims, 'There are no PersistentVolumeClaims.')}</p>
      ) : (
        <DataTable label="Claims" columns={columns} items={rows}>
          {({ backup: { health, label, last, reason, state }, claim, key }) => {
            const { name, namespace = '' } = claim.metadata;
            const standby = standbyCopy(claim, nowMs);
            const covering = schedulesFor(schedules, namespace).map(({ metadata }) => metadata.name);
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
                  <RestoreState claim={claim} />
                </td>
                <td>{last?.bytes === undefined ? '' : byteText(last.bytes)}</td>
                <td>
                  {state === 'skipped' ? '' : covering.join(', ') || (seesCluster ? 'none' : 'none in this namespace')}
                </td>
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
                        onClick={() => restore({ namespace, claim: name, backup: last.name })}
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
      )}
    </Part>
  );
}

function RestoreState({ claim: { metadata, spec } }: { readonly claim: PersistentVolumeClaim }): ReactElement {
  const {
    [restoreErrorAnnotation]: error,
    [restoreFromAnnotation]: source,
    [restoreProgressAnnotation]: progress,
  } = metadata.annotations ?? {};
  const waiting = spec?.volumeName === undefined ? 'it is filled when its first pod is scheduled' : 'starting';
  return (
    <div role="status">
      {error === undefined && source === undefined ? null : (
        <>
          <ConditionText
            health={error === undefined ? 'waiting' : 'bad'}
            label={error === undefined ? 'Restoring' : 'Restore failed'}
          />
          <small>: {error ?? progress ?? waiting}</small>
        </>
      )}
    </div>
  );
}
