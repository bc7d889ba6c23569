import {
  failureVerdict,
  hasAutoRollback,
  isLastProven,
  logsCommand,
  marksOf,
  type RevisionMarks,
  recordsProof,
  resources,
  revisionLabelOf,
  revisionNumber,
  verdictOf,
  verdictText,
  withMarks,
} from '@berth/api';
import type { Now, View, Write } from '../controller.ts';
import { highestRevision, templateHashLabel } from '../deployment-revision.ts';
import { revisionLabel } from '../revision-history.ts';
import { jobMark } from './dependency-wait.ts';
import type { Revision, Rollout } from './rollout.ts';
import { type Phase, verdictIn } from './rollout-phase.ts';
import type { Failure } from './rollout-verdict.ts';
import { rolledBack } from './wait-condition.ts';

type Update = Extract<Write, { kind: 'update' }>;

export function markWrites(revision: Revision, marks: Partial<RevisionMarks>): readonly Update[] {
  const marked = withMarks(revision, marks);
  return marked === revision ? [] : [revisionUpdate(marked)];
}

function revisionUpdate(object: Revision): Update {
  const { resource } = 'revision' in object ? resources.controllerRevisions : resources.replicaSets;
  return { kind: 'update', resource, object };
}

export function jobWaitWrites(rollout: Rollout, view: View, now: Now): readonly Write[] {
  return rollout.revisions.flatMap((each) => markWrites(each, { job: jobMark(each, rollout, view, now) }));
}

/** What must be stored in the revisions before a pod changes: a missing revision, then the numbers, then the marks. */
export function recordWrites<R extends Revision>(rollout: Rollout<R>, phase: Phase<R>): readonly Write[] {
  const { revisions, serving, workload } = rollout;
  const { candidate, restart } = serving;
  if (restart !== undefined && candidate === undefined) return rollout.creationWrites(restart);
  const verdict = verdictIn(phase);
  const numbering = renumberingWrites(rollout, { hasFailed: verdict.kind === 'failed' });
  if (numbering.length > 0) return numbering;
  if (verdict.kind === 'failed') return rollbackWrites(rollout, verdict);
  // A canary step has the sum of its requests instead.
  const monitored = hasAutoRollback(workload) && !serving.hasOpenSteps ? candidate : undefined;
  const isUnanswered = verdict.isUnanswered ?? marksOf(monitored).isUnanswered;
  return revisions.flatMap((each) => markWrites(each, { isUnanswered: each === monitored && isUnanswered }));
}

/**
 * `kubectl rollout undo` selects the second highest revision. After several failed rollouts in a row, that would be a
 * failed one. So the stable revision is renumbered, and then the newest one above it.
 */
function renumberingWrites<R extends Revision>(
  { newest, renumbered, revisions, serving, workload }: Rollout<R>,
  { hasFailed }: { readonly hasFailed: boolean },
): readonly Write[] {
  const { current, rejected, stable } = serving;
  if (!hasAutoRollback(workload) || stable === undefined || stable === current || stable === newest) return [];
  const highest = highestRevision(revisions);
  const followsRejection = revisions.some((each) => revisionNumber(each) === highest && verdictOf(each) !== undefined);
  if (!(rejected === undefined ? hasFailed || followsRejection : newest !== undefined)) return [];
  const second = highestRevision(revisions.filter((each) => each !== newest));
  const number = (workload.kind === 'Deployment' ? second : highest) + 1n;
  if (revisionNumber(stable) < second) return [revisionUpdate(renumbered(stable, number))];
  return newest === undefined || revisionNumber(newest) > second ? [] : [revisionUpdate(renumbered(newest, number))];
}

/** Marks the candidate as rolled back. The next reconciliation starts to restore the stable revision. */
function rollbackWrites({ serving: { candidate, stable }, workload }: Rollout, failure: Failure): readonly Write[] {
  if (candidate === undefined || stable === undefined) return [];
  const selector =
    'revision' in candidate
      ? `${revisionLabel}=${revisionLabelOf(candidate)}`
      : `${templateHashLabel}=${candidate.metadata.labels?.[templateHashLabel]}`;
  const why = `${failure.why}; for its output, run "${logsCommand(workload.kind, workload.metadata, selector)}"`;
  const numbers = { rejected: revisionNumber(candidate), stable: revisionNumber(stable) };
  const verdict = failureVerdict(failure.signal, why, numbers);
  const event = { about: workload, type: 'Warning', reason: rolledBack, message: verdictText(verdict) } as const;
  return markWrites(candidate, { verdict }).map((write) => ({ ...write, event }));
}

/** Marks the revisions that are `completed` as proven, supersedes the others, and clears the verdicts that no longer hold. */
export function proofWrites(
  { revisions, serving: { barred, stable }, workload }: Rollout,
  completed: readonly Revision[],
): readonly Write[] {
  const [isSet, isRecorded] = [workload.kind !== 'Deployment', recordsProof(workload)];
  const [working] = completed;
  if (!isSet && isRecorded && working && !isLastProven(working)) return markWrites(working, { proof: 'last' });
  const last = (isSet ? undefined : working) ?? [stable].find(isLastProven);
  return revisions.flatMap((each) => {
    const own = marksOf(each).proof;
    const beside = own && (last === undefined || last === each ? own : 'superseded');
    if (isSet && !isRecorded) return markWrites(each, { proof: undefined, verdict: undefined });
    const proof = isSet && completed.includes(each) ? 'last' : beside;
    return markWrites(each, { proof, ...(!barred.includes(each) && { verdict: undefined }) });
  });
}
