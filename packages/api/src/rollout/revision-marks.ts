// The only reader and writer of the annotations that record the rollout of a ReplicaSet or ControllerRevision.
import type { DomainStep, OrdinalStep } from '../apps/v1/upgrade-domains.ts';
import { isText, recordedState } from '../text/recorded-state.ts';
import { formatTime, parseTime } from '../text/time.ts';
import { type CanaryState, isCanaryState } from './canary-state.ts';
import { type Annotated, type AnnotationPatch, withAnnotationPatch } from './workload-marks.ts';

export const provenAnnotation = 'berth.dev/proven';
export const rolledBackAnnotation = 'berth.dev/undone';
const awaitsJobAnnotation = 'berth.dev/awaits-job';
const unansweredAnnotation = 'berth.dev/unanswered';
const admissionAnnotation = 'berth.dev/admission';
const unavailableSinceAnnotation = 'berth.dev/unavailable-since';
export const canaryStateAnnotation = 'berth.dev/canary-state';
export const canaryPromotedAnnotation = 'berth.dev/canary-promoted';
const domainStepAnnotation = 'berth.dev/domain-step';

export function isRevisionMark(key: string): boolean {
  return key in revisionMarksPatch(marksOf(undefined));
}

/** Why a revision was rejected. Decisions use the signal, and the reason is for users. */
export interface RevisionVerdict {
  /** For example `Crash` or `Aborted`. */
  readonly signal: string;
  readonly reason: string;
}

export interface RevisionMarks {
  /** The revision was rolled out completely. It is `superseded` once another one has completed. */
  readonly proof: 'last' | 'superseded' | undefined;
  readonly verdict: RevisionVerdict | undefined;
  /**
   * A returning revision `needs` the run of its Job that it has met, or misses the Job since some time. A revision that
   * has never completed remembers that the last run has `failed`.
   */
  readonly job: 'needed' | 'failed' | { readonly missingSinceMs: number } | undefined;
  /** The revision must answer a request. The mark outlasts its pods, its traffic figures and a pause. */
  readonly isUnanswered: boolean;
  /** The result of the dry run of the candidate's first pod. */
  readonly admission: 'passed' | { readonly refusal: string } | undefined;
  /** The start of the time that the candidate has for its first available replica. */
  readonly unavailableSinceMs: number | undefined;
  readonly canary: CanaryState | undefined;
  /** The canary step that a user has promoted. */
  readonly promoted: number | 'all' | undefined;
  readonly domain: DomainStep | OrdinalStep | undefined;
}

/** Annotations are immutable, and the state of a canary is read for each of its endpoints. */
const parsed = new WeakMap<object, RevisionMarks>();
const noAnnotations: Readonly<Record<string, string>> = {};

/** Users can write any annotation, so a value that does not parse counts as missing. */
export function marksOf(revision: Annotated | undefined): RevisionMarks {
  const annotations = revision?.metadata.annotations ?? noAnnotations;
  const known = parsed.get(annotations);
  if (known !== undefined) return known;
  const [proof, promoted] = [annotations[provenAnnotation], annotations[canaryPromotedAnnotation]];
  const admission = annotations[admissionAnnotation];
  const [signal, ...reason] = annotations[rolledBackAnnotation]?.split(': ') ?? [];
  const marks: RevisionMarks = {
    proof: proof === undefined || proof === 'superseded' ? proof : 'last',
    verdict: signal === undefined ? undefined : { signal, reason: reason.join(': ') },
    job: awaitedJob(annotations[awaitsJobAnnotation]),
    isUnanswered: annotations[unansweredAnnotation] !== undefined,
    admission: admission === undefined || admission === 'passed' ? admission : { refusal: admission },
    unavailableSinceMs: parseTime(annotations[unavailableSinceAnnotation] ?? ''),
    canary: recordedState(annotations[canaryStateAnnotation], isCanaryState),
    promoted: promoted === 'all' ? promoted : Number(promoted) || undefined,
    domain: recordedState(annotations[domainStepAnnotation], isDomainStep),
  };
  parsed.set(annotations, marks);
  return marks;
}

function awaitedJob(text: string | undefined): RevisionMarks['job'] {
  if (text === undefined || text === 'failed') return text;
  const missingSinceMs = parseTime(text);
  return text === 'true' ? 'needed' : missingSinceMs === undefined ? undefined : { missingSinceMs };
}

function isDomainStep(step: DomainStep | OrdinalStep): boolean {
  const hasLists = 'done' in step ? step.done.every(isText) : [step.later, step.ordinals].every(Array.isArray);
  return hasLists && isText(step.label) && isText(step.domain);
}

/** The annotations that store these marks. A mark that is given as undefined is removed, and one that is omitted stays. */
export function revisionMarksPatch(marks: Partial<RevisionMarks>): AnnotationPatch {
  const { admission, canary, domain, isUnanswered, job, promoted, proof, unavailableSinceMs: sinceMs, verdict } = marks;
  const jobText = typeof job === 'object' ? formatTime(job.missingSinceMs) : job === 'needed' ? 'true' : job;
  return {
    ...('proof' in marks && { [provenAnnotation]: proof === 'last' ? 'true' : (proof ?? null) }),
    ...('verdict' in marks && { [rolledBackAnnotation]: verdict ? verdictText(verdict) : null }),
    ...('job' in marks && { [awaitsJobAnnotation]: jobText ?? null }),
    ...('isUnanswered' in marks && { [unansweredAnnotation]: isUnanswered ? 'true' : null }),
    ...('admission' in marks && {
      [admissionAnnotation]: admission === 'passed' ? admission : (admission?.refusal ?? null),
    }),
    ...('unavailableSinceMs' in marks && { [unavailableSinceAnnotation]: sinceMs ? formatTime(sinceMs) : null }),
    ...('canary' in marks && { [canaryStateAnnotation]: canary ? JSON.stringify(canary) : null }),
    ...('promoted' in marks && { [canaryPromotedAnnotation]: promoted?.toString() ?? null }),
    ...('domain' in marks && { [domainStepAnnotation]: domain ? JSON.stringify(domain) : null }),
  };
}

/** Returns the same object if it has these marks already. */
export function withMarks<Revision extends Annotated>(revision: Revision, marks: Partial<RevisionMarks>): Revision {
  return withAnnotationPatch(revision, revisionMarksPatch(marks));
}

export function verdictText({ reason, signal }: RevisionVerdict): string {
  return `${signal}: ${reason}`;
}

/** The numbers of a rejected revision, and of the one to which the workload returns. */
type RevisionNumbers = Readonly<Record<'rejected' | 'stable', bigint>>;

export function failureVerdict(signal: string, why: string, { rejected, stable }: RevisionNumbers): RevisionVerdict {
  return { signal, reason: `revision ${rejected} failed: ${why}; rolling back to revision ${stable}` };
}

export function abortVerdict(revision: string): RevisionVerdict {
  return { signal: 'Aborted', reason: `a user aborted revision ${revision}` };
}

/** Revisions are renumbered after a verdict. Earlier releases wrote that the stable one "goes on". */
export function renumberedVerdict(verdict: RevisionVerdict, { rejected, stable }: RevisionNumbers): RevisionVerdict {
  const reason = verdict.reason
    .replace(/(?<=^(?:a user aborted )?revision )\d+/, String(rejected))
    .replace(/; (?:revision \d+ goes on|rolling back to revision \d+)$/, `; rolling back to revision ${stable}`);
  return { ...verdict, reason };
}

/** Whether the revision was rolled out completely. Release 0.2.0 could set the mark before the last canary step. */
export function isProven(revision: Annotated | undefined): boolean {
  const { canary, proof } = marksOf(revision);
  return proof !== undefined && (canary?.phase ?? 'done') === 'done';
}

/** Whether no other revision has completed since. Release 0.2.0 supersedes no mark, so this can hold for several. */
export function isLastProven(revision: Annotated | undefined): boolean {
  return isProven(revision) && marksOf(revision).proof === 'last';
}

/** Why the revision was rejected, as `SIGNAL: why`. */
export function verdictOf(revision: Annotated | undefined): string | undefined {
  return revision?.metadata.annotations?.[rolledBackAnnotation];
}

export function isAborted(revision: Annotated | undefined): boolean {
  return marksOf(revision).verdict?.signal === 'Aborted';
}

export function canaryStateOf(replicaSet: Annotated | undefined): CanaryState | undefined {
  return marksOf(replicaSet).canary;
}

export function isPromoted(replicaSet: Annotated, step: number): boolean {
  return [step, 'all'].includes(marksOf(replicaSet).promoted ?? '');
}

/**
 * The revision's share of its Deployment's traffic, in percent. Undefined if traffic follows the number of pods. The
 * verdict alone takes the traffic away, except after the steps, when the stable revision may be too small for it.
 */
export function canaryWeight(replicaSet: Annotated | undefined): number | undefined {
  const { canary, verdict } = marksOf(replicaSet);
  if (canary === undefined || verdict === undefined) return canary?.weight;
  return canary.phase === 'done' ? undefined : 0;
}

export function domainStepOf(replicaSet: Annotated | undefined): DomainStep | undefined {
  const { domain } = marksOf(replicaSet);
  return domain && 'done' in domain ? domain : undefined;
}
