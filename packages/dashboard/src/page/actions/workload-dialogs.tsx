import type { ControllerRevision, ReplicaSet, StatefulSet, Stored } from '@berth/api';
import { counted } from '@berth/scenario';
import { type ReactElement, useLayoutEffect, useRef, useState } from 'react';
import { patchObject, restart } from '../cluster/actions.ts';
import { apiRequest } from '../cluster/api-request.ts';
import { useAutoscalerWarning } from '../cluster/autoscaler.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useClock, useObjectsAt } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import { objectPath } from '../model/api-kind.ts';
import type { Consequence } from '../model/consequences.ts';
import { type RolledKind, rolloutsOf } from '../model/rollouts.ts';
import { Dialog } from '../shell/dialog.tsx';
import { FieldChanges } from '../shell/field-changes.tsx';
import type { ActionDialogProps } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

/** Works for every kind that has the scale subresource. */
export function ScaleDialog({ kind, object, onClose }: ActionDialogProps): ReactElement {
  const { name, namespace } = object.metadata;
  const path = `${objectPath(kind, namespace, name)}/scale`;
  const { problem, value } = useApiQuery<{ readonly spec?: { readonly replicas?: number } }>(path);
  const [typed, setTyped] = useState<string>();
  const field = useRef<HTMLInputElement>(null);
  const isLoaded = value !== undefined;
  // Otherwise a digit that is typed as the number appears would be appended to it.
  useLayoutEffect(() => {
    if (isLoaded && typed === undefined) field.current?.select();
  }, [isLoaded, typed]);
  const current = value?.spec?.replicas ?? 0;
  const text = typed ?? (isLoaded ? String(current) : '');
  const replicas = text === '' ? current : Number(text);
  const autoscaler = useAutoscalerWarning(kind, object);
  const { spec } = object as Partial<StatefulSet>;
  const losesClaims =
    replicas < current &&
    spec?.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete' &&
    (spec.volumeClaimTemplates ?? []).length > 0;
  const controller = object.metadata.ownerReferences?.find((owner) => owner.controller);
  const consequences: readonly Consequence[] = [
    ...(losesClaims
      ? [
          {
            text: `Deletes the claims of ${counted(current - replicas, 'replica')}, because the retention policy whenScaled is Delete.`,
            isDataLoss: true,
          },
        ]
      : []),
    ...(replicas === 0 && current > 0 ? [{ text: 'Stops all replicas.' }] : []),
    ...(autoscaler === undefined ? [] : [{ text: autoscaler }]),
    ...(controller === undefined
      ? []
      : [{ text: `The ${controller.kind} ${controller.name} controls this object, and may overwrite your number.` }]),
  ];
  const scale = async (): Promise<void> => {
    await apiRequest(path, {
      method: 'PATCH',
      contentType: 'application/merge-patch+json',
      body: { spec: { replicas } },
    });
    onClose();
  };
  return (
    <Dialog title={`Scale ${kind.kind} ${name}`} onClose={onClose}>
      <Confirmation
        label="Scale"
        isReady={isLoaded}
        nameToType={losesClaims ? name : undefined}
        act={scale}
        onCancel={onClose}
      >
        <label>
          Replicas
          <input
            ref={field}
            data-autofocus
            type="number"
            min={0}
            max={10_000}
            required
            value={text}
            onChange={({ target }) => setTyped(target.value)}
          />
        </label>
        {problem !== undefined && <p className="fault">{problem}</p>}
        {consequences.length > 0 && <ConsequenceList consequences={consequences} />}
      </Confirmation>
    </Dialog>
  );
}

interface Rolled {
  readonly spec?: Pick<StatefulSet['spec'], 'template' | 'updateStrategy'> & {
    readonly paused?: boolean;
    readonly strategy?: { readonly type?: string };
  };
}

/** What happens when the pod template changes. */
function replacement({ spec }: Rolled): readonly Consequence[] {
  const strategy = (spec?.strategy ?? spec?.updateStrategy)?.type;
  const names = (spec?.template.spec?.volumes ?? [])
    .filter(({ emptyDir }) => emptyDir !== undefined)
    .map(({ name }) => name);
  const text =
    spec?.paused === true
      ? 'The rollout is paused, so no replica is replaced until it is resumed.'
      : strategy === 'Recreate'
        ? 'Stops all replicas before it starts new ones, so the application is down meanwhile.'
        : strategy === 'OnDelete'
          ? 'The update strategy is OnDelete, so a replica is replaced only when you delete it.'
          : 'Replaces all replicas with a rolling update.';
  return [
    { text },
    ...(names.length === 0 ? [] : [{ text: 'The new replicas start with empty emptyDir volumes.', names }]),
  ];
}

export function RestartDialog({ kind, object, onClose }: ActionDialogProps): ReactElement {
  const { name, namespace } = object.metadata;
  const act = (): Promise<void> =>
    restart({ kind: kind.resource as RolledKind, name, namespace }, Date.now()).then(onClose);
  return (
    <Dialog title={`Restart ${kind.kind} ${name}`} onClose={onClose}>
      <Confirmation label="Restart" act={act} onCancel={onClose}>
        <ConsequenceList consequences={replacement(object as Rolled)} />
      </Confirmation>
    </Dialog>
  );
}

export function RollbackDialog({ kind, object, onClose }: ActionDialogProps): ReactElement {
  const { name, namespace } = object.metadata;
  const resource = kind.resource as RolledKind;
  const isDeployment = resource === 'deployments';
  const sets = useObjectsAt<Stored<ReplicaSet>>(isDeployment ? pathOfKind('replicasets', namespace) : undefined);
  const revisions = useObjectsAt<Stored<ControllerRevision>>(
    isDeployment ? undefined : pathOfKind('controllerrevisions', namespace),
  );
  const [number, setNumber] = useState<number>();
  const nowMs = useClock();
  const { problem, state } = isDeployment ? sets : revisions;
  const workloads = { deployments: [], statefulsets: [], daemonsets: [], [resource]: [object] };
  const [rollout] = rolloutsOf({
    ...workloads,
    pods: [],
    replicasets: sets.items,
    controllerrevisions: revisions.items,
  });
  const { current, earlier = [] } = rollout ?? {};
  const chosen = earlier.find((revision) => revision.number === number) ?? earlier[0];
  const rollBack = async (): Promise<void> => {
    if (chosen === undefined) return;
    await patchObject({ kind: resource, name, namespace }, chosen.rollbackPatch.form, chosen.rollbackPatch.body);
    onClose();
  };
  return (
    <Dialog title={`Roll back ${kind.kind} ${name}`} onClose={onClose}>
      <Confirmation label="Roll back" isReady={chosen !== undefined} act={rollBack} onCancel={onClose}>
        {chosen === undefined ? (
          <p role="status">
            {state === 'loading' ? 'Loading the revisions…' : (problem ?? 'There is no earlier revision.')}
          </p>
        ) : (
          <>
            <div>
              <p>The current revision, {current?.number}, changed:</p>
              <FieldChanges fields={current?.changes ?? []} />
            </div>
            <fieldset>
              <legend>Roll back to</legend>
              {earlier.map((revision) => (
                <label key={revision.name} className="revision-choice">
                  <input
                    type="radio"
                    name="revision"
                    checked={revision === chosen}
                    onChange={() => setNumber(revision.number)}
                  />
                  <span>
                    Revision {revision.number} <small>created {ageText(revision.createdAt, nowMs)} ago</small>
                    <br />
                    <span className="images">{revision.images.join(', ')}</span>
                  </span>
                </label>
              ))}
            </fieldset>
            <ConsequenceList consequences={replacement(object as Rolled)} />
          </>
        )}
      </Confirmation>
    </Dialog>
  );
}
