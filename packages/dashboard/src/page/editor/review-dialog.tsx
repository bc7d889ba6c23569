import { counted } from '@berth/scenario';
import { type ReactElement, useEffect, useState } from 'react';
import { refreshApiKinds } from '../cluster/discovery.ts';
import { useTask } from '../cluster/use-task.ts';
import { isUnanswered, writeErrorText } from '../cluster/write-result.ts';
import { type ApiKind, findKind, objectRoute } from '../model/api-kind.ts';
import type { MergeChoices } from '../model/concurrent-merge.ts';
import type { TextProblem } from '../model/text-problem.ts';
import { Dialog } from '../shell/dialog.tsx';
import { Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { ChangeReview } from './change-review.tsx';
import { ConflictForm } from './conflict-form.tsx';
import { type AppliedStep, outdatedText, type ReadyReview, type Reviewer, titleOf } from './review.ts';

interface ReviewDialogProps {
  readonly review: Reviewer;
  readonly kinds: readonly ApiKind[];
  readonly routing: Routing;
  /** Called as soon as everything is applied. */
  onApplied(): void;
  /** Closes the dialog after everything was applied. */
  onDone(): void;
  /** Closes it otherwise, with the problems that the server found. */
  onClose(problems: readonly TextProblem[]): void;
}

interface Progress extends Pick<ReadyReview, 'changes' | 'subject'> {
  readonly steps: readonly AppliedStep[];
  readonly state: 'applying' | 'applied' | 'partial' | 'stopped' | 'unknown';
}

const titles: Readonly<Record<Progress['state'], string>> = {
  applying: 'Applying',
  applied: 'Applied',
  partial: 'Not everything was applied',
  stopped: 'Applying failed',
  unknown: 'The result is unknown',
};

/** Leads from the dry run through conflicts and the plan to the result. */
export function ReviewDialog({ kinds, onApplied, onClose, onDone, review, routing }: ReviewDialogProps): ReactElement {
  const [{ choices, round }, setAttempt] = useState<{ readonly round: number; readonly choices: MergeChoices }>({
    round: 0,
    choices: new Map(),
  });
  const [progress, setProgress] = useState<Progress>();
  const [isOutdated, setOutdated] = useState(false);
  const task = useTask(String(round), (signal) => review(choices, signal));
  const result = task.kind === 'done' ? task.value : undefined;
  const subject = result?.kind === 'ready' ? result.subject : undefined;
  useEffect(() => {
    if (result?.kind === 'rejected') onClose(result.problems);
  }, [result, onClose]);
  const reviewAgain = (more: MergeChoices = new Map()): void =>
    setAttempt({ round: round + 1, choices: new Map([...choices, ...more]) });
  const apply = async (ready: ReadyReview): Promise<void> => {
    const steps: AppliedStep[] = [];
    const show = (state: Progress['state']): void => setProgress({ ...ready, steps: [...steps], state });
    show('applying');
    const outcome = await ready
      .apply((step) => {
        steps.push(step);
        show('applying');
      })
      .catch((error: unknown) => {
        steps.push({ outcome: 'failed', text: writeErrorText(error) });
        return isUnanswered(error) ? 'unknown' : 'stopped';
      });
    if (outcome === 'outdated') {
      setProgress(undefined);
      setOutdated(true);
      return reviewAgain();
    }
    const state =
      outcome !== 'finished' ? outcome : steps.some((step) => step.outcome === 'failed') ? 'partial' : 'applied';
    show(state);
    if (state === 'applied') onApplied();
    if (ready.changes.some(({ kind }) => kind === 'CustomResourceDefinition')) await refreshApiKinds();
  };
  const close = (): void => {
    if (progress?.state === 'applied') onDone();
    // The writes cannot be taken back, so the dialog stays until their result is known.
    else if (progress?.state !== 'applying') onClose(progress?.steps.flatMap(({ problems = [] }) => problems) ?? []);
  };
  return (
    <Dialog
      title={
        progress === undefined
          ? `Review changes${subject ? ` to the stack ${subject.name}` : ''}`
          : titles[progress.state]
      }
      isWide={progress === undefined}
      onClose={close}
    >
      {progress !== undefined && <Outcome {...{ progress, kinds, routing }} onClose={close} />}
      {progress === undefined && task.kind === 'running' && <p role="status">Trying the change on the server…</p>}
      {task.kind === 'failed' && (
        <div className="action-form">
          <p className="fault" role="alert">
            Nothing was applied: {task.message}
          </p>
          <div className="together">
            <button type="button" onClick={() => reviewAgain()}>
              Try again
            </button>
          </div>
        </div>
      )}
      {result?.kind === 'conflicts' && <ConflictForm review={result} onChoose={reviewAgain} onCancel={close} />}
      {progress === undefined && result?.kind === 'ready' && (
        <>
          {isOutdated && <p role="alert">{outdatedText}</p>}
          {subject && (
            <p>
              <strong>{subject.summary}</strong>
            </p>
          )}
          <ChangeReview review={result} onApply={() => void apply(result)} onCancel={close} />
        </>
      )}
    </Dialog>
  );
}

const applicationResources: readonly string[] = [
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'cronjobs.batch',
  'jobs.batch',
  'pods',
];
const linksMax = 20;

function Outcome({
  kinds,
  onClose,
  progress: { changes, state, steps, subject },
  routing,
}: Pick<ReviewDialogProps, 'kinds' | 'routing'> & { readonly progress: Progress; onClose(): void }): ReactElement {
  const failed = new Set(steps.flatMap(({ object }) => (object === undefined ? [] : titleOf(object))));
  const links = changes.flatMap((change) => {
    const { name, namespace } = change;
    const kind = findKind(kinds, change);
    if (kind === undefined || change.outcome === 'deleted' || failed.has(titleOf(change))) return [];
    // The page must show the namespace of the object.
    const shown = routing.route.namespace === undefined ? undefined : (namespace ?? routing.route.namespace);
    const isApplication = applicationResources.includes(kind.id);
    const chosen = objectRoute(isApplication ? kind.resource : kind.id, namespace, name);
    const href = routing.href({ view: isApplication ? 'applications' : 'resources', chosen, namespace: shown });
    return { isApplication, href, text: `Open ${isApplication ? 'application' : change.kind} ${name}` };
  });
  const applications = links.filter(({ isApplication }) => isApplication);
  const ofStack = subject && {
    text: `Open stack ${subject.name}`,
    href: routing.href({
      view: 'applications',
      chosen: ['stacks', subject.namespace, subject.name],
      namespace: routing.route.namespace && subject.namespace,
    }),
  };
  const offered = ofStack ? [ofStack] : applications.length > 0 ? applications : links;
  return (
    <div className="action-form">
      <p role="status">
        {state === 'applying' && 'Keep this page open until the last object is written.'}
        {state === 'applied' && 'The server accepted the change.'}
        {state === 'partial' &&
          `Applied ${changes.length - failed.size} of ${counted(changes.length, 'object')}. Fix the others and apply the text again.`}
        {state === 'stopped' &&
          `${steps.some(({ outcome }) => outcome === 'applied') ? 'Berth stopped at the error above.' : 'The change was not applied.'} You can apply the text again.`}
        {state === 'unknown' && 'The change may have been applied.'}
      </p>
      <ul className="consequences" aria-label="Results">
        {[...new Map(steps.map((step) => [step.text, step])).values()].map(({ outcome, text }) => (
          <li key={text}>
            <Mark health={({ applied: 'good', warning: 'waiting', failed: 'bad' } as const)[outcome]} />
            {outcome === 'warning' ? `Warning: ${text}` : text}
          </li>
        ))}
      </ul>
      {state === 'applying' ? (
        <progress aria-label="Applying" />
      ) : (
        <div className="object-actions">
          {(state === 'stopped' ? [] : offered).slice(0, linksMax).map(({ href, text }) => (
            <a key={href} className="button" href={href}>
              {text}
            </a>
          ))}
          {/* biome-ignore lint/a11y/noAutofocus: the button that had the focus in this dialog is gone. */}
          <button type="button" autoFocus onClick={onClose}>
            Back to the editor
          </button>
        </div>
      )}
    </div>
  );
}
