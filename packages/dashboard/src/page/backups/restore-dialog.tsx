import {
  type Namespace,
  type PersistentVolumeClaim,
  type Pod,
  savedClaims,
  type VolumeNames,
  volumeNamesOf,
  withVolumeNames,
} from '@berth/api';
import {
  type BackupContents,
  type CopyCaveats,
  hasBackupName,
  qualifiedBackupName,
  restoreWarnings,
  type StoredBackup,
} from '@berth/api/backup';
import { type ReactElement, useState } from 'react';
import { Confirmation, ConsequenceList } from '../actions/confirmation.tsx';
import { apiRequest, messageOf } from '../cluster/api-request.ts';
import { type BackupPart, readBackup, restoreAs, restoreOver, storedBackupsPath } from '../cluster/backup-requests.ts';
import { useListable } from '../cluster/listable.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { type TaskState, useTask } from '../cluster/use-task.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { type BackupChoice, chosenBackup } from '../model/backup-list.ts';
import { allKnown } from '../model/known.ts';
import { agoText } from '../model/volume-backup.ts';
import { Dialog } from '../shell/dialog.tsx';
import { UnknownNote, WhenKnown } from '../shell/when-known.tsx';
import '../style/actions.css';

/** What the user has chosen before the dialog opens. */
export interface RestoreStart extends BackupChoice {
  readonly namespace: string | undefined;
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
  const namespaces = useListable<Namespace>(start.namespace === undefined ? 'namespaces' : '', undefined);
  const { namespace } = chosen;
  const listed = useTask(namespace, (signal) => readTargets(namespace, targets, signal));
  const all = listed.kind === 'done' ? listed.value.backups : [];
  const selected = chosenBackup(all, chosen);
  const target = selected?.target ?? chosen.target ?? targets[0] ?? 'default';
  const backups = all.filter((each) => each.target === target);
  const nameOf = (one: StoredBackup): string =>
    backups.some((other) => other !== one && other.name === one.name) ? qualifiedBackupName(one) : one.name;
  const backup = selected && nameOf(selected);
  const part = namespace === undefined || backup === undefined ? undefined : { namespace, target, backup };
  const contents = useTask(part && JSON.stringify(part), (signal) => readBackup(part as BackupPart, {}, signal));
  const claims = contents.kind === 'done' ? Object.keys({ ...contents.value.sources, ...contents.value.failed }) : [];
  // Never switch to another claim than the one that the user came for.
  const claim = start.claim ?? claims.find((name) => name === chosen.claim) ?? claims[0];
  const names = volumeNamesOf(contents.kind === 'done' ? savedClaims(contents.value) : []);
  const labelOf = (name: string): string => names.get(`${namespace}/${name}`) ?? name;
  const obstacle =
    namespace === undefined
      ? 'Select the namespace of the claim.'
      : backup === undefined
        ? backupObstacle(listed, chosen)
        : claimObstacle(contents, claim);
  return (
    <Dialog
      title={start.claim === undefined ? 'Restore a volume' : `Restore ${labelOf(start.claim)}`}
      onClose={onClose}
    >
      <div className="restore-choices">
        {start.namespace === undefined && (
          <WhenKnown data={namespaces} what="the namespaces">
            {(list) => (
              <Choice
                label="Namespace"
                value={namespace ?? ''}
                options={['', ...list.map(({ metadata }) => metadata.name)]}
                onChoose={(name) => setChosen({ ...chosen, namespace: name || undefined })}
              />
            )}
          </WhenKnown>
        )}
        {targets.length > 1 && (
          <Choice
            label="Target"
            value={target}
            options={targets}
            onChoose={(name) => setChosen({ ...chosen, target: name, backup: undefined })}
          />
        )}
        {backups.length > 0 && (
          <Choice
            label="Backup"
            value={backup ?? ''}
            options={[...(backup === undefined ? [''] : []), ...new Set(backups.map(nameOf))]}
            textOf={(name) =>
              name && `${name} (${agoText(backups.find((each) => hasBackupName(each, name))?.time ?? '', nowMs)})`
            }
            onChoose={(name) => setChosen({ ...chosen, target, backup: name, time: undefined })}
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

interface TargetContents {
  /** The newest first. */
  readonly backups: readonly StoredBackup[];
  /** A sentence for each target that could not be read. */
  readonly failures: readonly string[];
}

/** A claim does not record the target of its last backup, so all are read. */
async function readTargets(
  namespace: string | undefined,
  targets: readonly string[],
  signal: AbortSignal,
): Promise<TargetContents> {
  const failures: string[] = [];
  const lists = targets.map((target) =>
    apiRequest<{ readonly items: readonly StoredBackup[] }>(storedBackupsPath(namespace, target), { signal }).then(
      ({ items }) => items.map((each) => ({ ...each, target })),
      (error: unknown) => {
        failures.push(`The target ${target} could not be read: ${messageOf(error)}.`);
        return [];
      },
    ),
  );
  return { backups: (await Promise.all(lists)).flat().toSorted((a, b) => b.time.localeCompare(a.time)), failures };
}

function backupObstacle(listed: TaskState<TargetContents>, { backup }: BackupChoice): string {
  if (listed.kind !== 'done') return listed.kind === 'failed' ? listed.message : 'Reading the targets…';
  const missing = backup === undefined ? [] : [`The backup ${backup} was not found.`];
  return [...missing, ...listed.value.failures, 'Choose a backup.'].join(' ');
}

function claimObstacle(contents: TaskState<BackupContents>, claim: string | undefined): string | undefined {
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
  const lists = allKnown({
    claims: useListable<PersistentVolumeClaim>('persistentvolumeclaims', part.namespace),
    pods: useListable<Pod>('pods', part.namespace),
  });
  // The services of a stack would not use a new claim.
  const isOfStack = names.has(`${part.namespace}/${claim}`);
  const [wantsReplace, setReplace] = useState(isOfStack);
  const [typedName, setName] = useState<string>();
  if (lists.state !== 'known') return <UnknownNote data={lists} what="the claims and their pods" />;
  const { claims, pods } = lists.value;
  const present = claims.find(({ metadata }) => metadata.name === claim);
  const replaced = wantsReplace ? present : undefined;
  const name = typedName ?? (present === undefined ? claim : `${claim}-restored`);
  const users = pods
    .filter(({ spec }) => spec.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === claim))
    .map(({ metadata }) => metadata.name);
  const label = names.get(`${part.namespace}/${claim}`) ?? claim;
  const when = `${time} (${agoText(time, nowMs)})`;
  const consequences =
    replaced === undefined
      ? [
          {
            isDataLoss: false,
            text: `Nothing is lost. The new claim gets the data of ${when} when its first pod is scheduled. Until then, backups of the namespace are incomplete.`,
          },
          ...(isOfStack && name.trim() !== claim
            ? [
                {
                  isDataLoss: false,
                  text: `The stack keeps its present data. To use the restored data, declare the volume with "external: true" and "name: ${name.trim()}" in the Compose file, and deploy it.`,
                },
              ]
            : []),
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
      isReady={replaced !== undefined || name.trim() !== ''}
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
