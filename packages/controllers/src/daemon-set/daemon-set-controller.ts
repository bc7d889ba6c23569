import {
  type DaemonSet,
  type DaemonSetStatus,
  isStopped,
  type Pod,
  type PodTemplateSpec,
  resources,
  type Stored,
  scaledValue,
  templateGenerationAnnotation,
} from '@berth/api';
import { revisionLabelOf, revisionTemplate } from '@berth/api/rollout';
import { withCompletions } from '../completed-containers.ts';
import type { Controller, NewObject, Write } from '../controller.ts';
import { compareAge, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { isActive, isFinished, isReady, replacementDelayMs } from '../pod-state.ts';
import { revisionLabel, revisionOfPod } from '../revision-history.ts';
import { creationOf, deletionOf, newPod } from '../rollout/pod-writes.ts';
import { type Replacement, setController } from '../rollout/set-controller.ts';
import { maxUnavailableOf, type SetReplica, type SetTarget } from '../rollout/set-rollout.ts';
import { positiveCounts } from '../status-write.ts';
import { type DomainOf, ofFirstDomain, replicasToUpdate, upgradeDomains } from '../upgrade-domains.ts';
import { boundTo, daemonSetsOfNode, fitsAnyNode, isUp, nodeFit, targetNode } from './daemon-nodes.ts';

const { daemonSets, nodes } = resources;

type Target = SetTarget<Stored<DaemonSet>>;

/** The pods of a DaemonSet on one node. */
interface NodePods {
  readonly name: string;
  readonly shouldRun: boolean;
  readonly mayStay: boolean;
  /** The node has neither the not-ready nor the unreachable taint. */
  readonly isNodeReady: boolean;
  /** The active pods, oldest first. */
  readonly pods: readonly SetReplica[];
  /** A pod that is terminating or has to be deleted is still on the node. */
  readonly hasLeftoverPod: boolean;
}

/** Keeps one pod on every eligible node. */
export const daemonSetController: Controller = setController<Stored<DaemonSet>>({
  name: 'daemon-set',
  kind: daemonSets,
  watches: [{ resource: nodes.resource, keys: daemonSetsOfNode }],
  replace,
  wantsReplica: (set, templates, view) => !isStopped(set) && templates.some((each) => fitsAnyNode(each, view)),
  podOf: (set, label, template) => daemonPod(set, 'dry-run', label, template),
  rejectionText: (_set, _pod, why) => `Error creating: ${why}`,
});

function replace(target: Target): Replacement {
  const { history, serving, view, workload: set } = target;
  const nodeStates = podsByNode(target);
  const due = nodeStates.filter(({ shouldRun }) => shouldRun).map((nodeState) => nodeState.pods);
  const isComplete =
    !target.isHeld &&
    due.every(
      (present) => present.length === 1 && present.every(({ isAvailable, isUpdated }) => isAvailable && isUpdated),
    );
  const notUpdated =
    set.spec.updateStrategy?.type === 'OnDelete' ? due.flat().filter(({ isUpdated }) => !isUpdated).length : 0;
  const isHeld = heldNodes(nodeStates, serving.rejected === undefined ? upgradeDomains(set, view) : undefined);
  const served = nodeStates
    .flatMap((each) => each.pods)
    .find(({ isAvailable, isUpdated }) => isAvailable && !isUpdated);
  const previous = served && history.known.find((each) => revisionLabelOf(each) === revisionOfPod(served.pod));
  const create = (name: string): readonly Write[] => {
    if (previous === undefined || !isHeld(name)) return [creation(target, name)];
    const [node, template] = [view.of(nodes).get(name), revisionTemplate(previous)];
    const fits = node !== undefined && nodeFit(template, node).shouldRun;
    return fits ? [creation({ ...target, label: revisionLabelOf(previous), template }, name)] : [];
  };
  const writes = [
    ...podsToCleanUp(target).flatMap((pod) => [deletion(set, pod), ...failureEvents(set, pod)]),
    ...(isComplete && due.length > 0 ? outdatedOnTaintedNodes(set, nodeStates) : []).map((pod) => deletion(set, pod)),
    ...nodeStates.flatMap((nodeState) => nodeWrites(target, nodeState, create)),
    ...(target.phase.suspicion === undefined ? updates(target, nodeStates, isHeld) : []),
  ];
  return { wanted: due.length, isComplete, notUpdated, status: statusOf(set, nodeStates, history.updateLabel), writes };
}

/** Finished pods, and unscheduled pods whose target node no longer exists. */
function podsToCleanUp({ now, pods: owned, view }: Target): readonly Stored<Pod>[] {
  const isNodeMissing = (pod: Stored<Pod>): boolean => {
    const target = targetNode(pod);
    return (pod.spec.nodeName ?? '') === '' && target !== '' && view.of(nodes).get(target) === undefined;
  };
  return owned.filter(
    (pod) => !isDeleting(pod) && (isFinished(pod) ? replacementDelayMs(pod, now) === 0 : isNodeMissing(pod)),
  );
}

function failureEvents(about: Stored<DaemonSet>, pod: Stored<Pod>): readonly Write[] {
  if (pod.status?.phase !== 'Failed') return [];
  const message = `Found failed daemon pod ${objectKey(pod)} on node ${targetNode(pod)}, will try to kill it`;
  return [{ kind: 'event', about, type: 'Warning', reason: 'FailedDaemonPod', message }];
}

/**
 * As in Kubernetes, a rolling update without surge also deletes old pods on nodes where a `NoSchedule` taint prevents a
 * new one. These pods cannot be restored, so they are deleted last, and not on a node that is only down.
 */
function outdatedOnTaintedNodes(daemonSet: Stored<DaemonSet>, nodeStates: readonly NodePods[]): readonly Stored<Pod>[] {
  if (daemonSet.spec.updateStrategy?.type === 'OnDelete' || surgeOf(daemonSet, 1) > 0) return [];
  return nodeStates
    .filter(({ isNodeReady, mayStay, shouldRun }) => isNodeReady && mayStay && !shouldRun)
    .flatMap((nodeState) => nodeState.pods.filter(({ isUpdated }) => !isUpdated).map(({ pod }) => pod));
}

function podsByNode({ pods, replicas, template, view, workload }: Target): readonly NodePods[] {
  const active = replicas.filter(({ pod }) => isActive(pod)).toSorted((one, other) => compareAge(one.pod, other.pod));
  const byNode = Map.groupBy(active, ({ pod }) => targetNode(pod));
  const left = new Set(pods.filter((pod) => isFinished(pod) !== isDeleting(pod)).map(targetNode));
  return view
    .of(nodes)
    .list()
    .map((node) => ({
      name: node.metadata.name,
      ...(isStopped(workload) ? { shouldRun: false, mayStay: false } : nodeFit(template, node)),
      isNodeReady: isUp(node),
      hasLeftoverPod: left.has(node.metadata.name),
      pods: byNode.get(node.metadata.name) ?? [],
    }));
}

/**
 * Keeps one pod on an eligible node and none on a node that may not run one. Two pods overlap only during a surge
 * update. Otherwise the new pod waits until the old one is gone, because both may need the same host port or file.
 */
function nodeWrites(
  { phase, workload: daemonSet }: Target,
  nodeState: NodePods,
  create: (nodeName: string) => readonly Write[],
): readonly Write[] {
  const { hasLeftoverPod, mayStay, name, pods: present, shouldRun } = nodeState;
  const surges = surgeOf(daemonSet, 1) > 0;
  if (!mayStay) return present.map(({ pod }) => deletion(daemonSet, pod));
  if (present.length === 0) return shouldRun && (surges || !hasLeftoverPod) ? create(name) : [];
  const old = present.filter(({ isUpdated }) => !isUpdated);
  const updated = present.filter(({ isUpdated }) => isUpdated);
  if (surges && old.length === 1 && updated.length === 1) {
    const canDeleteOld = (updated[0]?.isAvailable === true && !phase.suspicion) || !old.some(({ pod }) => isReady(pod));
    return canDeleteOld ? old.map(({ pod }) => deletion(daemonSet, pod)) : [];
  }
  return present.slice(1).map(({ pod }) => deletion(daemonSet, pod));
}

function surgeOf({ spec }: DaemonSet, nodeCount: number): number {
  if (spec.updateStrategy?.type === 'OnDelete') return 0;
  return scaledValue(spec.updateStrategy?.rollingUpdate?.maxSurge ?? 0, nodeCount, 'up');
}

/** Replaces old pods: unavailable ones immediately, the others as the update strategy allows. */
function updates(target: Target, nodeStates: readonly NodePods[], isHeld: (node: string) => boolean): readonly Write[] {
  const daemonSet = target.workload;
  const domainOf = upgradeDomains(daemonSet, target.view);
  if (daemonSet.spec.updateStrategy?.type === 'OnDelete') return [];
  const wanted = nodeStates.filter(({ shouldRun }) => shouldRun);
  const single = wanted.flatMap(({ name, pods: present }) => {
    const [only, ...others] = present;
    return only === undefined || others.length > 0 ? [] : [{ ...only, name }];
  });
  const old = single.filter(({ isUpdated }) => !isUpdated);
  const isHealthy = wanted.every(
    ({ pods: present }) => present.length > 0 && present.every((pod) => pod.isAvailable || !pod.isUpdated),
  );
  const inTurn = <Replica extends { readonly name: string }>(replicas: readonly Replica[]): readonly Replica[] =>
    replicasToUpdate(replicas, domainOf, { isHealthy, nodeOf: ({ name }) => name });
  const maxSurge = surgeOf(daemonSet, wanted.length);
  if (maxSurge > 0) {
    const surging = wanted.filter(({ pods: present }) => present.length > 1).length;
    return inTurn(old)
      .slice(0, Math.max(0, maxSurge - surging))
      .map(({ name }) => creation(target, name));
  }
  const maxUnavailable = maxUnavailableOf(daemonSet, wanted.length);
  const broken = old.filter(({ isAvailable }) => !isAvailable);
  const working = old.filter(({ isAvailable }) => isAvailable);
  const unavailable = wanted.length - single.filter(({ isAvailable }) => isAvailable).length;
  const more = inTurn(working).slice(0, Math.max(0, maxUnavailable - unavailable));
  if (domainOf === undefined) return [...broken, ...more].map(({ pod }) => deletion(daemonSet, pod));
  // Broken pods can use up `maxUnavailable`, so they may go before their turn, but only in one domain at a time.
  const emptied = wanted.filter((each) => each.pods.length === 0);
  const candidates = [...emptied, ...[...broken, ...more].filter(({ name }) => !isHeld(name))];
  const [first] = ofFirstDomain(candidates, ({ name }) => domainOf(name));
  return [...broken, ...more]
    .filter(({ name }) => first !== undefined && !isHeld(name) && domainOf(name) === domainOf(first.name))
    .map(({ pod }) => deletion(daemonSet, pod));
}

/** While a new pod is unavailable, its revision enters no further upgrade domain. */
function heldNodes(nodeStates: readonly NodePods[], domainOf: DomainOf | undefined): (nodeName: string) => boolean {
  if (domainOf === undefined) return () => false;
  const updated = nodeStates.filter((each) => each.pods.some(({ isUpdated }) => isUpdated));
  const entered = new Set(updated.map(({ name }) => domainOf(name)));
  const isUnproven = updated.some(
    (each) => each.shouldRun && each.pods.some((pod) => pod.isUpdated && !pod.isAvailable),
  );
  return (nodeName) => isUnproven && !entered.has(domainOf(nodeName));
}

function daemonPod(set: Stored<DaemonSet>, nodeName: string, label: string, template: PodTemplateSpec): NewObject {
  const generation = set.metadata.annotations?.[templateGenerationAnnotation];
  const labels = { [revisionLabel]: label, ...(generation !== undefined && { 'pod-template-generation': generation }) };
  return newPod(set, { ...template, spec: boundTo(template.spec ?? { containers: [] }, nodeName) }, labels);
}

function creation({ label, template, workload }: Target, nodeName: string): Write {
  const pod = withCompletions(daemonPod(workload, nodeName, label, template), workload, nodeName);
  return creationOf(pod, workload, 'Created pod: {name}');
}

function deletion(daemonSet: Stored<DaemonSet>, pod: Stored<Pod>): Write {
  return deletionOf(pod, daemonSet, `Deleted pod: ${pod.metadata.name}`);
}

function statusOf(daemonSet: Stored<DaemonSet>, nodeStates: readonly NodePods[], revision: string): DaemonSetStatus {
  const wanted = nodeStates.filter(({ shouldRun }) => shouldRun);
  const countWith = (test: (pod: SetReplica) => boolean): number =>
    wanted.filter(({ pods: present }) => present.some(test)).length;
  const available = countWith(({ isAvailable }) => isAvailable);
  // While a new pod starts beside the old one, the node is not updated yet.
  const updated = wanted.filter(
    ({ pods: [oldest] }) => oldest !== undefined && revisionOfPod(oldest.pod) === revision,
  ).length;
  return {
    currentNumberScheduled: countWith(() => true),
    numberMisscheduled: nodeStates.filter(({ pods: present, shouldRun }) => !shouldRun && present.length > 0).length,
    desiredNumberScheduled: wanted.length,
    numberReady: countWith(({ servingInMs }) => servingInMs !== undefined),
    observedGeneration: daemonSet.metadata.generation ?? 0,
    ...positiveCounts({
      updatedNumberScheduled: updated,
      numberAvailable: available,
      numberUnavailable: wanted.length - available,
    }),
  };
}
