import { type ApiObject, resources, type Stored } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import { userFinalizer } from '../scenario/manifests.ts';
import { namespaces } from '../scenario/scenario.ts';
import { type Expectation, isBlocked, isSameSet, servingPods } from './convergence.ts';
import {
  appOf,
  conditionOf,
  isActive,
  isDeleting,
  isDisconnected,
  isFinished,
  isReady,
  type StoredState,
} from './stored-state.ts';
import type { Problem } from './violation.ts';

type Messages = Generator<string, void, undefined>;

/** What is wrong with the statuses and the derived objects of a cluster whose pods have converged. */
export function* settledProblems(expectation: Expectation): Generator<Problem, void, undefined> {
  for (const message of nodeMarks(expectation)) yield { invariant: 13, message };
  for (const message of endpointProblems(expectation)) yield { invariant: 12, message };
  for (const message of podStatuses(expectation)) yield { invariant: 12, message };
  for (const message of allocationProblems(expectation.state)) yield { invariant: 16, message };
  if (expectation.lostNodes.size > 0) return;
  for (const message of workloadStatuses(expectation)) yield { invariant: 11, message };
  for (const message of garbage(expectation)) yield { invariant: 16, message };
}

function* nodeMarks({ lostNodes, state }: Expectation): Messages {
  for (const { metadata, spec } of state.of(resources.nodes).list()) {
    const isLost = lostNodes.has(metadata.name);
    const taints = (spec.taints ?? []).map(({ effect, key }) => `${key.replace('node.kubernetes.io/', '')}:${effect}`);
    const wanted = [
      ...(isLost ? ['unreachable:NoSchedule', 'unreachable:NoExecute'] : []),
      ...(spec.unschedulable ? ['unschedulable:NoSchedule'] : []),
    ];
    if (!isSameSet(taints, wanted)) yield `${metadata.name} has the taints [${taints}] instead of [${wanted}]`;
    for (const pod of state.of(resources.pods).by('node', metadata.name))
      if (!isFinished(pod) && (isDisconnected(pod) !== isLost || (isLost && isReady(pod))))
        yield `pod ${pod.metadata.name} on ${metadata.name} is ${isLost ? 'not' : 'still'} marked as lost`;
  }
}

function* endpointProblems({ state, workloads }: Expectation): Messages {
  for (const workload of workloads) {
    if (workload.service === undefined) continue;
    const subsets = state.of(resources.endpoints).get(`${workload.namespace}/${workload.name}`)?.subsets ?? [];
    const found = subsets.flatMap(({ addresses = [] }) => addresses.map(({ ip }) => ip));
    const wanted = servingPods(state, workload).map(({ status }) => status?.podIP ?? '');
    if (!isSameSet(found, wanted)) yield `the Endpoints ${workload.name} have [${found}] instead of [${wanted}]`;
  }
}

function* podStatuses({ cluster, lostNodes, state }: Expectation): Messages {
  for (const { engine, host } of cluster.nodes) {
    for (const container of lostNodes.has(host.name) ? [] : engine.containers) {
      const identity = container.state.kind === 'running' ? agentParts.parseIdentity(container.labels) : undefined;
      if (identity === undefined) continue;
      const status = state.podWithUid(identity.uid)?.status;
      if (identity.role === 'sandbox') {
        if (status?.podIP !== identity.podIp)
          yield `pod ${identity.pod} reports ${status?.podIP} instead of ${identity.podIp}`;
        continue;
      }
      const reported = status?.containerStatuses?.find(({ name }) => name === identity.container);
      const member = agentParts.observe(container);
      const count = member && agentParts.isMember(member) ? agentParts.lastRunOf(member).count : undefined;
      if (reported?.restartCount !== count || !reported?.containerID?.endsWith(container.id))
        yield `pod ${identity.pod} does not report its running container ${container.name}`;
    }
  }
}

/** Exactly the addresses and ports of the Services are allocated. */
function* allocationProblems(state: StoredState): Messages {
  const used = state
    .of(resources.services)
    .list()
    .flatMap(({ spec }) => [
      spec.clusterIP,
      spec.healthCheckNodePort,
      ...(spec.ports ?? []).map(({ nodePort }) => nodePort),
    ])
    .filter((item) => item !== undefined && item !== 'None');
  const keys = [...state.internalKeys].filter((key) => /^\/berth\/allocations\/(?!.*cidr)/i.test(key));
  if (keys.length !== used.length) yield `the allocations are [${keys}], and the Services use [${used}]`;
}

function* workloadStatuses(expectation: Expectation): Messages {
  const { state, workloads } = expectation;
  function* compare(
    object: (Stored<ApiObject> & { status?: object }) | undefined,
    wanted: Record<string, number>,
  ): Messages {
    if (object === undefined) return;
    const { generation, name } = object.metadata;
    const all = object.kind === 'Job' ? wanted : { ...wanted, observedGeneration: generation };
    for (const [field, value] of Object.entries(all)) {
      const found: unknown = Reflect.get(object.status ?? {}, field) ?? 0;
      if (found !== value) yield `${object.kind} ${name} has status.${field} ${found} instead of ${value}`;
    }
  }
  for (const set of state.of(resources.replicaSets).list()) {
    const pods = state.of(resources.pods).ownedBy(set.metadata.uid).filter(isActive);
    const ready = pods.filter(isReady).length;
    yield* compare(set, { replicas: pods.length, readyReplicas: ready, availableReplicas: ready });
  }
  for (const workload of workloads) {
    const key = `${workload.namespace}/${workload.name}`;
    const pods = state.podsOf(workload).filter(isActive);
    const [count, ready] = [pods.length, pods.filter(isReady).length];
    const isComplete = !isBlocked(expectation, workload);
    const replicas = {
      replicas: count,
      readyReplicas: ready,
      availableReplicas: ready,
      ...(isComplete && { updatedReplicas: count }),
    };
    yield* compare(state.of(resources.deployments).get(key), replicas);
    yield* compare(state.of(resources.statefulSets).get(key), {
      ...replicas,
      ...(isComplete && { currentReplicas: count }),
    });
    yield* compare(state.of(resources.daemonSets).get(key), {
      ...{ numberReady: ready, numberAvailable: ready, numberMisscheduled: 0 },
      ...(isComplete && { desiredNumberScheduled: count, updatedNumberScheduled: count }),
    });
    yield* compare(state.of(resources.jobs).get(key), { active: count });
    const job = state.of(resources.jobs).get(key);
    const succeeded = state
      .of(resources.pods)
      .ownedBy(job?.metadata.uid ?? '')
      .filter(({ status }) => status?.phase === 'Succeeded').length;
    if (succeeded > (job?.status?.succeeded ?? 0))
      yield `${workload.name} has not counted all its ${succeeded} succeeded pods`;
    const disruptionsAllowed = Math.max(0, ready - (workload.minAvailable ?? 0));
    yield* compare(state.of(resources.podDisruptionBudgets).get(key), { currentHealthy: ready, disruptionsAllowed });
    const deployment = isComplete ? state.of(resources.deployments).get(key) : undefined;
    if (deployment !== undefined && conditionOf(deployment, 'Progressing')?.reason !== 'NewReplicaSetAvailable')
      yield `${workload.name} does not report that its rollout is complete`;
    if (deployment !== undefined && conditionOf(deployment, 'Available')?.status !== 'True')
      yield `${workload.name} does not report that it is available`;
  }
  const used = state.of(resources.resourceQuotas).get('limited/pods')?.status?.used?.['pods'];
  const counted = state
    .of(resources.pods)
    .list('limited')
    .filter((pod) => !isFinished(pod)).length;
  if (used !== undefined && Number(used) !== counted) yield `the quota reports ${used} pods instead of ${counted}`;
}

function* garbage({ deletedSets, state }: Expectation): Messages {
  const objects = namespaces.flatMap((namespace) => state.objectsIn(namespace));
  const uids = new Set(objects.map(({ metadata }) => metadata.uid));
  for (const object of objects) {
    const { finalizers = [], name, namespace, ownerReferences = [] } = object.metadata;
    const isHeld = finalizers.includes(userFinalizer) || object.kind === 'PersistentVolumeClaim';
    if (isDeleting(object) && !isHeld) yield `${object.kind} ${name} is still terminating`;
    if (!isDeleting(object) && ownerReferences.some(({ uid }) => !uids.has(uid)))
      yield `${object.kind} ${name} remains without its owner`;
    const set = object.kind === 'PersistentVolumeClaim' ? deletedSets.get(`${namespace}/${appOf(object)}`) : undefined;
    const wasObserved = set?.status?.observedGeneration === set?.metadata.generation;
    if (set?.spec.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete' && wasObserved)
      yield `claim ${name} remains after its StatefulSet, whose policy was Delete`;
  }
  for (const { metadata, spec } of state.of(resources.persistentVolumes).list()) {
    const { name, namespace, uid } = spec?.claimRef ?? {};
    const claim = state.of(resources.persistentVolumeClaims).get(`${namespace}/${name}`);
    if (claim?.metadata.uid !== uid || claim?.spec?.volumeName !== metadata.name)
      yield `volume ${metadata.name} remains without a claim`;
  }
}
