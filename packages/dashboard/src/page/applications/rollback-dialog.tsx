import { type DeployContext, planRollback } from '@berth/stack';
import { type ReactElement, useState } from 'react';
import { Confirmation } from '../actions/confirmation.tsx';
import { useTask } from '../cluster/use-task.ts';
import { Change, Warnings } from '../editor/change-review.tsx';
import { startRelease, validPlan } from '../editor/release-start.ts';
import { type AppliedStep, outdatedText, titleOf } from '../editor/review.ts';
import { needsConfirmation, StackFindings } from '../editor/stack-findings.tsx';
import { changesOfPlan, deployContext, imageAccess } from '../editor/stack-review.ts';
import type { ShownPlan } from '../model/reviewed-plan.ts';
import { Dialog } from '../shell/dialog.tsx';
import '../style/actions.css';
import '../style/editor.css';

interface Rollback {
  readonly stack: string;
  readonly namespace: string;
  readonly number: number;
}

async function prepare(context: DeployContext, rollback: Rollback, options: { readonly dryRun: boolean }) {
  const { plan } = await planRollback(context, { ...rollback, ...(await imageAccess(context, options)) });
  return await validPlan(context, plan);
}

/** What `berth stack rollback --dry-run` shows. */
async function reviewRollback(rollback: Rollback, options: { readonly dryRun: boolean }, signal: AbortSignal) {
  const warnings = new Set<string>();
  const context = deployContext(rollback, ({ text }) => warnings.add(text), signal);
  const prepared = await prepare(context, rollback, options);
  const changes = (await changesOfPlan(context, prepared.checked)).changes.filter(
    ({ outcome }) => outcome !== 'unchanged',
  );
  return { changes, stack: prepared, warnings: [...warnings] };
}

/** What `berth stack rollback --no-wait` does. Returns its warnings, or undefined if it needs another review. */
async function rollBack(
  rollback: Rollback,
  shown: ShownPlan,
  onProgress: (text: string) => void,
): Promise<readonly string[] | undefined> {
  const steps: AppliedStep[] = [];
  const context = deployContext(rollback, (step) => {
    steps.push(step);
    onProgress(step.text);
  });
  if ((await startRelease(context, { shown }, () => prepare(context, rollback, { dryRun: false }))) === 'outdated')
    return undefined;
  return [...new Set(steps.flatMap(({ outcome, text }) => (outcome === 'warning' ? text : [])))];
}

export function RollbackDialog({ onClose, ...rollback }: Rollback & { onClose(): void }): ReactElement {
  const [round, setRound] = useState(0);
  // The pulls of the first attempt may have changed the plan, so a later review has them too.
  const review = useTask(String(round), (signal) => reviewRollback(rollback, { dryRun: round === 0 }, signal));
  const [isWriting, setWriting] = useState(false);
  const [progress, setProgress] = useState('Starting the rollback…');
  const [warnings, setWarnings] = useState<readonly string[]>();
  const [isAccepted, setAccepted] = useState(false);
  const act = async (shown: ShownPlan): Promise<void> => {
    setWriting(true);
    const result = await rollBack(rollback, shown, setProgress).finally(() => setWriting(false));
    if (result !== undefined) return setWarnings(result);
    setAccepted(false);
    setRound(round + 1);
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
        <Confirmation
          label="Roll back"
          act={() => act(review.value.stack)}
          isReady={isAccepted || needsConfirmation(review.value.stack).length === 0}
          onCancel={close}
        >
          {round > 0 && <p role="alert">{outdatedText}</p>}
          <p>Services, routes, schedules and configuration return to this release. No data in a volume is changed.</p>
          <StackFindings review={review.value.stack} isAccepted={isAccepted} onAccept={setAccepted} />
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
