import type { Namespace, PersistentVolumeClaim, Pod } from '@berth/api';
import {
  type BackupContents,
  type CopyCaveats,
  hasBackupName,
  qualifiedBackupName,
  restoreWarnings,
  type StoredBackup,
} from '@berth/api/backup';
import { savedClaims, type VolumeNames, volumeNamesOf, withVolumeNames } from '@berth/api/internal';
import { type ReactElement, useState } from 'react';
import { Confirmation, ConsequenceList } from '../actions/confirmation.tsx';
import { apiRequest } from '../cluster/api-request.ts';
import { type BackupPart, readBackup, restoreAs, restoreOver, storedBackupsPath } from '../cluster/backup-requests.ts';
import { useListable } from '../cluster/listable.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { type TaskState, useTask } from '../cluster/use-task.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { agoText } from '../model/volume-backup.ts';
import { Dialog } from '../shell/dialog.tsx';
import '../style/actions.css';

/** What the user has chosen before the dialog opens. */
export interface RestoreStart {
  readonly namespace: string | undefined;
  readonly backup: string;
  readonly target?: string;
  readonly claim?: string;
}

export function useMayRestore(): boolean {
  const can = usePermissions(useViewing().namespace);
  const claims = { group: '', resource: 'persistentvolumeclaims' };
  const needed = [
    { verb: 'create', group: 'berth.dev', resource: 'storedbackups', subresource: 'restore' },
    { ...claims, verb: 'create' },
    { ...claims, verb: 'patch' },
  ];
  return can !== undefined && needed.every(can);
}

interface RestoreDialogProps {
  readonly start: RestoreStart;
  readonly targets: readonly string[];
  onClose(): void;
}

/** Restores the data of one claim, into a new claim or over the present data. */
export function RestoreDialog({ onClose, start, targets }: RestoreDialogProps): ReactElement {
  const nowMs = useClock();
  const [chosen, setChosen] = useState(start);
  const namespaces = useListable<Namespace>(start.namespace === undefined ? 'namespaces' : '', undefined).items;
  const { namespace, target = targets[0] ?? 'default' } = chosen;
  const listed = useTask(namespace && `${namespace} ${target}`, (signal) =>
    apiRequest<{ readonly items: readonly StoredBackup[] }>(storedBackupsPath(namespace, target), { signal }),
  );
  const backups = listed.kind === 'done' ? listed.value.items.toSorted((a, b) => b.time.localeCompare(a.time)) : [];
  const nameOf = (one: StoredBackup): string =>
    backups.some((other) => other !== one && other.name === one.name) ? qualifiedBackupName(one) : one.name;
  const selected = backups.find((each) => hasBackupName(each, chosen.backup)) ?? backups[0];
  const backup = selected && nameOf(selected);
  const part = namespace === undefined || backup === undefined ? undefined : { namespace, target, backup };
  const contents = useTask(part && JSON.stringify(part), (signal) => readBackup(part as BackupPart, {}, signal));
  const claims = contents.kind === 'done' ? Object.keys({ ...contents.value.sources, ...contents.value.failed }) : [];
  // Never switch to another claim than the one that the user came for.
  const claim = start.claim ?? claims.find((name) => name === chosen.claim) ?? claims[0];
  const names = volumeNamesOf(contents.kind === 'done' ? savedClaims(contents.value) : []);
  const labelOf = (name: string): string => names.get(`${namespace}/${name}`) ?? name;
  const obstacle =
    namespace === undefined ? 'Select the namespace of the claim.' : obstacleOf(listed, backup, contents, claim);
  return (
    <Dialog
      title={start.claim === undefined ? 'Restore a volume' : `Restore ${labelOf(start.claim)}`}
      onClose={onClose}
    >
      <div className="restore-choices">
        {start.namespace === undefined && (
          <Choice
            label="Namespace"
            value={namespace ?? ''}
            options={['', ...namespaces.map(({ metadata }) => metadata.name)]}
            onChoose={(name) => setChosen({ ...chosen, namespace: name || undefined })}
          />
        )}
        {targets.length > 1 && (
          <Choice
            label="Target"
            value={target}
            options={targets}
            onChoose={(name) => setChosen({ ...chosen, target: name })}
          />
        )}
        {backup !== undefined && (
          <Choice
            label="Backup"
            value={backup}
            options={[...new Set(backups.map(nameOf))]}
            textOf={(name) =>
              `${name} (${agoText(backups.find((each) => hasBackupName(each, name))?.time ?? '', nowMs)})`
            }
            onChoose={(name) => setChosen({ ...chosen, backup: name })}
          />
        )}
        {start.claim === undefined && claim !== undefined && (
          <Choice
            label="Claim"
            value={claim}
            options={claims}
            textOf={labelOf}
            onChoose={(name) => setChosen({ ...chosen, claim: name })}
          />
        )}
      </div>
      {obstacle === undefined && part !== undefined && claim !== undefined && contents.kind === 'done' ? (
        <RestoreForm
          key={JSON.stringify([part, claim])}
          part={part}
          claim={claim}
          names={names}
          time={contents.value.time}
          caveats={contents.value.caveats?.[claim] ?? {}}
          onClose={onClose}
        />
      ) : (
        <p role="status">{obstacle}</p>
      )}
      {part === undefined ? null : (
        <small>
          To restore all objects of the namespace, run{' '}
          <code>{`berth backup restore ${part.backup} -n ${part.namespace}${target === 'default' ? '' : ` --target ${target}`}`}</code>
        </small>
      )}
    </Dialog>
  );
}

function obstacleOf(
  listed: TaskState<unknown>,
  backup: string | undefined,
  contents: TaskState<BackupContents>,
  claim: string | undefined,
): string | undefined {
  if (listed.kind !== 'done')
    return listed.kind === 'failed' ? `The target could not be read: ${listed.message}` : 'Reading the target…';
  if (backup === undefined) return 'The target has no backup of this namespace.';
  if (contents.kind !== 'done')
    return contents.kind === 'failed' ? `The backup could not be read: ${contents.message}` : 'Reading the backup…';
  if (claim === undefined) return 'This backup has no volume of the namespace.';
  const { failed, sources } = contents.value;
  if (Object.hasOwn(sources, claim)) return undefined;
  return `This backup has no data of ${claim}${Object.hasOwn(failed, claim) ? `: ${failed[claim]}` : '.'}`;
}

interface ChoiceProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly string[];
  textOf?(option: string): string;
  onChoose(option: string): void;
}

function Choice({ label, onChoose, options, textOf = String, value }: ChoiceProps): ReactElement {
  return (
    <label>
      {label}
      <select value={value} onChange={({ target }) => onChoose(target.value)}>
        {options.map((option) => (
          <option key={option} value={option}>
            {textOf(option)}
          </option>
        ))}
      </select>
    </label>
  );
}

interface RestoreFormProps {
  readonly part: BackupPart;
  readonly claim: string;
  readonly names: VolumeNames;
  /** When the backup began. */
  readonly time: string;
  readonly caveats: CopyCaveats;
  onClose(): void;
}

function RestoreForm({ caveats, claim, names, onClose, part, time }: RestoreFormProps): ReactElement {
  const nowMs = useClock();
  const claims = useListable<PersistentVolumeClaim>('persistentvolumeclaims', part.namespace);
  const pods = useListable<Pod>('pods', part.namespace);
  const [wantsReplace, setReplace] = useState(false);
  const [typedName, setName] = useState<string>();
  const present = claims.items.find(({ metadata }) => metadata.name === claim);
  const replaced = wantsReplace ? present : undefined;
  const name = typedName ?? (present === undefined ? claim : `${claim}-restored`);
  const users = pods.items
    .filter(({ spec }) => spec.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === claim))
    .map(({ metadata }) => metadata.name);
  const label = names.get(`${part.namespace}/${claim}`) ?? claim;
  const when = `${time} (${agoText(time, nowMs)})`;
  const consequences =
    replaced === undefined
      ? [
          {
            isDataLoss: false,
            text: `Nothing is lost. The new claim gets the data of ${when} when its first pod is scheduled.`,
          },
        ]
      : [
          { isDataLoss: true, text: `Everything that was written to ${label} since ${when} will be lost.` },
          ...(users.length === 0
            ? []
            : [
                {
                  isDataLoss: false,
                  names: users,
                  text: 'Its pods are deleted once the data is ready, and their controller creates new ones.',
                },
              ]),
        ];
  const isForItsPods = replaced !== undefined || name.trim() === claim;
  const warnings = restoreWarnings(new Map([[claim, isForItsPods ? caveats : { ...caveats, usedWith: [] }]])).map(
    (warning) => ({ isDataLoss: true, text: `Warning: ${withVolumeNames(warning, names, part.namespace)}.` }),
  );
  return (
    <Confirmation
      label={replaced === undefined ? 'Create the claim' : 'Replace the data'}
      isReady={claims.state === 'current' && (replaced !== undefined || name.trim() !== '')}
      nameToType={replaced && label}
      onCancel={onClose}
      act={async () => {
        await (replaced === undefined
          ? restoreAs(part, claim, name.trim())
          : restoreOver(part, claim, replaced.metadata.uid));
        onClose();
      }}
    >
      {present !== undefined && (
        <fieldset className="restore-modes">
          <legend className="unseen">Destination</legend>
          {[false, true].map((replaces) => (
            <label key={String(replaces)}>
              <input
                type="radio"
                name="destination"
                checked={wantsReplace === replaces}
                onChange={() => setReplace(replaces)}
              />
              {replaces ? `Replace the data of ${label}` : 'Restore into a new claim'}
            </label>
          ))}
        </fieldset>
      )}
      {replaced === undefined && (
        <label>
          Name of the new claim
          <input autoComplete="off" spellCheck={false} value={name} onChange={({ target }) => setName(target.value)} />
        </label>
      )}
      <ConsequenceList consequences={[...warnings, ...consequences]} />
    </Confirmation>
  );
}
