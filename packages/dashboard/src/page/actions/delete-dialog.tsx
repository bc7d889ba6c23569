import type { ReactElement } from 'react';
import { lookUp } from '../cluster/actions.ts';
import { ApiError, apiRequest } from '../cluster/api-request.ts';
import { deletionConsequences } from '../cluster/deletion-consequences.ts';
import { useApiKinds } from '../cluster/discovery.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useTask } from '../cluster/use-task.ts';
import { confirmedWrite } from '../cluster/write-result.ts';
import { objectPath, objectRoute } from '../model/api-kind.ts';
import { announce } from '../shell/announcement.tsx';
import { Dialog } from '../shell/dialog.tsx';
import type { ActionDialogProps } from './action-subject.ts';
import { Confirmation, ConsequenceList } from './confirmation.tsx';

/** Says what a deletion would remove, and then deletes exactly the object that was shown. */
export function DeleteDialog({ kind, object, onClose, routing }: ActionDialogProps): ReactElement {
  const { name, namespace, uid } = object.metadata;
  const isNamespace = kind.id === 'namespaces';
  const kinds = useApiKinds();
  const can = usePermissions(isNamespace ? name : namespace);
  const check = useTask(kinds && can && uid, (signal) =>
    deletionConsequences({ kind, object, kinds: kinds ?? [], can: can ?? (() => false), signal }),
  );
  const losesData =
    check.kind === 'failed' || (check.kind === 'done' && check.value.some(({ isDataLoss }) => isDataLoss));
  const remove = async (): Promise<void> => {
    const address = location.hash;
    const body = { preconditions: { uid }, propagationPolicy: 'Background' };
    const path = objectPath(kind, namespace, name);
    const isGone = async (): Promise<boolean> => {
      const live = await lookUp(path);
      return live?.metadata.uid !== uid || live.metadata.deletionTimestamp !== undefined;
    };
    await confirmedWrite<unknown>(() => apiRequest(path, { method: 'DELETE', body }), isGone).catch(
      (error: unknown) => {
        if (error instanceof ApiError && error.code === 409 && /uid/i.test(error.message))
          throw new Error(`Nothing was deleted, because ${name} has been replaced by another object of the same name.`);
        if (!(error instanceof ApiError) || error.code !== 404) throw error;
      },
    );
    onClose();
    const { chosen, view } = routing.route;
    // The user can have opened another page while the request was pending.
    if (chosen.includes(name) && location.hash === address)
      routing.go({ chosen: view === 'resources' ? [kind.id] : [] });
    const href = routing.href({ view: 'resources', chosen: [...objectRoute(kind.id, namespace, name), 'history'] });
    announce({ text: `${kind.kind} ${name} was deleted.`, link: { text: 'Open its history to restore it', href } });
  };
  return (
    <Dialog title={`Delete ${kind.kind} ${name}`} onClose={onClose}>
      <Confirmation
        label="Delete"
        isReady={check.kind !== 'running'}
        nameToType={isNamespace || losesData ? name : undefined}
        act={remove}
        onCancel={onClose}
      >
        <div role="status">
          {check.kind === 'running' && <p>Checking what will be lost…</p>}
          {check.kind === 'failed' && <p className="fault">What will be lost is unknown: {check.message}</p>}
          {check.kind === 'done' &&
            (check.value.length === 0 ? (
              <p>No other object is deleted.</p>
            ) : (
              <ConsequenceList consequences={check.value} />
            ))}
        </div>
      </Confirmation>
    </Dialog>
  );
}
