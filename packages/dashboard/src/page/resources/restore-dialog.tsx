import type { Restoration } from '@berth/client';
import { type ReactElement, useState } from 'react';
import { Confirmation } from '../actions/confirmation.tsx';
import { applyRestore, planRestore, restoreDiff } from '../cluster/restore.ts';
import { useTask } from '../cluster/use-task.ts';
import { isSecret } from '../model/object-yaml.ts';
import { Dialog } from '../shell/dialog.tsx';
import { timeText } from '../timeline/clock-time.ts';
import { Checkbox } from './detail-parts.tsx';
import { TextDiff } from './text-diff.tsx';

interface RestoreDialogProps {
  /** Such as `Deployment web`. */
  readonly title: string;
  readonly path: string;
  readonly version: { readonly revision: number; readonly time: string };
  onClose(): void;
  onRestored(message: string): void;
}

/** Shows what restoring a version would change, and asks for confirmation. */
export function RestoreDialog({ onClose, onRestored, path, title, version }: RestoreDialogProps): ReactElement {
  const first = useTask(`${path} ${version.revision}`, () => planRestore(path, version.revision));
  const [revised, setRevised] = useState<Restoration>();
  const [showSecrets, setShowSecrets] = useState(false);
  const plan = revised ?? (first.kind === 'done' ? first.value : undefined);
  const texts = plan && restoreDiff(plan, { showSecrets });
  const contentNote = plan && contentNoteOf(plan);
  const restore = async (): Promise<void> => {
    if (plan === undefined) return;
    const result = await applyRestore(plan, version.revision);
    if (result.kind === 'written') return onRestored(`${title} was ${result.outcome}. ${contentNote ?? ''}`.trim());
    setRevised(result.plan);
    throw new Error(
      `${title} changed after the diff was shown, so nothing was written. Check the diff and confirm again.`,
    );
  };
  return (
    <Dialog title={`Restore ${title}`} isWide onClose={onClose}>
      <Confirmation
        label="Restore"
        isReady={texts?.before !== texts?.after || plan?.complete !== undefined}
        act={restore}
        onCancel={onClose}
      >
        {first.kind === 'running' && <p role="status">Comparing with the present…</p>}
        {first.kind === 'failed' && (
          <p className="fault" role="alert">
            {first.message}
          </p>
        )}
        {plan === undefined || texts === undefined ? null : (
          <>
            <p>
              {plan.present === undefined
                ? 'The object does not exist now, so it will be created again.'
                : `This compares the present with the version of ${timeText(version.time)}.`}
            </p>
            {plan.note === undefined ? null : <p className="object-notice">Note: {plan.note}.</p>}
            {contentNote === undefined ? null : <p className="object-notice">{contentNote}</p>}
            {isSecret(plan.past) ? (
              <Checkbox label="Show Secret values" checked={showSecrets} onChange={setShowSecrets} />
            ) : null}
            <TextDiff {...texts} label="Changes to the present state" />
          </>
        )}
      </Confirmation>
    </Dialog>
  );
}

/** A namespace is emptied before it is removed, so the revision of its last version has no objects any more. */
function contentNoteOf({ past, path }: Restoration): string | undefined {
  if (!/^\/api\/v1\/namespaces\/[^/]+$/.test(path)) return undefined;
  const command = `berth restore namespace/${past.metadata.name} --content --at TIME`;
  return `This does not restore the objects in the namespace. For those, run "${command}" with a time before their deletion.`;
}
