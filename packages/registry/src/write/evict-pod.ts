import {
  ApiError,
  disruptionBudgetExceeded,
  type Eviction,
  evictionMessage,
  formatTime,
  internalError,
  isFinalPhase,
  type Kind,
  labelSelectorTerms,
  matchesLabels,
  notFound,
  type Pod,
  type PodDisruptionBudget,
  resources,
  type Stored,
} from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { canaryWeight } from '@berth/api/rollout';
import type { WriteContext } from '../contract/registry.ts';
import type { ObjectName } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import { StateReader } from '../transaction/state-reader.ts';
import type { BodyKind } from '../versions/body-kind.ts';
import { admittedBody, checkPodName } from './body-admission.ts';
import { changeObject } from './change-object.ts';
import { deleteObject } from './delete-object.ts';
import { deleteRequestOf } from './delete-request.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

const { podDisruptionBudgets, pods } = resources;

const disruption = { reason: 'EvictionByEvictionAPI', message: 'Eviction API: evicting' };
/** As in Kubernetes. */
const attemptsMax = 20;

export const evictionKind: BodyKind<Eviction> = {
  group: 'policy',
  version: 'v1',
  kind: 'Eviction',
  message: evictionMessage,
};

/** Deletes a pod unless a disruption budget forbids it. Pending and finished pods do not count against budgets. */
export async function evictPod(
  dependencies: WriteDependencies,
  name: ObjectName,
  sent: Partial<Eviction>,
  sentContext: WriteContext,
): Promise<void> {
  checkPodName('eviction', sent.metadata?.name, name.name);
  const posted = { ...sent, kind: 'Eviction', apiVersion: 'policy/v1', metadata: { ...sent.metadata, ...name } };
  const requested = {
    operation: 'CREATE',
    kind: pods as Kind,
    subresource: 'eviction',
    name,
    context: contextOf(sent, sentContext),
  } as const;
  const eviction = await admittedBody(dependencies, requested, evictionKind, posted);
  checkPodName('eviction', eviction.metadata?.name, name.name);
  const request = deleteRequestOf(eviction.deleteOptions ?? {});
  const context = contextOf(eviction, requested.context);
  for (let attempt = 1; ; attempt++) {
    const reader = new StateReader(dependencies.store, { kind: 'linearizable' });
    const kv = await reader.get(storageKey(pods, name));
    if (kv === undefined) throw notFound(groupResource(pods), name.name);
    const pod = decodeStored<Pod>(kv);
    const budget = countsForBudgets(pod) ? await budgetOf(pod, reader) : undefined;
    if (budget !== undefined && !(await isIdleCanary(pod, reader))) await takeFrom(dependencies, budget, pod, context);
    const { resourceVersion, uid } = pod.metadata;
    const asked = { uid, ...request.preconditions };
    // A pod that becomes ready before it is deleted must be judged again.
    const isPinned = mayBecomeReady(pod) && asked.uid === uid && asked.resourceVersion === undefined;
    const preconditions = isPinned ? { uid, resourceVersion } : asked;
    try {
      // The eviction has passed dynamic admission, so the resulting deletion skips it.
      const unchecked = { ...dependencies, dynamicAdmission: undefined };
      await deleteObject(unchecked, pods, name, { ...request, preconditions, disruption }, context);
      return;
    } catch (error) {
      const hasChanged = isPinned && error instanceof ApiError && error.reason === 'Conflict';
      if (!hasChanged || attempt === attemptsMax) throw error;
    }
  }
}

/** An eviction may ask for a dry run in its body. */
function contextOf({ deleteOptions }: Partial<Eviction>, context: WriteContext): WriteContext {
  return (deleteOptions?.dryRun?.length ?? 0) > 0 ? { ...context, dryRun: true } : context;
}

function mayBecomeReady(pod: Stored<Pod>): boolean {
  return !isPodReady(pod) && !isFinalPhase(pod.status?.phase) && pod.metadata.deletionTimestamp === undefined;
}

function countsForBudgets({ metadata, status }: Stored<Pod>): boolean {
  const phase = status?.phase;
  const over = isFinalPhase(phase) || phase === 'Pending';
  return !over && metadata.deletionTimestamp === undefined;
}

/** A budget neither counts nor protects the pods of a revision at 0%. */
async function isIdleCanary(
  { metadata: { namespace = '', ownerReferences } }: Stored<Pod>,
  reader: StateReader,
): Promise<boolean> {
  const owner = ownerReferences?.find(({ controller, kind }) => controller && kind === 'ReplicaSet');
  const kv = owner && (await reader.get(storageKey(resources.replicaSets, { namespace, name: owner.name })));
  return canaryWeight(kv && decodeStored(kv)) === 0;
}

async function budgetOf(
  { metadata }: Stored<Pod>,
  reader: StateReader,
): Promise<Stored<PodDisruptionBudget> | undefined> {
  const { kvs } = await reader.range(storageRange(podDisruptionBudgets, metadata.namespace));
  const [budget, another] = kvs
    .map((kv) => decodeStored<PodDisruptionBudget>(kv))
    .filter(
      ({ spec }) => spec?.selector !== undefined && matchesLabels(labelSelectorTerms(spec.selector), metadata.labels),
    );
  if (another !== undefined)
    throw internalError(
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
    );
  return budget;
}

/** Each eviction decrements `disruptionsAllowed`, so that concurrent evictions cannot exceed the budget. */
async function takeFrom(
  dependencies: WriteDependencies,
  { metadata }: Stored<PodDisruptionBudget>,
  pod: Stored<Pod>,
  context: WriteContext,
): Promise<void> {
  const { name, namespace = '' } = metadata;
  await changeObject(dependencies, {
    kind: podDisruptionBudgets,
    name: { namespace, name },
    part: 'status',
    context,
    make(budget) {
      const { spec, status } = budget;
      const { currentHealthy = 0, desiredHealthy = 0, disruptionsAllowed = 0 } = status ?? {};
      // An unready pod may be evicted as long as enough other pods are healthy.
      const isEnough = currentHealthy >= desiredHealthy && desiredHealthy > 0;
      if (!isPodReady(pod) && (isEnough || spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow')) return undefined;
      if ((status?.observedGeneration ?? 0) < (budget.metadata.generation ?? 0))
        throw disruptionBudgetExceeded(`The disruption budget ${name} is still being processed by the server.`);
      if (disruptionsAllowed <= 0)
        throw disruptionBudgetExceeded(
          `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`,
        );
      const disruptedPods = {
        ...status?.disruptedPods,
        [pod.metadata.name]: formatTime(dependencies.world.clock.wallMs()),
      };
      return { ...budget, status: { ...status, disruptionsAllowed: disruptionsAllowed - 1, disruptedPods } };
    },
  });
}
