import {
  type Backup,
  type BackupTarget,
  clusterBackupNamespace,
  isBackupFinished,
  qualifiedBackupName,
  type StoredBackup,
} from '@berth/api/backup';
import { counted } from '@berth/scenario';
import { type ReactElement, useState } from 'react';
import { apiRequest } from '../cluster/api-request.ts';
import { startBackup, storedBackupsPath } from '../cluster/backup-requests.ts';
import { useCan } from '../cluster/permissions.ts';
import { useTask } from '../cluster/use-task.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { byteText } from '../model/amount-text.ts';
import { backupRows } from '../model/backup-list.ts';
import { agoText } from '../model/volume-backup.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { type RestoreStart, useMayRestore } from './restore-dialog.tsx';

interface TargetPartProps {
  readonly name: string;
  /** Undefined if the user may not read targets. */
  readonly target: BackupTarget | undefined;
  /** The Backup objects that name this target. */
  readonly backups: readonly Backup[];
  readonly onRestore: ((start: RestoreStart) => void) | undefined;
}

/** The state and the backups of one target. Reading it runs restic, so it is read again only when a backup has ended. */
export function TargetPart({ backups, name, onRestore, target }: TargetPartProps): ReactElement {
  const { moment, namespace } = useViewing();
  const nowMs = useClock();
  const [round, setRound] = useState(0);
  const mayList = useCan({ verb: 'list', group: 'berth.dev', resource: 'storedbackups', namespace });
  const mayStart = useCan({
    verb: 'create',
    group: 'berth.dev',
    resource: 'backups',
    namespace: namespace ?? clusterBackupNamespace,
  });
  const restore = useMayRestore() ? onRestore : undefined;
  const isRead = mayList && moment.kind === 'now';
  const ended = backups.filter(isBackupFinished).map(({ metadata }) => metadata.uid);
  const listed = useTask(isRead ? [round, ...ended].join() : undefined, (signal) =>
    apiRequest<{ readonly items: readonly StoredBackup[] }>(storedBackupsPath(namespace, name), { signal }),
  );
  if (listed.kind === 'failed' && listed.message.startsWith('there is no backup target') && backups.length === 0)
    return <NoTarget isRestricted={false} />;
  const rows = backupRows(listed.kind === 'done' ? listed.value.items : undefined, backups);
  const isReadOnly = target?.spec.readOnly === true;
  return (
    <Part title={`Backups in the target ${name}`}>
      <div className="tools">
        <p role="status" className="target-state">
          {!isRead ? null : listed.kind === 'running' ? (
            'Reading the target…'
          ) : (
            <ConditionText
              health={listed.kind === 'done' ? 'good' : 'bad'}
              label={listed.kind === 'done' ? 'Available' : 'Unavailable'}
            />
          )}{' '}
          <span className="name">{target?.spec.url}</span> {isReadOnly ? '(read-only)' : ''}
        </p>
        {mayStart && !isReadOnly && backups.every(isBackupFinished) ? (
          <ActionButton act={() => startBackup(namespace, name, Date.now())}>
            Back up {namespace ?? 'the cluster'} now
          </ActionButton>
        ) : null}
        {isRead ? (
          <button type="button" onClick={() => setRound(round + 1)}>
            Refresh
          </button>
        ) : null}
      </div>
      {listed.kind === 'failed' ? <p role="alert">{listed.message}</p> : null}
      {moment.kind === 'past' ? (
        <p>The content of a target has no history, so only the Backup objects of that moment are listed.</p>
      ) : null}
      {rows.length === 0 ? (
        listed.kind === 'done' && <p>The target has no backup yet.</p>
      ) : (
        <DataTable
          label={`Backups in ${name}`}
          columns={['Backup', 'Covers', 'Started', 'Data', 'State', ...(restore ? ['Action'] : [])]}
          items={rows}
          firstRows={10}
        >
          {({ health, isOfCluster, label, name: backup, namespace: own, note, stored, time }) => (
            <tr key={stored?.snapshot ?? `${own}/${backup}`} data-health={health}>
              <td className="name">{backup}</td>
              <td>{isOfCluster ? 'the cluster' : own}</td>
              <td title={time}>{agoText(time, nowMs)}</td>
              <td>{stored?.volumes ? `${counted(stored.volumes, 'volume')}, ${byteText(stored.bytes)}` : ''}</td>
              <td className="prose">
                <ConditionText health={health} label={label} />
                <small>{note}</small>
              </td>
              {restore && (
                <td>
                  {stored && (
                    <button
                      type="button"
                      className="quiet"
                      aria-label={`Restore from ${backup}`}
                      onClick={() =>
                        restore({
                          namespace: isOfCluster ? namespace : own,
                          target: name,
                          backup: qualifiedBackupName(stored),
                        })
                      }
                    >
                      Restore
                    </button>
                  )}
                </td>
              )}
            </tr>
          )}
        </DataTable>
      )}
    </Part>
  );
}

/** `isRestricted`: there are targets, but none admits the chosen namespace. */
export function NoTarget({ isRestricted }: { readonly isRestricted: boolean }): ReactElement {
  if (isRestricted)
    return (
      <Part title="No backup target for this namespace">
        <p>
          Backups of the whole cluster include this namespace. For backups of its own, add it to{' '}
          <code>spec.namespaces</code> of a BackupTarget.
        </p>
      </Part>
    );
  return (
    <Part title="No backup target is set">
      <p>
        Nothing is backed up until an administrator sets a target: a directory that all machines share, an SFTP server
        or an S3 bucket. For example, on a server:
      </p>
      <pre className="commands">
        {`(umask 077; head -c 24 /dev/urandom | base64 > backup.password)
berth backup target set /mnt/backups --password-file backup.password
berth backup schedule nightly --cron "0 3 * * *"`}
      </pre>
      <p>Keep the password outside the cluster. Without it, nothing can be restored.</p>
    </Part>
  );
}
