import {
  type ControllerRevision,
  type DaemonSet,
  type DaemonSetStatus,
  type Pod,
  resources,
  revisionLabelOf,
  revisionTemplate,
  type Stored,
  scaledValue,
  templateGenerationAnnotation,
} from '@berth/api';
import type { Controller, NewObject, Now, View, Write } from '../controller.ts';
import { compareAge, objectKey } from '../object-key.ts';
import { controllerReference, isDeleting } from '../ownership.ts';
import { availableInMs, isFinished, isReady, replacementDelayMs } from '../pod-state.ts';
import { revisionLabel, revisionOfPod } from '../revision-history.ts';
import { burst, type Replacement, setController } from '../rollout/set-controller.ts';
import { isUpToDate, readySecondsOf, type SetTarget } from '../rollout/set-rollout.ts';
import { positiveCounts } from '../status-write.ts';
import { type DomainOf, ofFirstDomain, replicasToUpdate, upgradeDomains } from '../upgrade-domains.ts';
import { boundTo, daemonSetsOfNode, isUp, nodeFit, targetNode } from './daemon-nodes.ts';

const { daemonSets, nodes, pods } = resources;

/** The pods of a DaemonSet on one node. */
interface NodePods {
  readonly name: string;
  readonly shouldRun: boolean;
  readonly mayStay: boolean;
  /** The node has neither the not-ready nor the unreachable taint. */
  readonly isNodeReady: boolean;
  /** The active pods, oldest first. */
  readonly pods: readonly DaemonPod[];
  /** A pod that is terminating or has to be deleted is still on the node. */
  readonly hasLeftoverPod: boolean;
}

interface DaemonPod {
  readonly pod: Stored<Pod>;
  readonly isUpdated: boolean;
  readonly isAvailable: boolean;
}

/** Keeps one pod on every eligible node. */
export const daemonSetController: Controller = setController<Stored<DaemonSet>>({
  name: 'daemon-set',
  kind: daemonSets,
  watches: [{ resource: nodes.resource, keys: daemonSetsOfNode }],
  replace,
  rejectionEvents: (about, _pod, why) => [
    { kind: 'event', about, type: 'Warning', reason: 'FailedCreate', message: `Error creating: ${why}` },
  ],
});

function replace(set: Stored<DaemonSet>, target: SetTarget, view: View, now: Now): Replacement {
  const { history, pods: owned, serving } = target.rollout;
  // The template also determines which nodes get a pod.
  const daemonSet = { ...set, spec: { ...set.spec, template: target.template } };
  const nodeStates = podsByNode(daemonSet, owned, view, target, now);
  const due = nodeStates.filter(({ shouldRun }) => shouldRun).map((nodeState) => nodeState.pods);
  const isComplete =
    target.pace.kind !== 'held' &&
    due.every(
      (present) => present.length === 1 && present.every(({ isAvailable, isUpdated }) => isAvailable && isUpdated),
    );
  const notUpdated =
    set.spec.updateStrategy?.type === 'OnDelete' ? due.flat().filter(({ isUpdated }) => !isUpdated).length : 0;
  const domainOf = upgradeDomains(set, view);
  const isHeld = heldNodes(nodeStates, serving.rejected === undefined ? domainOf : undefined);
  const served = nodeStates
    .flatMap((each) => each.pods)
    .find(({ isAvailable, isUpdated }) => isAvailable && !isUpdated);
  const previous = served && history.known.find((each) => revisionLabelOf(each) === revisionOfPod(served.pod));
  const create = (name: string): readonly Write[] =>
    previous !== undefined && isHeld(name)
      ? earlierCreation(set, name, previous, view)
      : [creation(daemonSet, name, target.label)];
  const steps = [
    ...podsToCleanUp(owned, view, now).flatMap((pod) => [deletion(daemonSet, pod), ...failureEvents(daemonSet, pod)]),
    ...(isComplete && due.length > 0 ? outdatedOnTaintedNodes(daemonSet, nodeStates) : []).map((pod) =>
      deletion(daemonSet, pod),
    ),
    ...nodeStates.flatMap((nodeState) => nodeWrites(daemonSet, nodeState, target, create)),
    ...(target.pace.kind === 'suspect' ? [] : updates(daemonSet, nodeStates, target.label, domainOf, isHeld)),
  ];
  const status = statusOf(set, nodeStates, history.updateLabel);
  return { wanted: due.length, isComplete, notUpdated, status, writes: steps.slice(0, burst) };
}

/** Finished pods, and unscheduled pods whose target node no longer exists. */
function podsToCleanUp(owned: readonly Stored<Pod>[], view: View, now: Now): readonly Stored<Pod>[] {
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

function podsByNode(
  daemonSet: Stored<DaemonSet>,
  owned: readonly Stored<Pod>[],
  view: View,
  target: SetTarget,
  now: Now,
): readonly NodePods[] {
  const active = owned.filter((pod) => !isFinished(pod) && !isDeleting(pod)).toSorted(compareAge);
  const byNode = Map.groupBy(active, targetNode);
  const left = new Set(owned.filter((pod) => isFinished(pod) !== isDeleting(pod)).map(targetNode));
  return view
    .of(nodes)
    .list()
    .map((node) => ({
      name: node.metadata.name,
      ...nodeFit(daemonSet.spec.template, node),
      isNodeReady: isUp(node),
      hasLeftoverPod: left.has(node.metadata.name),
      pods: (byNode.get(node.metadata.name) ?? []).map((pod) => ({
        pod,
        isUpdated: isUpToDate(target, pod),
        isAvailable: availableInMs(pod, readySecondsOf(target, pod), now) === 0,
      })),
    }));
}

/**
 * Keeps one pod on an eligible node and none on a node that may not run one. Two pods overlap only during a surge
 * update. Otherwise the new pod waits until the old one is gone, because both may need the same host port or file.
 */
function nodeWrites(
  daemonSet: Stored<DaemonSet>,
  nodeState: NodePods,
  { pace }: SetTarget,
  create: (nodeName: string) => readonly Write[],
): readonly Write[] {
  const { hasLeftoverPod, mayStay, name, pods: present, shouldRun } = nodeState;
  const surges = surgeOf(daemonSet, 1) > 0;
  if (!mayStay) return present.map(({ pod }) => deletion(daemonSet, pod));
  if (present.length === 0) return shouldRun && (surges || !hasLeftoverPod) ? create(name) : [];
  const old = present.filter(({ isUpdated }) => !isUpdated);
  const updated = present.filter(({ isUpdated }) => isUpdated);
  if (surges && old.length === 1 && updated.length === 1) {
    const canDeleteOld =
      (updated[0]?.isAvailable === true && pace.kind !== 'suspect') || !old.some(({ pod }) => isReady(pod));
    return canDeleteOld ? old.map(({ pod }) => deletion(daemonSet, pod)) : [];
  }
  return present.slice(1).map(({ pod }) => deletion(daemonSet, pod));
}

function surgeOf({ spec }: DaemonSet, nodeCount: number): number {
  if (spec.updateStrategy?.type === 'OnDelete') return 0;
  return scaledValue(spec.updateStrategy?.rollingUpdate?.maxSurge ?? 0, nodeCount, 'up');
}

/** Replaces old pods: unavailable ones immediately, the others as the update strategy allows. */
function updates(
  daemonSet: Stored<DaemonSet>,
  nodeStates: readonly NodePods[],
  revision: string,
  domainOf: DomainOf | undefined,
  isHeld: (nodeName: string) => boolean,
): readonly Write[] {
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
      .map(({ name }) => creation(daemonSet, name, revision));
  }
  const limit = daemonSet.spec.updateStrategy?.rollingUpdate?.maxUnavailable ?? 1;
  const maxUnavailable = Math.max(1, scaledValue(limit, wanted.length, 'up'));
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

function earlierCreation(
  set: Stored<DaemonSet>,
  nodeName: string,
  revision: Stored<ControllerRevision>,
  view: View,
): readonly Write[] {
  const earlier = { ...set, spec: { ...set.spec, template: revisionTemplate(revision) } };
  const node = view.of(nodes).get(nodeName);
  return node !== undefined && nodeFit(earlier.spec.template, node).shouldRun
    ? [creation(earlier, nodeName, revisionLabelOf(revision))]
    : [];
}

function creation(daemonSet: Stored<DaemonSet>, nodeName: string, revision: string): Write {
  const { metadata = {}, spec } = daemonSet.spec.template;
  const { annotations, finalizers, labels } = metadata;
  const generation = daemonSet.metadata.annotations?.[templateGenerationAnnotation];
  const object: NewObject & { readonly spec: unknown } = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: `${daemonSet.metadata.name}-`,
      namespace: daemonSet.metadata.namespace ?? '',
      labels: {
        ...labels,
        [revisionLabel]: revision,
        ...(generation === undefined ? {} : { 'pod-template-generation': generation }),
      },
      ...(annotations === undefined ? {} : { annotations }),
      ...(finalizers === undefined ? {} : { finalizers }),
      ownerReferences: [controllerReference(daemonSet)],
    },
    spec: boundTo(spec ?? { containers: [] }, nodeName),
  };
  const event = {
    about: daemonSet,
    type: 'Normal',
    reason: 'SuccessfulCreate',
    message: 'Created pod: {name}',
  } as const;
  return { kind: 'create', resource: pods.resource, object, event };
}

function deletion(daemonSet: Stored<DaemonSet>, pod: Stored<Pod>): Write {
  const { name, uid } = pod.metadata;
  const event = {
    about: daemonSet,
    type: 'Normal',
    reason: 'SuccessfulDelete',
    message: `Deleted pod: ${name}`,
  } as const;
  return { kind: 'delete', resource: pods.resource, key: objectKey(pod), uid, event };
}

function statusOf(daemonSet: Stored<DaemonSet>, nodeStates: readonly NodePods[], revision: string): DaemonSetStatus {
  const wanted = nodeStates.filter(({ shouldRun }) => shouldRun);
  const countWith = (test: (pod: DaemonPod) => boolean): number =>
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
    numberReady: countWith(({ pod }) => isReady(pod)),
    observedGeneration: daemonSet.metadata.generation ?? 0,
    ...positiveCounts({
      updatedNumberScheduled: updated,
      numberAvailable: available,
      numberUnavailable: wanted.length - available,
    }),
  };
}
