import { type ChangeRecord, deepEqual, type FieldDifference, type JsonClient, type ObjectMeta } from '@berth/api';
import type { StackReview } from '@berth/stack';
import { type Autoscaler, autoscalersPath, autoscalerWarning } from '../cluster/autoscaler.ts';
import type { PlanBody } from '../cluster/plan-request.ts';
import type { MergeChoices, MergeConflict } from '../model/concurrent-merge.ts';
import { fieldsOf } from '../model/object-yaml.ts';
import { overwriteWarnings } from '../model/overwrite-warnings.ts';
import type { TextProblem } from '../model/text-problem.ts';

export interface NamedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** What applying would do to one object. */
export interface ObjectChange extends NamedObject {
  readonly outcome: 'created' | 'configured' | 'unchanged' | 'deleted';
  readonly before: object | undefined;
  readonly after: object | undefined;
  readonly warnings: readonly string[];
}

/** What happened to the object while the user edited it. */
export interface ConcurrentChanges {
  /** Empty if the history is not available. */
  readonly records: readonly ChangeRecord[];
  readonly fields: readonly FieldDifference[];
  readonly isRecreated: boolean;
}

export interface ReadyReview {
  readonly kind: 'ready';
  readonly changes: readonly ObjectChange[];
  readonly warnings: readonly string[];
  /** For a Compose file. */
  readonly stack?: StackReview;
  readonly subject?: { readonly name: string; readonly namespace: string; readonly summary: string };
  readonly concurrent?: ConcurrentChanges | undefined;
  readonly plan: PlanBody;
  /** Reports each write. `outdated`: nothing was written, and a new review is needed. */
  apply(report: (step: AppliedStep) => void): Promise<'finished' | 'outdated'>;
}

export type Review =
  | ReadyReview
  | { readonly kind: 'rejected'; readonly problems: readonly TextProblem[] }
  | {
      readonly kind: 'conflicts';
      readonly conflicts: readonly MergeConflict[];
      readonly concurrent: ConcurrentChanges;
      readonly isSecret: boolean;
    };

export interface AppliedStep {
  readonly outcome: 'applied' | 'warning' | 'failed';
  readonly text: string;
  /** The object that a failed step did not write. */
  readonly object?: NamedObject;
  readonly problems?: readonly TextProblem[];
}

/** Runs the dry runs of a text. It writes nothing. */
export type Reviewer = (choices: MergeChoices, signal: AbortSignal) => Promise<Review>;

export const outdatedText =
  'Nothing was applied, because the result would have differed from the last review. This is a new review.';

export function titleOf({ kind, name, namespace }: NamedObject): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

/** Who will overwrite a change that `manager` makes to an existing object. */
export async function changeWarnings(
  client: JsonClient,
  { after, before, kind, name, namespace }: Omit<ObjectChange, 'warnings' | 'outcome'>,
  manager: string,
): Promise<readonly string[]> {
  if (before === undefined) return [];
  const [old, next] = [fieldsOf(before), fieldsOf(after)];
  const warnings = overwriteWarnings(old['metadata'] as ObjectMeta, next['metadata'] as ObjectMeta, manager);
  if (namespace === undefined || deepEqual(fieldsOf(old['spec'])['replicas'], fieldsOf(next['spec'])['replicas']))
    return warnings;
  // A user who may not list autoscalers gets no warning.
  const list = await client
    .json<{ readonly items: readonly Autoscaler[] }>({ path: autoscalersPath(namespace) })
    .catch(() => undefined);
  const autoscaler = autoscalerWarning(list?.items ?? [], kind, name);
  return autoscaler === undefined ? warnings : [autoscaler, ...warnings];
}
