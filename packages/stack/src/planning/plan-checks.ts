// Everything that can stop a deploy is checked here, before its first write.

import { type ApiObject, deepEqual, resources } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { type Applied, inParallel, podOf, type Surplus, surplusText, valuesAt } from '@berth/client';
import { isIdle, type Stack, stackLabel, templateOf, type Workload } from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { forgetReads } from '../cluster/shared-reads.ts';
import { isRouting, managedKinds, mayCreate, stackMembers } from '../cluster/stack-kinds.ts';
import {
  applyObject,
  checkCreation,
  created,
  manifestOf,
  missingObjects,
  nameOf,
  objectsOf,
  removeObject,
  resourceOf,
} from '../cluster/stack-objects.ts';
import { hasNamespace, stackCommandLine } from '../cluster/stack-scope.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import { objectsIn, type StackPlan } from './stack-plan.ts';
import { planRemoval, surplusObjects } from './stack-pruning.ts';
import { displacedObjects, serviceOf } from './stack-transition.ts';

/** A plan that the server has accepted in a dry run. */
export interface CheckedPlan {
  readonly plan: StackPlan;
  /** What a write would do, by `contentKey`. */
  readonly results: ReadonlyMap<string, Applied>;
  /** The names of the workloads whose pod template is unchanged. */
  readonly unchanged: ReadonlySet<string>;
  /** The objects that have to be deleted before the rollout. */
  readonly displaced: readonly Surplus[];
}

/** A distant server would otherwise cost a round trip for each object. */
const checksAtOnce = 6;

/** The error with which a deploy ends before its first write. */
export class NotPrepared extends Error {
  readonly problems: readonly string[];

  constructor(problems: readonly string[], options?: ErrorOptions) {
    super(`nothing was changed${problems.length > 1 ? ':\n' : ': '}${problems.join('\n')}`, options);
    this.problems = problems;
  }
}

export function notPrepared(problems: readonly string[], options?: ErrorOptions): Error {
  return new NotPrepared(problems, options);
}

/**
 * Runs the preparation of a deploy, which needs the stack's namespace. If it fails or returns undefined, a namespace
 * that was created for it is deleted again.
 */
export async function prepareInNamespace<T>(
  context: DeployContext,
  stack: Stack,
  prepare: () => Promise<T | undefined>,
): Promise<T | undefined> {
  const { namespace, terminal } = context;
  const isNew = !(await hasNamespace(context));
  // Which claim an external volume has is known only after the conversion for the cluster.
  const expected = stack.expected.filter(({ kind }) => isNew || kind !== resources.persistentVolumeClaims.kind);
  const missing = await missingObjects(context, expected);
  const first = `the namespace ${namespace} does not exist; create it first: kubectl create namespace ${namespace}`;
  if (missing.length > 0) throw notPrepared(isNew ? [first, ...missing] : missing);
  if (isNew) await createNamespace(context);
  let result: T | undefined;
  try {
    await rejectForeignObjects(context, stack);
    result = await prepare();
    return result;
  } finally {
    if (isNew && result === undefined)
      await removeUnusedNamespace(context).catch((error: Error) =>
        terminal.error(`Warning: the new, empty namespace ${namespace} was kept: ${error.message}`),
      );
  }
}

/** Waits until it is gone, so that the next attempt can create it. Another deploy may have filled it meanwhile. */
async function removeUnusedNamespace(context: DeployContext): Promise<void> {
  forgetReads(context);
  if ((await stackMembers(context)).length > 0) return;
  await removeObject(context, {
    resource: resourceOf(resources.namespaces),
    namespace: undefined,
    name: context.namespace,
  });
}

/** Validates every object with a dry run, and the pod of each updated workload. Throws if the deploy cannot begin. */
export async function checkPlan(context: DeployContext, plan: StackPlan): Promise<CheckedPlan> {
  if (plan.obstacles.length > 0) throw notPrepared(plan.obstacles);
  const results = new Map<string, Applied>();
  const unchanged = new Set<string>();
  // The server would warn that the new middlewares of a route do not exist.
  const quiet: DeployContext = {
    ...context,
    client: { json: (request) => context.client.json({ ...request, ignoresWarnings: true }) },
  };
  const check = async (object: ApiObject): Promise<Applied> => {
    const rejected = (what: string) => (error: unknown) => {
      throw rejection(error, what, object, plan, context);
    };
    const name = nameOf(object, context);
    const own = isRouting(object) ? quiet : context;
    const live = podOf(object) && !isIdle(object) ? plan.live.get(object.metadata.name ?? '') : undefined;
    // The pod of a changed template is tried in the same round trip. The server's result decides whether that counts.
    const trial = live && !hasSameTemplate(object as Workload, live.workload) && checkPod(quiet, object as Workload);
    if (trial) trial.catch(() => undefined);
    const result = await applyObject(own, manifestOf(object), { dryRun: true }).catch(rejected(name));
    const [before, after] = [result.before, result.after].map((each) =>
      ['spec.template', 'spec.jobTemplate'].flatMap((path) => valuesAt(each, path)),
    );
    if (podOf(object) === undefined || !plan.live.has(result.after.metadata.name)) return result;
    if (deepEqual(before, after)) unchanged.add(result.after.metadata.name);
    else if (!isIdle(object))
      await (trial || checkPod(quiet, object as Workload)).catch(rejected(`the pods of ${name}`));
    return result;
  };
  const checks = new Map<ApiObject, Promise<Applied>>();
  const checking = inParallel(objectsIn(plan), checksAtOnce, async (object) => {
    checks.set(object, check(object));
    await checks.get(object);
  });
  // The results and the reported error follow the order of the plan, not that of the responses.
  await Promise.allSettled([checking]);
  for (const [object, result] of checks) results.set(contentKey(object), await result);
  const obstacles = displacedObjects(surplusObjects(context, plan, plan.members), plan);
  const displaced = await planRemoval(context, obstacles, 'succeeded', objectsIn(plan));
  const kept = displaced.find(({ action, object }) => action !== 'prune' && podOf(object) !== undefined);
  if (kept !== undefined)
    throw notPrepared([
      `${surplusText(kept)}, but another service needs its name, volume or host port; delete it first`,
    ]);
  return { plan, results, unchanged, displaced };
}

/** The server accepts a workload whose pods it refuses, and an update may stop the old pod before it creates the new one. */
async function checkPod(context: DeployContext, workload: Workload): Promise<void> {
  const [{ metadata }, template] = [workload, templateOf(workload)];
  if (!(await mayCreate(context, resources.pods))) return;
  const pod = { ...template, metadata: { ...template.metadata, generateName: `${metadata.name}-` } };
  await checkCreation(context, resourceOf(resources.pods), { apiVersion: 'v1', kind: 'Pod', ...pod });
}

function rejection(
  error: unknown,
  what: string,
  object: ApiObject,
  { services }: StackPlan,
  context: DeployContext,
): unknown {
  if (!(error instanceof ApiFailure) || error.code >= 500) return error;
  const origin = services.find(({ workload }) => workload.metadata.name === serviceOf(object))?.origin;
  const ports = podOf(object)
    ? templateOf(object as Workload).spec?.containers.flatMap((each) => each.ports ?? [])
    : [];
  const local = ports?.find(({ hostIP }) => hostIP?.startsWith('127.'));
  // Without its address, the port would be accepted, and public.
  const change = local
    ? `Remove the port ${local.hostPort}, and reach it with "${stackCommandLine('port-forward', context)} ${serviceOf(object)} ${local.containerPort}"`
    : 'Change the file';
  const remedy = error.code === 403 ? `${change}, or ask an administrator to allow this` : 'Correct the file';
  const problem = `the server rejects ${what}: ${error.message.replace(/\.$/, '')}. ${remedy}`;
  return notPrepared([origin === undefined ? problem : `${origin}: ${problem}`], { cause: error });
}

export async function createNamespace({ client, namespace, stack }: DeployContext): Promise<void> {
  const metadata = { name: namespace, labels: { [stackLabel]: stack } };
  await created(client, { path: '/api/v1/namespaces', body: { apiVersion: 'v1', kind: 'Namespace', metadata } });
}

/** Throws if an object with one of the stack's names exists but does not belong to the stack. */
export async function rejectForeignObjects(context: DeployContext, stack: Stack): Promise<void> {
  const wanted = new Set([
    ...objectsIn(stack).map((object) => nameOf(object, context)),
    `secret/${context.stack}-registry-auth`,
  ]);
  const lists = await Promise.all((await managedKinds(context)).map((kind) => objectsOf(context, kind)));
  for (const object of lists.flat()) {
    const owner = object.metadata.labels?.[stackLabel];
    if (owner === context.stack || !wanted.has(nameOf(object, context))) continue;
    const whose = owner === undefined ? 'does not belong to a stack' : `belongs to the stack ${owner}`;
    throw new Error(
      `${nameOf(object, context)} in the namespace ${context.namespace} ${whose}: deploy this stack into another namespace`,
    );
  }
}
