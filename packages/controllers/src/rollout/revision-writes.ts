import { logsCommand, resources } from '@berth/api';
import {
  failureVerdict,
  isLastProven,
  marksOf,
  type RevisionMarks,
  recordsProof,
  revisionLabelOf,
  revisionNumber,
  verdictOf,
  verdictText,
  withMarks,
} from '@berth/api/rollout';
import type { Write, WriteRejection } from '../controller.ts';
import { highestRevision, templateHashLabel } from '../deployment-revision.ts';
import { isFinished } from '../pod-state.ts';
import { revisionLabel } from '../revision-history.ts';
import { jobMark } from './dependency-wait.ts';
import { canRollBack, type Revision, type Rollout, replicasOf } from './rollout.ts';
import type { Phase } from './rollout-phase.ts';
import type { Failure } from './rollout-verdict.ts';
import { rolledBack } from './wait-condition.ts';

/** A webhook can answer with a text of any length, and the rest is dropped. */
const refusalLengthMax = 2_000;

type Update = Extract<Write, { kind: 'update' }>;

export function markWrites(revision: Revision, marks: Partial<RevisionMarks>): readonly Update[] {
  const marked = withMarks(revision, marks);
  return marked === revision ? [] : [revisionUpdate(marked)];
}

function revisionUpdate(object: Revision): Update {
  const { resource } = 'revision' in object ? resources.controllerRevisions : resources.replicaSets;
  return { kind: 'update', resource, object };
}

/**
 * What must be stored in the revisions before a pod changes. Each entry needs the earlier ones to be stored: the number
 * of a new revision follows from the others, a verdict names the numbers, and marks and dry runs need their revision.
 */
export function recordWrites(rollout: Rollout, phase: Phase): readonly Write[] {
  if (phase.kind === 'restoring') return [];
  const { candidate, restart } = rollout.serving;
  const isSuspended = phase.kind === 'waking' || phase.kind === 'paused';
  const isUnasked = phase.kind === 'awaitingAdmission' && marksOf(candidate).admission === undefined;
  const lacksRevision = candidate === undefined && !isSuspended && (restart !== undefined || isUnasked);
  const due = [
    isSuspended ? [] : renumberingWrites(rollout, phase),
    lacksRevision ? rollout.creationWrites(restart ?? rollout.workload.spec.template) : [],
    phase.failure ? rollbackWrites(rollout, phase.failure) : [],
    rollout.revisions.flatMap((each) => markWrites(each, dueMarks(each, rollout, phase))),
    isUnasked ? dryRunWrites(rollout, phase) : [],
  ];
  return due.find(({ length }) => length > 0) ?? [];
}

/** The marks of an attempt are only on the candidate, so the next attempt begins without them. */
function dueMarks(revision: Revision, rollout: Rollout, phase: Phase): Partial<RevisionMarks> {
  const { candidate, current, hasOpenSteps, stable } = rollout.serving;
  const own = marksOf(revision);
  const isTried = revision === candidate && canRollBack(rollout);
  // Automatic rollback can be switched on together with a new template.
  const isTarget = revision === stable && stable !== current && recordsProof(rollout.workload);
  return {
    job: jobMark(revision, rollout),
    // A canary step has the sum of its requests instead.
    isUnanswered: isTried && !hasOpenSteps && (phase.isUnanswered ?? own.isUnanswered),
    admission: isTried ? own.admission : undefined,
    unavailableSinceMs: phase.isUnavailable && isTried ? (own.unavailableSinceMs ?? rollout.now.wallMs) : undefined,
    ...(isTarget && !rollout.revisions.some(isLastProven) && { proof: 'last' }),
  };
}

/** Must end its plan. The mark is written only if admission accepts the pod. */
export function dryRunWrites(rollout: Rollout, phase: Phase): readonly Write[] {
  const revision = rollout.serving.candidate;
  if (phase.kind !== 'awaitingAdmission' || revision === undefined) return [];
  const old = replicasOf(rollout).old.filter((pod) => !isFinished(pod));
  const replaces = old.slice(0, rollout.maxUnavailable);
  const dryRun: Write = { kind: 'dryRun', pod: rollout.podOf(revision), replaces, revision };
  return [dryRun, ...markWrites(revision, { admission: 'passed' })];
}

/** Only the first refusal is recorded. Each names another pod, and each write would cause an immediate retry. */
export function refusalWrites({ message, write }: WriteRejection): readonly Write[] {
  if (write.kind !== 'dryRun' || marksOf(write.revision).admission !== undefined) return [];
  return markWrites(write.revision as Revision, { admission: { refusal: message.slice(0, refusalLengthMax) } });
}

/**
 * `kubectl rollout undo` selects the second highest revision. After several failed rollouts in a row, that would be a
 * failed one. So the stable revision is renumbered, and then the newest one above it.
 */
function renumberingWrites(rollout: Rollout, { failure }: Phase): readonly Write[] {
  const { newest, renumbered, revisions } = rollout;
  const { rejected, stable } = rollout.serving;
  if (stable === undefined || !canRollBack(rollout)) return [];
  const highest = highestRevision(revisions);
  const followsRejection = revisions.some((each) => revisionNumber(each) === highest && verdictOf(each) !== undefined);
  if (!(rejected ? newest : (failure ?? followsRejection))) return [];
  const second = highestRevision(revisions.filter((each) => each !== newest));
  const next =
    revisionNumber(stable) < second ? stable : newest && revisionNumber(newest) <= second ? newest : undefined;
  return next === undefined ? [] : [revisionUpdate(renumbered(next, highest + 1n))];
}

/** Marks the candidate as rolled back. The next reconciliation starts to restore the stable revision. */
function rollbackWrites({ podsOf, serving, workload }: Rollout, failure: Failure): readonly Write[] {
  const { candidate, stable } = serving;
  if (candidate === undefined || stable === undefined) return [];
  const selector =
    'revision' in candidate
      ? `${revisionLabel}=${revisionLabelOf(candidate)}`
      : `${templateHashLabel}=${candidate.metadata.labels?.[templateHashLabel]}`;
  const output = `; for its output, run "${logsCommand(workload.kind, workload.metadata, selector)}"`;
  const why = failure.why + (podsOf(candidate).some(({ spec }) => spec.nodeName) ? output : '');
  const numbers = { rejected: revisionNumber(candidate), stable: revisionNumber(stable) };
  const verdict = failureVerdict(failure.signal, why, numbers);
  const event = { about: workload, type: 'Warning', reason: rolledBack, message: verdictText(verdict) } as const;
  return markWrites(candidate, { verdict }).map((write) => ({ ...write, event }));
}

/** Marks the revision that has `completed` as proven, then supersedes the others, and clears the verdicts that no longer hold. */
export function proofWrites({ revisions, serving, workload }: Rollout, completed?: Revision): readonly Write[] {
  if (completed && recordsProof(workload) && !isLastProven(completed)) return markWrites(completed, { proof: 'last' });
  const last = completed ?? [serving.stable].find(isLastProven);
  return revisions.flatMap((each) =>
    markWrites(each, {
      ...(last && last !== each && marksOf(each).proof && { proof: 'superseded' }),
      ...(!serving.barred.includes(each) && { verdict: undefined }),
    }),
  );
}
