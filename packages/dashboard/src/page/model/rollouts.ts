import {
  type ControllerRevision,
  type DaemonSet,
  type Deployment,
  type FieldDifference,
  objectDifference,
  type Pod,
  type PodTemplateSpec,
  type ReplicaSet,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import { rolloutStateOf } from '@berth/api/internal';
import { type RolloutStatus, rolloutStatusOf } from '@berth/api/rollout';
import { type Replica, replicaOf } from './applications.ts';
import { byName } from './fleet.ts';
import { podProblemText } from './pod-problem.ts';

export type RolledKind = 'deployments' | 'statefulsets' | 'daemonsets';

/** A patch that rolls a workload back to a revision. */
export type RollbackPatch =
  { readonly form: 'json'; readonly body: readonly object[] } | { readonly form: 'strategic'; readonly body: unknown };

/** One revision of a workload, and the replicas that run it. */
export interface Revision {
  readonly number: number;
  readonly name: string;
  readonly createdAt: string;
  readonly images: readonly string[];
  /** The differences from the previous revision. */
  readonly changes: readonly FieldDifference[];
  readonly replicas: readonly Replica[];
  readonly rollbackPatch: RollbackPatch;
}

export interface Rollout {
  readonly kind: RolledKind;
  readonly label: string;
  readonly namespace: string;
  readonly name: string;
  /** `stuck`: the progress deadline was exceeded, or the rollout was rolled back. */
  readonly state: 'done' | 'moving' | 'stuck' | 'paused' | 'manual';
  readonly wanted: number;
  readonly current: Revision | undefined;
  /** Newest first; some may still have replicas. */
  readonly earlier: readonly Revision[];
  /** What the rollout is waiting for; empty when it is done. */
  readonly waitsFor: readonly string[];
  /** Only for a Deployment. */
  readonly status?: RolloutStatus;
}

/** The display text of each state. */
export const stateTexts: Readonly<Record<Rollout['state'], string>> = {
  done: 'done',
  moving: 'in progress',
  stuck: 'stuck',
  paused: 'paused',
  manual: 'waiting for promotion',
};

export interface RolloutParts {
  readonly deployments: readonly Stored<Deployment>[];
  readonly statefulsets: readonly Stored<StatefulSet>[];
  readonly daemonsets: readonly Stored<DaemonSet>[];
  readonly replicasets: readonly Stored<ReplicaSet>[];
  readonly controllerrevisions: readonly Stored<ControllerRevision>[];
  readonly pods: readonly Stored<Pod>[];
}

const revisionAnnotation = 'deployment.kubernetes.io/revision';
const revisionLabel = 'controller-revision-hash';
const hashLabel = 'pod-template-hash';
/** The maximum number of changed fields to list; `berth diff` shows all. */
const fieldsMax = 8;

/** Sorted with unfinished rollouts first, then by name. */
export function rolloutsOf(parts: RolloutParts): readonly Rollout[] {
  const podsOf = Map.groupBy(parts.pods, ({ metadata }) => controllerOf(metadata) ?? '');
  const setsOf = Map.groupBy(parts.replicasets, ({ metadata }) => controllerOf(metadata) ?? '');
  const revisionsOf = Map.groupBy(parts.controllerrevisions, ({ metadata }) => controllerOf(metadata) ?? '');
  const revisionsIn = ({ metadata: { uid } }: Rolled) => revisionsWithPods(revisionsOf.get(uid), podsOf.get(uid));
  const rollouts = [
    ...parts.deployments.map((deployment) => {
      const revisions = (setsOf.get(deployment.metadata.uid) ?? []).map((set) =>
        revisionOfSet(set, podsOf.get(set.metadata.uid) ?? []),
      );
      const rollout = rolloutOf('deployments', 'Deployment', deployment, inOrder(revisions));
      return withStatus(rollout, rolloutStatusOf(deployment, setsOf.get(deployment.metadata.uid) ?? []));
    }),
    ...parts.statefulsets.map((set) => rolloutOf('statefulsets', 'StatefulSet', set, revisionsIn(set))),
    ...parts.daemonsets.map((set) => rolloutOf('daemonsets', 'DaemonSet', set, revisionsIn(set))),
  ];
  return rollouts.toSorted(
    (left, right) =>
      order[left.state] - order[right.state] ||
      byName(left.namespace, right.namespace) ||
      byName(left.name, right.name),
  );
}

const order: Readonly<Record<Rollout['state'], number>> = { stuck: 0, manual: 1, moving: 2, paused: 3, done: 4 };

/** During canary steps, no replica is missing or overdue because the revisions have different sizes. */
function withStatus(rollout: Rollout, status: RolloutStatus): Rollout {
  const { canary, message, phase, replicaSet } = status;
  if (canary === undefined || canary.state.phase === 'done') return { ...rollout, status };
  return {
    ...rollout,
    status,
    state: phase === 'manual' ? 'manual' : rollout.state,
    wanted: replicaSet?.spec.replicas ?? 0,
    waitsFor:
      phase === 'rolledBack'
        ? [`A new template, because this one was rolled back. ${message}.`]
        : rollout.waitsFor.slice(0, 1),
  };
}

type Rolled = Stored<Deployment> | Stored<StatefulSet> | Stored<DaemonSet>;

function rolloutOf(
  kind: RolledKind,
  label: string,
  object: Rolled,
  [current, ...earlier]: readonly Revision[],
): Rollout {
  const { name, namespace = '' } = object.metadata;
  const { cause, phase, wanted } = rolloutStateOf(label, object);
  const [isSeen, isDone] = [phase !== 'pending', phase === 'complete'];
  const isPaused = 'paused' in object.spec && object.spec.paused === true;
  const conditions = object.status?.conditions ?? [];
  const waitingMessage = conditions.find(({ status, type }) => type === 'Waiting' && status === 'True')?.message;
  const state = isDone ? 'done' : isPaused ? 'paused' : cause ? 'stuck' : 'moving';
  const waitsFor = isDone ? [] : reasonsToWait({ current, earlier, isPaused, isSeen, waitingMessage, wanted });
  return { kind, label, namespace, name, wanted, state, current, earlier, waitsFor };
}

interface Waiting extends Pick<Rollout, 'current' | 'earlier' | 'wanted'> {
  readonly isPaused: boolean;
  readonly isSeen: boolean;
  /** The message of the controller's Waiting condition, including what it does on timeout. */
  readonly waitingMessage: string | undefined;
}

function reasonsToWait({ current, earlier, isPaused, isSeen, waitingMessage, wanted }: Waiting): readonly string[] {
  const fresh = current?.replicas ?? [];
  const old = earlier.flatMap(({ replicas }) => replicas);
  const unready = fresh.filter(({ isReady, pod }) => !isReady && pod.metadata.deletionTimestamp === undefined);
  const problems = Map.groupBy(unready, ({ pod, label }) => podProblemText(pod) ?? label);
  const missing = wanted - fresh.length;
  return [
    ...(waitingMessage === undefined ? [] : [`It waits ${waitingMessage}.`]),
    ...(isPaused ? ['The rollout is paused.'] : []),
    ...(isSeen ? [] : ['The controller has not observed the latest change yet.']),
    ...[...problems].map(
      ([problem, replicas]) => `${counted(replicas.length, 'new replica', 'new replicas')} not ready: ${problem}`,
    ),
    ...(missing > 0 && !isPaused ? [`${counted(missing, 'new replica', 'new replicas')} still to be created.`] : []),
    ...(old.length > 0 ? [`${counted(old.length, 'old replica', 'old replicas')} still to be terminated.`] : []),
  ];
}

function counted(count: number, one: string, several: string): string {
  return `${count} ${count === 1 ? one : several}`;
}

type Unordered = Omit<Revision, 'changes'> & { readonly template: PodTemplateSpec };

function revisionOfSet(set: Stored<ReplicaSet>, pods: readonly Stored<Pod>[]): Unordered {
  const { annotations = {}, creationTimestamp, name } = set.metadata;
  const template = withoutHash(set.spec.template ?? {});
  return {
    number: Number(annotations[revisionAnnotation] ?? 0),
    name,
    createdAt: creationTimestamp,
    images: imagesOf(template),
    template,
    replicas: replicasOf(pods),
    rollbackPatch: { form: 'json', body: [{ op: 'replace', path: '/spec/template', value: template }] },
  };
}

/** The template as the Deployment had it, without the ReplicaSet's hash label. */
function withoutHash({ metadata, ...template }: Partial<PodTemplateSpec>): PodTemplateSpec {
  const { [hashLabel]: _, ...labels } = metadata?.labels ?? {};
  return { ...template, metadata: { ...metadata, labels } } as PodTemplateSpec;
}

function revisionsWithPods(
  revisions: readonly Stored<ControllerRevision>[] = [],
  pods: readonly Stored<Pod>[] = [],
): readonly Revision[] {
  const byRevision = Map.groupBy(pods, ({ metadata }) => metadata.labels?.[revisionLabel] ?? '');
  return inOrder(
    revisions.map(({ data, metadata, revision }) => {
      const { template } = (data as { readonly spec: { readonly template: PodTemplateSpec } }).spec;
      return {
        number: Number(revision),
        name: metadata.name,
        createdAt: metadata.creationTimestamp,
        images: imagesOf(template),
        template,
        replicas: replicasOf(byRevision.get(metadata.labels?.[revisionLabel] ?? metadata.name) ?? []),
        rollbackPatch: { form: 'strategic', body: data },
      };
    }),
  );
}

/** Newest first, each with what it changed. */
function inOrder(revisions: readonly Unordered[]): readonly Revision[] {
  const sorted = revisions.toSorted((left, right) => right.number - left.number);
  return sorted.map(({ template, ...revision }, place) => {
    const before = sorted[place + 1];
    return {
      ...revision,
      changes: before === undefined ? [] : objectDifference(before.template, template, fieldsMax).fields,
    };
  });
}

function replicasOf(pods: readonly Stored<Pod>[]): readonly Replica[] {
  return pods.map(replicaOf).toSorted((left, right) => byName(left.name, right.name));
}

function imagesOf({ spec }: Partial<PodTemplateSpec>): readonly string[] {
  return [...new Set((spec?.containers ?? []).map(({ image = '' }) => image))];
}

function controllerOf({ ownerReferences = [] }: Stored<Pod>['metadata']): string | undefined {
  return ownerReferences.find(({ controller }) => controller === true)?.uid;
}
