// Gathers what a review needs to know of a plan.
import { type ApiObject, deepEqual, type Job, resources } from '@berth/api';
import { type Stack, stackLabel, type Workload, withTemplate } from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { stackMembers } from '../cluster/stack-kinds.ts';
import { objectsOf } from '../cluster/stack-objects.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import { type CheckedPlan, checkPlan, NotPrepared } from '../planning/plan-checks.ts';
import { objectsIn, type StackPlan } from '../planning/stack-plan.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import { restartReason } from '../planning/unchanged-services.ts';
import { asApplied, isWorkload } from '../records/release-content.ts';
import { type Release, storedReleases } from '../records/release-records.ts';
import type { PlannedStack, ReviewFacts } from './comparison.ts';
import { decide, type Finding, type Findings, finding } from './findings.ts';
import { findingsOf, review, type StackReview } from './stack-review.ts';

export interface ReviewedPlan extends StackReview {
  /** What `submitRelease` takes. Undefined after an obstacle, and without `validates`. */
  readonly checked: (CheckedPlan & ReportedFindings) | undefined;
}

/** What the leader cannot find by itself, because it has no checkout. */
export interface ReportedFindings {
  /** Those that need an acceptance. */
  readonly findings?: readonly Finding[] | undefined;
  /** The entries of `x-berth-accept`. Absent for a plan without Compose files. */
  readonly committed?: readonly string[] | undefined;
}

export interface ReviewRequest {
  /** False: the server gets no dry runs. */
  readonly validates?: boolean;
  /** `created` has the shared objects of the plan, without the claims that exist. */
  readonly factsFor?:
    | ((releases: readonly Release[], created: readonly ApiObject[]) => Promise<Partial<ReviewFacts>>)
    | undefined;
}

const openNetworks = finding(
  'file-danger',
  'open-networks',
  "you may not create NetworkPolicies, so the stack's networks would not isolate its services",
  'Ask an administrator for the role edit',
);

/** Validates and reviews a plan. It changes nothing. */
export async function reviewPlan(
  context: DeployContext,
  plan: StackPlan,
  { factsFor, validates = true }: ReviewRequest = {},
): Promise<ReviewedPlan> {
  const [claims, releases] = await Promise.all([
    objectsOf(context, resources.persistentVolumeClaims),
    storedReleases(context),
  ]);
  const { namespace, stack } = context;
  let { obstacles } = plan;
  const refused = (error: unknown): undefined => {
    if (!(error instanceof NotPrepared)) throw error;
    obstacles = error.problems;
  };
  const [checked, facts] = await Promise.all([
    validates ? checkPlan(context, plan).catch(refused) : undefined,
    factsFor?.(
      releases,
      plan.shared.filter((each) => !claims.map(contentKey).includes(contentKey(each))),
    ),
  ]);
  const findings = [
    ...(facts?.findings ?? []),
    ...(plan.unreturnedFiles ?? []).map(({ message, path }) => finding('changed-file', path, message)),
    ...(plan.sharedPaths ?? []).map(({ message, path }) => finding('shared-directory', path, message)),
    ...(plan.lacksIsolation ? [openNetworks] : []),
    ...obstacles.map((text) => finding('obstacle', '', text)),
  ];
  const running = { objects: [...servingMembers(plan), ...claims], releases };
  const reviewed = review(running, plannedStack(context, plan, checked), { stack, namespace, ...facts, findings });
  const { obstacles: faults, open } = decide({ findings: reviewed.findings });
  const reported = { findings: open, committed: plan.fileFacts?.accepted };
  return { ...reviewed, checked: checked && faults.length === 0 ? { ...checked, ...reported } : undefined };
}

/** The findings of a stored plan, which has neither a checkout nor Compose files. */
export async function planFindings(
  context: DeployContext,
  plan: StackPlan,
  committed?: readonly string[],
): Promise<Findings> {
  const [claims, releases] = await Promise.all([
    objectsOf(context, resources.persistentVolumeClaims),
    storedReleases(context),
  ]);
  return findingsOf(
    { objects: [...servingMembers(plan), ...claims], releases },
    plannedStack(context, plan),
    context,
    committed,
  );
}

/** For a stack whose namespace does not exist yet. */
export function reviewNewStack(stack: Stack, facts: ReviewFacts): StackReview {
  const planned = { objects: objectsIn(stack), written: new Set<string>(), kept: new Map(), ...writtenAs(stack) };
  return review({ objects: [], releases: [] }, planned, facts);
}

/** For a restore that overwrites objects of the stack with `restored`. */
export async function reviewRestore(context: DeployContext, restored: readonly ApiObject[]): Promise<StackReview> {
  const { namespace, stack } = context;
  const [members, claims] = await Promise.all([
    stackMembers(context),
    objectsOf(context, resources.persistentVolumeClaims),
  ]);
  const own = asApplied(restored.filter((each) => each.metadata.labels?.[stackLabel] === stack));
  const presentOf = (object: ApiObject) => members.find((each) => contentKey(each) === contentKey(object));
  // A restore stops the later services, and leaves the other later objects.
  const left = members.filter(
    (each) => !own.some((past) => presentOf(past) === each) && !(isWorkload(each) && own.some(isWorkload)),
  );
  const changed = own.filter((each) => !deepEqual([each], asApplied([presentOf(each) ?? []].flat())));
  const kept = [...own, ...left]
    .filter(isWorkload)
    .filter((each) => !own.includes(each) || hasSameTemplate(each, presentOf(each) as Workload | undefined));
  // A Job is restored with its result.
  const objects = own.map((each) =>
    each.kind === 'Job' && changed.includes(each) ? { ...each, spec: { ...(each as Job).spec, completions: 0 } } : each,
  );
  const planned = {
    objects: [...objects, ...left],
    isRestore: true,
    written: new Set(changed.map(contentKey)),
    kept: new Map(kept.map(({ metadata }) => [metadata.name ?? '', undefined] as const)),
  };
  return review({ objects: [...members, ...claims], releases: [] }, planned, { stack, namespace });
}

/** `subject` is the stack or the claim. */
export function restoredData(backup: string, subject: string): Finding {
  const message = `The data of ${subject} returns to the backup ${backup}, and the services that mount it restart. All later writes to it are set aside`;
  return finding('earlier-data', backup, message);
}

function writtenAs({ fileFacts, services }: Stack): Pick<PlannedStack, 'files' | 'names'> {
  return { files: fileFacts, names: new Map(services.map(({ name, workload }) => [workload.metadata.name, name])) };
}

function servingMembers({ live, members }: StackPlan): PlannedStack['objects'] {
  return members.map((each) => {
    const { serving, workload } = live.get(each.metadata.name) ?? {};
    return serving && isWorkload(each) && workload?.kind === each.kind
      ? withTemplate(each, () => serving.template)
      : each;
  });
}

function plannedStack(place: Pick<DeployContext, 'namespace'>, plan: StackPlan, checked?: CheckedPlan): PlannedStack {
  const surplus = surplusObjects(place, plan, plan.members);
  const own = new Set(objectsIn(plan).map(contentKey));
  const untouched = plan.members.filter((each) => !own.has(contentKey(each)) && !surplus.includes(each));
  // Only the server's dry runs show exactly what is unchanged.
  const changed = [...(checked?.results ?? [])].flatMap(([key, { outcome }]) => (outcome === 'unchanged' ? [] : key));
  const kept = plan.services.flatMap((service) => {
    const { name = '' } = service.workload.metadata;
    const isKept = checked?.unchanged.has(name) ?? hasSameTemplate(service.workload, plan.live.get(name)?.workload);
    return isKept ? [[name, restartReason(plan, service)] as const] : [];
  });
  return {
    objects: [...objectsIn(plan), ...untouched],
    written: new Set([...changed, ...surplus.map(contentKey)]),
    kept: new Map([
      ...untouched.filter(isWorkload).map(({ metadata }) => [metadata.name, undefined] as const),
      ...kept,
    ]),
    ...writtenAs(plan),
    returnsTo: plan.returnsTo,
    returnsData: plan.returnsData,
  };
}
