import type { StatefulSet } from '@berth/api';
import { counted } from '@berth/scenario';
import { type ReactElement, useLayoutEffect, useRef, useState } from 'react';
import { setSpecField } from '../cluster/actions.ts';
import { useAutoscalerWarning } from '../cluster/autoscaler.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { objectPath } from '../model/api-kind.ts';
import type { Consequence } from '../model/consequences.ts';
import { Dialog } from '../shell/dialog.tsx';
import { FailureNote } from '../shell/when-known.tsx';
import type { ActionDialogProps } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

/** Works for every kind that has the scale subresource. */
export function ScaleDialog({ kind, object, onClose }: ActionDialogProps): ReactElement {
  const { name, namespace, uid } = object.metadata;
  const path = `${objectPath(kind, namespace, name)}/scale`;
  const stored = useApiQuery<{ readonly spec?: { readonly replicas?: number } }>(path);
  const [typed, setTyped] = useState<string>();
  const field = useRef<HTMLInputElement>(null);
  const isLoaded = stored.state === 'known';
  // Otherwise a digit that is typed as the number appears would be appended to it.
  useLayoutEffect(() => {
    if (isLoaded && typed === undefined) field.current?.select();
  }, [isLoaded, typed]);
  const current = isLoaded ? (stored.value.spec?.replicas ?? 0) : 0;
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
    ...(autoscaler.state === 'known' && autoscaler.value !== undefined ? [{ text: autoscaler.value }] : []),
    ...(controller === undefined
      ? []
      : [{ text: `The ${controller.kind} ${controller.name} controls this object, and may overwrite your number.` }]),
  ];
  const scale = async (): Promise<void> => {
    await setSpecField(path, uid, 'replicas', replicas);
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
        <FailureNote data={stored} what="the number of replicas" />
        <FailureNote data={autoscaler} what="the autoscalers" />
        {consequences.length > 0 && <ConsequenceList consequences={consequences} />}
      </Confirmation>
    </Dialog>
  );
}
