import {
  hostPorts,
  isNodeReady,
  labelSelectorTerms,
  localVolumeLocation,
  matchesLabels,
  type Node,
  type Pod,
  parsedAmounts,
  podAmounts,
  portsConflict,
  resourceAmount,
  resources,
  type Stored,
  selectsNode,
  tolerates,
  zoneOfNode,
} from '@berth/api';
import { imageObstacle, imageOrigins } from '@berth/api/images';
import { copyLocations, copyStateOf } from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { workloadOf } from '../order/pod-workload.ts';
import { isFinished } from '../pod-state.ts';
import type { TemplatePod } from '../template-pods.ts';
import { classOf } from '../volume/volume-matching.ts';
import { type ClaimedVolume, laterUsersOf, usersOf } from './claimed-volume.ts';
import { servingUsersOf } from './serving-users.ts';

const { loadedImages, nodes, persistentVolumes, pods, storageClasses } = resources;

/**
 * Why the volumes should not go to this node. Their pods can run nowhere else afterwards, so the common reasons for
 * which the scheduler would reject the node are checked before any pod is stopped.
 */
export function placementObstacle(
  node: Stored<Node>,
  members: readonly ClaimedVolume[],
  view: View,
  later: readonly TemplatePod[] = idleUsersOf(members, view),
): string | undefined {
  const { labels = {}, name } = node.metadata;
  if (!isNodeReady(node)) return `node ${name} is not ready`;
  for (const { claim } of members) {
    const terms = view.of(storageClasses).get(classOf(claim))?.allowedTopologies ?? [];
    const isAllowed = terms.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) => values.includes(labels[key] ?? '')),
    );
    if (terms.length > 0 && !isAllowed) return `storage class ${classOf(claim)} allows no volumes on node ${name}`;
  }
  // The later pods need not run at the same time.
  const serving = servingUsersOf(members, view);
  const [shortage] = [serving, ...later.map((pod) => [pod])].flatMap(
    (users) => capacityObstacle(users, node, view) ?? [],
  );
  return podObstacle(node, members, [...serving, ...later], view) ?? shortage;
}

/** A workload that has a pod is judged by that pod, which also has what policies and webhooks add to its template. */
function idleUsersOf(members: readonly ClaimedVolume[], view: View): readonly TemplatePod[] {
  const active = usersOf(members, view).map((pod) => workloadOf(pod, view));
  return laterUsersOf(members, view).filter(
    ({ metadata, workloadKind }) => !active.some((each) => each?.kind === workloadKind && each.name === metadata.name),
  );
}

/** Why the pods of the volumes could not start on the node of their standby copies. */
export function failoverObstacle(nodeName: string, members: readonly ClaimedVolume[], view: View): string | undefined {
  const node = view.of(nodes).get(nodeName);
  const users = servingUsersOf(members, view);
  if (node === undefined || users.length === 0) return undefined;
  // A pod and its waiting replacement need the capacity only once.
  const waiting = users.filter(({ spec }) => spec.nodeName === undefined);
  const starting = waiting.length > 0 ? waiting : users;
  const mayPreempt = (other: Pod): boolean =>
    starting.every(
      ({ spec }) => spec.preemptionPolicy !== 'Never' && (spec.priority ?? 0) > (other.spec.priority ?? 0),
    );
  return podObstacle(node, members, users, view) ?? capacityObstacle(starting, node, view, mayPreempt);
}

function titleOf(pod: Pod | TemplatePod): string {
  return `${'workloadKind' in pod ? pod.workloadKind.toLowerCase() : 'pod'} ${pod.metadata.name}`;
}

function podObstacle(
  node: Stored<Node>,
  members: readonly ClaimedVolume[],
  users: readonly Pod[],
  view: View,
): string | undefined {
  const { name } = node.metadata;
  if (node.spec?.unschedulable === true) return `node ${name} is cordoned`;
  const taint = node.spec?.taints?.find(
    (each) =>
      each.effect !== 'PreferNoSchedule' &&
      (users.length === 0 || users.some(({ spec }) => spec.tolerations?.some((one) => tolerates(one, each)) !== true)),
  );
  if (taint !== undefined) return `node ${name} has the taint ${taint.key}`;
  for (const pod of users) {
    const obstacle =
      selectorObstacle(pod, node) ??
      antiAffinityObstacle(pod, usersOf(members, view), node, view) ??
      missingImage(pod, node, members, view);
    if (obstacle !== undefined) return `${titleOf(pod)} cannot run on node ${name}: ${obstacle}`;
  }
  return undefined;
}

function missingImage(pod: Pod, node: Node, members: readonly ClaimedVolume[], view: View): string | undefined {
  const obstacle = imageObstacle(pod, node, {
    records: view.of(loadedImages).list(),
    origins: imageOrigins(members.flatMap(({ location }) => view.of(nodes).get(location.nodeName) ?? [])),
    sources: () => view.of(nodes).list(),
  });
  return obstacle?.isCopied ? undefined : obstacle?.message;
}

function selectorObstacle({ spec }: Pod, { metadata: { labels = {}, name } }: Stored<Node>): string | undefined {
  if (Object.entries(spec.nodeSelector ?? {}).some(([key, value]) => labels[key] !== value))
    return 'its nodeSelector does not match';
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required === undefined || selectsNode(required, { name, labels })
    ? undefined
    : 'its node affinity does not match';
}

function antiAffinityObstacle(pod: Pod, moving: readonly Pod[], node: Node, view: View): string | undefined {
  for (const term of pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []) {
    const domain = node.metadata.labels?.[term.topologyKey];
    if (term.labelSelector === undefined || domain === undefined) continue;
    const selector = labelSelectorTerms(term.labelSelector);
    const isConflict = (other: Stored<Pod>): boolean =>
      !moving.includes(other) &&
      !isFinished(other) &&
      matchesLabels(selector, other.metadata.labels) &&
      view.of(nodes).get(other.spec.nodeName ?? '')?.metadata.labels?.[term.topologyKey] === domain;
    const conflict = view.of(pods).list(pod.metadata.namespace).find(isConflict);
    if (conflict !== undefined) return `it has an anti-affinity to pod ${conflict.metadata.name}`;
  }
  return undefined;
}

function capacityObstacle(
  users: readonly Pod[],
  node: Stored<Node>,
  view: View,
  mayPreempt?: (pod: Pod) => boolean,
): string | undefined {
  const requested = (all: readonly Pod[], resource: string): bigint =>
    all.reduce((sum, { spec }) => sum + (podAmounts(spec, 'requests').get(resource)?.nanos ?? 0n), 0n);
  const present = view
    .of(pods)
    .by('node', node.metadata.name)
    .filter((pod) => !isFinished(pod) && !mayPreempt?.(pod));
  const taken = users
    .flatMap(({ spec }) => hostPorts(spec))
    .find((port) =>
      present.some((pod) => !users.includes(pod) && hostPorts(pod.spec).some((used) => portsConflict(used, port))),
    );
  if (taken !== undefined)
    return `another pod has the host port ${taken.port}/${taken.protocol} of node ${node.metadata.name}`;
  const allocatable = parsedAmounts(node.status?.allocatable);
  for (const resource of new Set(users.flatMap(({ spec }) => [...podAmounts(spec, 'requests').keys()]))) {
    const needed = requested(users, resource);
    if (needed > 0n && needed + requested(present, resource) > (allocatable.get(resource)?.nanos ?? 0n))
      return `node ${node.metadata.name} has too little free ${resource} for ${users.map(titleOf)[0]}`;
  }
  return undefined;
}

export type NodeChoice = { readonly nodeName: string } | { readonly obstacle: string };

interface ChoiceOptions {
  readonly preferredZone?: string | undefined;
  /** The data can stay where it is. Otherwise a node on which only the later pods cannot run is better than none. */
  readonly isOptional?: boolean;
}

/**
 * The candidate without an obstacle that has no replica of the pods, is in the preferred zone, supports captures, and has
 * the least data.
 */
export function chooseNode(
  candidates: readonly Stored<Node>[],
  members: readonly ClaimedVolume[],
  view: View,
  { isOptional = false, preferredZone }: ChoiceOptions = {},
): NodeChoice {
  const load = new Map<string, number>();
  for (const volume of view.of(persistentVolumes).list()) {
    const valid = localVolumeLocation(volume);
    if (valid === undefined) continue;
    const bytes = resourceAmount('storage', volume.spec?.capacity?.['storage'] ?? '0');
    for (const { nodeName } of [valid, ...copyLocations(copyStateOf(volume))])
      load.set(nodeName, (load.get(nodeName) ?? 0) + bytes);
  }
  const owners = usersOf(members, view).flatMap(({ metadata }) => metadata.ownerReferences ?? []);
  const withReplica = new Set(owners.flatMap(({ uid }) => view.of(pods).ownedBy(uid)).map(({ spec }) => spec.nodeName));
  const ranked = candidates.toSorted(
    (a, b) =>
      Number(withReplica.has(a.metadata.name)) - Number(withReplica.has(b.metadata.name)) ||
      Number(zoneOfNode(b) === preferredZone) - Number(zoneOfNode(a) === preferredZone) ||
      (load.get(a.metadata.name) ?? 0) - (load.get(b.metadata.name) ?? 0) ||
      compareText(a.metadata.name, b.metadata.name),
  );
  let first: string | undefined;
  const all = idleUsersOf(members, view);
  for (const later of isOptional || all.length === 0 ? [all] : [all, []])
    for (const node of ranked) {
      const obstacle = placementObstacle(node, members, view, later);
      if (obstacle === undefined) return { nodeName: node.metadata.name };
      first ??= obstacle;
    }
  return { obstacle: first ?? 'there is no other node' };
}
