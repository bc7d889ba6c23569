import type { ObjectList, PodTemplateSpec } from '@berth/api';
import { canarySteps } from '@berth/api/rollout';
import { podSelection } from '@berth/client';
import { type ReactElement, useState } from 'react';
import { pathOfObject, setTemplate } from '../cluster/actions.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { type TaskState, useTask } from '../cluster/use-task.ts';
import { useClock } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import type { Consequence } from '../model/consequences.ts';
import {
  type Revision,
  type Rolled,
  type RolledKind,
  type Rollout,
  revisionText,
  rollbackTarget,
  rolloutsOf,
  standingTexts,
  substituteOf,
  templateChanges,
} from '../model/rollouts.ts';
import { Dialog } from '../shell/dialog.tsx';
import { FieldChanges } from '../shell/field-changes.tsx';
import type { ActionDialogProps, ActionSubject } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

/** The workload and its revisions as they are when the dialog opens. The action applies to this state only. */
function useRolloutSnapshot({ kind, object }: ActionSubject): TaskState<Rollout> {
  const { name, namespace, uid } = object.metadata;
  const resource = kind.resource as RolledKind;
  return useTask(uid, async (signal) => {
    const client = jsonClient({ signal });
    const live = await client.json<Rolled>({ path: pathOfObject({ kind: resource, name, namespace }) });
    const revisionKind = resource === 'deployments' ? 'replicasets' : 'controllerrevisions';
    const { items } = await client.json<ObjectList<unknown>>({
      path: pathOfKind(revisionKind, namespace),
      query: podSelection(live) ?? {},
    });
    const none = {
      deployments: [],
      statefulsets: [],
      daemonsets: [],
      replicasets: [],
      controllerrevisions: [],
      pods: [],
    };
    const [rollout] = rolloutsOf({ ...none, [resource]: [live], [revisionKind]: items });
    if (rollout === undefined || live.metadata.uid !== uid)
      throw new Error(`${name} has been replaced by another object`);
    return rollout;
  });
}

function SnapshotState({ task }: { readonly task: TaskState<Rollout> }): ReactElement | null {
  if (task.kind === 'done') return null;
  return (
    <p role="status">
      {task.kind === 'running' ? 'Loading the revisions…' : `Could not load the revisions: ${task.message}`}
    </p>
  );
}

/** What happens when the workload gets this template. */
function replacement({ metadata, spec }: Rolled, template: PodTemplateSpec): readonly Consequence[] {
  const { paused, strategy, updateStrategy } = spec as { readonly paused?: boolean } & Partial<
    Record<'strategy' | 'updateStrategy', { readonly type?: string }>
  >;
  const type = (strategy ?? updateStrategy)?.type;
  const names = (template.spec?.volumes ?? []).filter(({ emptyDir }) => emptyDir !== undefined).map(({ name }) => name);
  const text =
    paused === true
      ? 'The rollout is paused, so no replica is replaced until it is resumed.'
      : type === 'Recreate'
        ? 'Stops all replicas before it starts new ones, so the application is down meanwhile.'
        : type === 'OnDelete'
          ? 'The update strategy is OnDelete, so a replica is replaced only when you delete it.'
          : canarySteps(metadata).length > 0
            ? 'Replaces the replicas with a rollout, which can stop at the canary steps.'
            : 'Replaces all replicas with a rolling update.';
  return [
    { text },
    ...(names.length === 0 ? [] : [{ text: 'The new replicas start with empty emptyDir volumes.', names }]),
  ];
}

/** Restarts the version that runs. Unlike `kubectl rollout restart`, it does not try a rejected template again. */
export function RestartDialog({ onClose, ...subject }: ActionDialogProps): ReactElement {
  const task = useRolloutSnapshot(subject);
  const rollout = task.kind === 'done' ? task.value : undefined;
  const restart = async (): Promise<void> => {
    if (rollout === undefined) return;
    const template = restartedTemplate(rollout);
    const annotations = {
      ...template.metadata?.annotations,
      'kubectl.kubernetes.io/restartedAt': new Date().toISOString(),
    };
    await setTemplate(rollout, { ...template, metadata: { ...template.metadata, annotations } });
    onClose();
  };
  return (
    <Dialog title={`Restart ${subject.kind.kind} ${subject.object.metadata.name}`} onClose={onClose}>
      <Confirmation label="Restart" isReady={rollout !== undefined} act={restart} onCancel={onClose}>
        <SnapshotState task={task} />
        {rollout && (
          <ConsequenceList
            consequences={[...restartNotes(rollout), ...replacement(rollout.object, restartedTemplate(rollout))]}
          />
        )}
      </Confirmation>
    </Dialog>
  );
}

function restartedTemplate(rollout: Rollout): PodTemplateSpec {
  return substituteOf(rollout)?.template ?? rollout.object.spec.template;
}

function restartNotes(rollout: Rollout): readonly Consequence[] {
  const { current, earlier, state } = rollout;
  const substitute = substituteOf(rollout);
  if (current === undefined) return [];
  if (substitute !== undefined)
    return [{ text: `Restarts ${revisionText(substitute)}. Its template replaces that of ${revisionText(current)}.` }];
  if (state === 'aborted' || state === 'rolledBack') return [{ text: `Tries ${revisionText(current)} again.` }];
  const isOpen = state !== 'done' && earlier.some(({ standing }) => standing === 'stable');
  return isOpen ? [{ text: `Begins the unfinished rollout of ${revisionText(current)} again.` }] : [];
}

export function RollbackDialog({ onClose, ...subject }: ActionDialogProps): ReactElement {
  const task = useRolloutSnapshot(subject);
  const rollout = task.kind === 'done' ? task.value : undefined;
  const [picked, setPicked] = useState<Revision>();
  const chosen = picked ?? (rollout && rollbackTarget(rollout));
  const rollBack = async (): Promise<void> => {
    if (rollout === undefined || chosen === undefined) return;
    await setTemplate(rollout, chosen.template);
    onClose();
  };
  return (
    <Dialog title={`Roll back ${subject.kind.kind} ${subject.object.metadata.name}`} onClose={onClose}>
      <Confirmation label="Roll back" isReady={chosen !== undefined} act={rollBack} onCancel={onClose}>
        <SnapshotState task={task} />
        {rollout?.earlier.length === 0 && <p role="status">There is no earlier revision.</p>}
        {rollout !== undefined && rollout.earlier.length > 0 && (
          <fieldset>
            <legend>Roll back to</legend>
            {rollout.earlier.map((revision) => (
              <RevisionChoice
                key={revision.name}
                revision={revision}
                isChosen={revision === chosen}
                onChoose={() => setPicked(revision)}
              />
            ))}
          </fieldset>
        )}
        {rollout !== undefined && chosen !== undefined && (
          <>
            <section aria-label="Changes">
              <p>Rolling back to revision {chosen.number} changes:</p>
              <FieldChanges fields={templateChanges(rollout.object.spec.template, chosen.template)} />
            </section>
            <ConsequenceList consequences={replacement(rollout.object, chosen.template)} />
          </>
        )}
      </Confirmation>
    </Dialog>
  );
}

function RevisionChoice({
  isChosen,
  onChoose,
  revision,
}: {
  readonly revision: Revision;
  readonly isChosen: boolean;
  onChoose(): void;
}): ReactElement {
  const { createdAt, images, isBarred, number, standing } = revision;
  const nowMs = useClock();
  return (
    <label className="revision-choice">
      <input type="radio" name="revision" checked={isChosen} disabled={isBarred} onChange={onChoose} />
      <span>
        Revision {number} <small>created {ageText(createdAt, nowMs)} ago</small>{' '}
        {standing !== undefined && (
          <small className="standing" data-standing={standing}>
            {standingTexts[standing]}
          </small>
        )}
        <br />
        <span className="images">{images.join(', ')}</span>
      </span>
    </label>
  );
}
