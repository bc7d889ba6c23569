import { lastApplied, withLastApplied } from '@berth/api';
import type { ComparedObject } from '@berth/api/backup';
import { type LiveObject, surplusText } from '@berth/client';
import {
  applyObject,
  isVersion,
  manifestOf,
  nameOf,
  objectsIn,
  plannedRestarts,
  type ReadStack,
  type ReviewRequest,
  type StackPlan,
  stackSurplus,
  withOtherProfiles,
} from '@berth/stack';
import { objectDiff, printDiff } from '../apply/object-difference.ts';
import { reviewLocally } from './local-plan.ts';
import { printFindings } from './review-dialogue.ts';
import type { StackContext } from './stack-context.ts';

/**
 * `berth stack diff`: shows what `deploy` would change, using a server-side dry run. Exit code 1 if there are changes.
 */
export async function showChanges(
  context: StackContext,
  enabled: ReadStack,
  options: ReviewRequest & { readonly registryAuth?: boolean } = {},
): Promise<number> {
  const read = await withOtherProfiles(context, enabled);
  const reviewed = await reviewLocally(context, read, { ...options, validates: false });
  if (reviewed === undefined) return 1;
  const { findings, plan, stack } = reviewed;
  if (!plan) for (const object of objectsIn(stack)) context.terminal.line(`${nameOf(object, context)} is new`);
  const shown = { label: 'after deploy', source: 'the file', isLiteral: read.isLiteral };
  printFindings(context.terminal, findings);
  return Number(plan === undefined || (await printChanges(context, plan, shown)));
}

/** Prints the difference between the cluster and a plan from `source`. Returns whether there is one. */
export async function printChanges(
  context: StackContext,
  plan: StackPlan,
  {
    isLiteral,
    label,
    source,
  }: { readonly label: string; readonly source: string; readonly isLiteral?: ReadStack['isLiteral'] },
): Promise<boolean> {
  const { terminal } = context;
  let changes = 0;
  const show = (title: string, before: LiveObject | undefined, after: LiveObject): void => {
    const [old, next] = comparedForms(before, after).map((object) =>
      object === undefined ? undefined : comparable(object),
    );
    const lines = objectDiff(title, { label: 'now', object: old }, { label, object: next }, isLiteral);
    if (lines.length > 0) changes++;
    printDiff(terminal, lines);
  };
  for (const object of objectsIn(plan).filter((each) => !isVersion(each))) {
    const { after, before, outcome } = await applyObject(context, manifestOf(object), { dryRun: true });
    if (outcome !== 'unchanged') show(nameOf(object, context), before, after);
  }
  for (const line of plannedRestarts(context, plan).values()) terminal.line(line);
  const surplus = await stackSurplus(context, plan);
  for (const each of surplus) terminal.line(surplusText(each, `will be deleted: it is not in ${source}`));
  return changes > 0 || surplus.some(({ action }) => action === 'prune');
}

/** The replacement of an immutable object, such as a Job, has no defaults yet, so both are shown as they are written. */
function comparedForms(before: LiveObject | undefined, after: LiveObject): readonly (LiveObject | undefined)[] {
  const written = before && lastApplied(before);
  if (written === undefined || 'uid' in after.metadata) return [before, after];
  return [written, lastApplied(withLastApplied(after, undefined))] as LiveObject[];
}

const serverManaged = /^(?:kubectl|deployment|deprecated\.daemonset)\.kubernetes\.io\//;

/** Removes server-managed fields and the last-applied annotation. */
function comparable({ status: _status, ...object }: LiveObject): ComparedObject {
  const { annotations = {}, name, namespace, labels } = object.metadata;
  const { apiVersion, kind } = object;
  const own = Object.entries(annotations).filter(([key]) => !serverManaged.test(key));
  return {
    apiVersion,
    kind,
    ...object,
    metadata: { name, namespace, labels, ...(own.length > 0 && { annotations: Object.fromEntries(own) }) },
  };
}
