import { type Restoration, restoredState } from '@berth/api/backup';
import { type ReactElement, useEffect, useState } from 'react';
import { applyRestore, planRestore } from '../cluster/restore.ts';
import { comparedYaml, isSecret } from '../model/object-yaml.ts';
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
  const [plan, setPlan] = useState<Restoration>();
  const [problem, setProblem] = useState<string>();
  const [isBusy, setBusy] = useState(false);
  const [showSecrets, setShowSecrets] = useState(false);
  useEffect(() => {
    planRestore(path, version.revision).then(setPlan, (error: Error) => setProblem(error.message));
  }, [path, version.revision]);
  const restore = async (restoration: Restoration): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    try {
      const result = await applyRestore(restoration, version.revision);
      if (result.kind === 'written') onRestored(`${title} was ${result.outcome}.`);
      else {
        setPlan(result.plan);
        setProblem(
          `${title} changed after the diff was shown, so nothing was written. Check the diff and confirm again.`,
        );
      }
    } catch (error) {
      setProblem(`Not restored: ${(error as Error).message}`);
    }
    setBusy(false);
  };
  const texts = plan && comparedYaml(plan.present && restoredState(plan.present), plan.desired, { showSecrets });
  const hasEffect = texts?.before !== texts?.after || plan?.complete !== undefined;
  return (
    <Dialog title={`Restore ${title}`} isWide onClose={onClose}>
      {plan === undefined && problem === undefined ? <p role="status">Comparing with the present…</p> : null}
      {plan === undefined || texts === undefined ? null : (
        <>
          <p>
            {plan.present === undefined
              ? 'The object does not exist now, so it will be created again.'
              : `This compares the present with the version of ${timeText(version.time)}.`}
          </p>
          {plan.note === undefined ? null : <p className="object-notice">Note: {plan.note}.</p>}
          {isSecret(plan.past) ? (
            <Checkbox label="Show Secret values" checked={showSecrets} onChange={setShowSecrets} />
          ) : null}
          <TextDiff {...texts} label="Changes to the present state" />
        </>
      )}
      {problem === undefined ? null : (
        <p className="fault" role="alert">
          {problem}
        </p>
      )}
      <div className="together">
        {plan !== undefined && hasEffect ? (
          <button type="button" className="strong" aria-busy={isBusy} onClick={() => void restore(plan)}>
            Restore
          </button>
        ) : null}
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </div>
    </Dialog>
  );
}
