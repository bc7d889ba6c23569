import { maskedPair } from '@berth/api';
import { prepareRollback, rollbackNotes } from '@berth/compose';
import { type ReactElement, useState } from 'react';
import { Confirmation } from '../actions/confirmation.tsx';
import { useTask } from '../cluster/use-task.ts';
import { Change, Warnings } from '../editor/change-review.tsx';
import { startRelease } from '../editor/release-start.ts';
import { type AppliedStep, titleOf } from '../editor/review.ts';
import { changesOfPlan, deployContext, imageAccess } from '../editor/stack-review.ts';
import { Dialog } from '../shell/dialog.tsx';
import '../style/actions.css';
import '../style/editor.css';

interface Rollback {
  readonly stack: string;
  readonly namespace: string;
  readonly number: number;
}

/** What `berth stack rollback --dry-run` shows. */
async function reviewRollback(rollback: Rollback, signal: AbortSignal) {
  const warnings = new Set<string>();
  const context = deployContext(rollback, ({ text }) => warnings.add(text), signal);
  const prepared = await prepareRollback(context, { ...rollback, ...(await imageAccess(context, { dryRun: true })) });
  const changes = (await changesOfPlan(context, prepared.checked)).changes
    .filter(({ outcome }) => outcome !== 'unchanged')
    .map((change) => {
      const [before, after] = maskedPair(change.before, change.after);
      return { ...change, before, after };
    });
  return { changes, warnings: [...rollbackNotes(prepared), ...warnings] };
}

/** What `berth stack rollback --no-wait` does. Returns its warnings. */
async function rollBack(rollback: Rollback, onProgress: (text: string) => void): Promise<readonly string[]> {
  const steps: AppliedStep[] = [];
  const context = deployContext(rollback, (step) => {
    steps.push(step);
    onProgress(step.text);
  });
  await startRelease(context, async () => {
    const access = await imageAccess(context, { dryRun: false });
    return (await prepareRollback(context, { ...rollback, ...access })).checked;
  });
  return [...new Set(steps.flatMap(({ outcome, text }) => (outcome === 'warning' ? text : [])))];
}

export function RollbackDialog({ onClose, ...rollback }: Rollback & { onClose(): void }): ReactElement {
  const review = useTask('review', (signal) => reviewRollback(rollback, signal));
  const [isWriting, setWriting] = useState(false);
  const [progress, setProgress] = useState('Starting the rollback…');
  const [warnings, setWarnings] = useState<readonly string[]>();
  const act = async (): Promise<void> => {
    setWriting(true);
    setWarnings(await rollBack(rollback, setProgress).finally(() => setWriting(false)));
  };
  // The writes cannot be cancelled, so the dialog stays until their result is known.
  const close = (): void => (isWriting ? undefined : onClose());
  return (
    <Dialog
      title={`Roll ${rollback.stack} back to release ${rollback.number}`}
      isWide={warnings === undefined}
      onClose={close}
    >
      {review.kind === 'running' && <p role="status">Comparing the release with the cluster…</p>}
      {review.kind === 'failed' && (
        <p className="fault" role="alert">
          {review.message}
        </p>
      )}
      {review.kind === 'done' && warnings === undefined && (
        <Confirmation label="Roll back" act={act} onCancel={close}>
          <p>
            Services, routes, schedules and configuration return to this release. The data in volumes stays as it is.
          </p>
          <Warnings texts={review.value.warnings} />
          {review.value.changes.map((change) => (
            <Change
              key={titleOf(change)}
              change={change}
              isOpen={change.kind === 'Deployment' && change.outcome === 'configured'}
              showSecrets={false}
            />
          ))}
          {isWriting && <p role="status">{progress}</p>}
        </Confirmation>
      )}
      {warnings !== undefined && (
        <div className="action-form">
          <p role="status">The server accepted the rollback. The list of releases shows its result.</p>
          <Warnings texts={warnings} />
          <div className="together">
            {/* biome-ignore lint/a11y/noAutofocus: the button that had the focus in this dialog is gone. */}
            <button type="button" autoFocus onClick={onClose}>
              Back to the stack
            </button>
          </div>
        </div>
      )}
    </Dialog>
  );
}
