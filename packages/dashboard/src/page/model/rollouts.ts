import {
  type ControllerRevision,
  type DaemonSet,
  type Deployment,
  type FieldDifference,
  objectDifference,
  type Pod,
  type PodTemplateSpec,
  type ReplicaSet,
  rolloutStateOf,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import {
  canaryStateOf,
  isAborted,
  isProven,
  type RolloutStatus,
  revisionNumber,
  revisionTemplate,
  rolloutStatusOf,
  servingRevisions,
  verdictOf,
} from '@berth/api/rollout';
import { type Replica, replicaOf } from './applications.ts';
import { byName } from './fleet.ts';
import { podProblemText } from './pod-problem.ts';

export type RolledKind = 'deployments' | 'statefulsets' | 'daemonsets';

/** `stable` is the revision that serves while another one is tried. `incomplete` was replaced before its rollout ended. */
export type Standing = 'stable' | 'aborted' | 'failed' | 'incomplete';

export const standingTexts: Readonly<Record<Standing, string>> = {
  stable: 'stable',
  aborted: 'aborted',
  failed: 'failed',
  incomplete: 'never completed',
};

/** One revision of a workload, and the replicas that run it. */
export interface Revision {
  readonly number: number;
  readonly name: string;
  readonly createdAt: string;
  readonly images: readonly string[];
  /** The differences from the previous revision. */
  readonly changes: readonly FieldDifference[];
  readonly replicas: readonly Replica[];
  /** As the workload had it. */
  readonly template: PodTemplateSpec;
  readonly standing: Standing | undefined;
  /** The controller would reject this template again without trying it. */
  readonly isBarred: boolean;
}

export interface Rollout {
  readonly kind: RolledKind;
  readonly label: string;
  readonly namespace: string;
  readonly name: string;
  /** `stuck`: the progress deadline was exceeded. After `aborted` and `rolledBack`, the stable revision serves. */
  readonly state: 'done' | 'moving' | 'stuck' | 'paused' | 'manual' | 'aborted' | 'rolledBack';
  readonly object: Rolled;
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
  aborted: 'aborted',
  rolledBack: 'failed and rolled back',
};

export interface RolloutParts {
  readonly deployments: readonly Stored<Deployment>[];
  readonly statefulsets: readonly Stored<StatefulSet>[];
  readonly daemonsets: readonly Stored<DaemonSet>[];
  readonly replicasets: readonly Stored<ReplicaSet>[];
  readonly controllerrevisions: readonly Stored<ControllerRevision>[];
  readonly pods: readonly Stored<Pod>[];
}

const revisionLabel = 'controller-revision-hash';
/** The maximum number of changed fields to list; `berth diff` shows all. */
const fieldsMax = 8;

/** Sorted with unfinished rollouts first, then by name. */
export function rolloutsOf(parts: RolloutParts): readonly Rollout[] {
  const podsOf = Map.groupBy(parts.pods, ({ metadata }) => controllerOf(metadata) ?? '');
  const setsOf = Map.groupBy(parts.replicasets, ({ metadata }) => controllerOf(metadata) ?? '');
  const revisionsOf = Map.groupBy(parts.controllerrevisions, ({ metadata }) => controllerOf(metadata) ?? '');
  const revisionsIn = (object: Rolled): readonly Revision[] => {
    const pods = podsOf.get(object.metadata.uid) ?? [];
    const byRevision = Map.groupBy(pods, ({ metadata }) => metadata.labels?.[revisionLabel] ?? '');
    const own = revisionsOf.get(object.metadata.uid) ?? [];
    return revisionsOfWorkload(object, own, pods, ({ metadata }) =>
      byRevision.get(metadata.labels?.[revisionLabel] ?? metadata.name),
    );
  };
  const rollouts = [
    ...parts.deployments.map((deployment) => {
      const sets = setsOf.get(deployment.metadata.uid) ?? [];
      const revisions = revisionsOfWorkload(deployment, sets, [], ({ metadata }) => podsOf.get(metadata.uid));
      return withStatus(
        rolloutOf('deployments', 'Deployment', deployment, revisions),
        rolloutStatusOf(deployment, sets),
      );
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

const order: Readonly<Record<Rollout['state'], number>> = {
  stuck: 0,
  manual: 1,
  moving: 2,
  paused: 3,
  rolledBack: 4,
  aborted: 5,
  done: 6,
};

export function rolloutsSummary(rollouts: readonly Pick<Rollout, 'state'>[]): string {
  const count = (...states: readonly Rollout['state'][]): number =>
    rollouts.filter(({ state }) => states.includes(state)).length;
  if (count('done') === rollouts.length) return 'All rollouts are done';
  const open = count('moving', 'stuck', 'paused', 'manual');
  const others = (['stuck', 'rolledBack', 'aborted'] as const).flatMap((state) =>
    count(state) === 0 ? [] : `${count(state)} ${stateTexts[state]}`,
  );
  return [`${open === 0 ? 'No rollout' : counted(open, 'rollout', 'rollouts')} in progress`, ...others].join(', ');
}

/** The revision that Roll back proposes: the stable one, or else the newest that has nothing against it. */
export function rollbackTarget({ earlier }: Pick<Rollout, 'earlier'>): Revision | undefined {
  return (
    earlier.find(({ standing }) => standing === 'stable') ?? earlier.find(({ standing }) => standing === undefined)
  );
}

/** The revision that runs in place of the workload's template, because that was aborted or has failed. */
export function substituteOf({ earlier, state }: Rollout): Revision | undefined {
  return state === 'aborted' || state === 'rolledBack'
    ? earlier.find(({ standing }) => standing === 'stable')
    : undefined;
}

/** Such as `revision 3 (web:2, stable)`. */
export function revisionText({ images, number, standing }: Revision): string {
  return `revision ${number} (${[...images, ...(standing === undefined ? [] : [standingTexts[standing]])].join(', ')})`;
}

/** During canary steps, no replica is missing or overdue because the revisions have different sizes. */
function withStatus(rollout: Rollout, status: RolloutStatus): Rollout {
  const { canary, phase, replicaSet } = status;
  if (canary === undefined || canary.state.phase === 'done') return { ...rollout, status };
  return {
    ...rollout,
    status,
    state: phase === 'manual' ? 'manual' : rollout.state,
    wanted: replicaSet?.spec.replicas ?? 0,
    waitsFor: rollout.waitsFor.slice(0, 1),
  };
}

export type Rolled = Stored<Deployment> | Stored<StatefulSet> | Stored<DaemonSet>;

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
  const common = { kind, label, namespace, name, object, wanted, current, earlier };
  // An abort is first recorded on the revision, and only then in the workload's conditions.
  if (phase === 'rolledBack' || (isSeen && current?.isBarred === true)) {
    const state = current?.standing === 'aborted' ? 'aborted' : 'rolledBack';
    const reason = state === 'aborted' || cause?.message === undefined ? '' : ` (${cause.message})`;
    return {
      ...common,
      state,
      waitsFor: [`A new template, because this one was ${state === 'aborted' ? state : 'rolled back'}${reason}.`],
    };
  }
  const state = isDone ? 'done' : isPaused ? 'paused' : cause ? 'stuck' : 'moving';
  const waitsFor = isDone ? [] : reasonsToWait({ current, earlier, isPaused, isSeen, waitingMessage, wanted });
  return { ...common, state, waitsFor };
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

type StoredRevision = Stored<ReplicaSet> | Stored<ControllerRevision>;

/** The current revision first and then the newest, each with what it changed. */
function revisionsOfWorkload(
  workload: Rolled,
  revisions: readonly StoredRevision[],
  pods: readonly Stored<Pod>[],
  podsOf: (revision: StoredRevision) => readonly Stored<Pod>[] | undefined,
): readonly Revision[] {
  const { barred, current, stable } = servingRevisions(workload, revisions, pods);
  const standingOf = (revision: StoredRevision): Standing | undefined => {
    if (verdictOf(revision) !== undefined) return isAborted(revision) ? 'aborted' : 'failed';
    if (revision === current) return undefined;
    if (revision === stable) return 'stable';
    // A missing proof means something only if proofs were recorded already.
    const lacksProof = revisions.some(
      (each) => isProven(each) && each.metadata.creationTimestamp <= revision.metadata.creationTimestamp,
    );
    return !isProven(revision) && (lacksProof || (canaryStateOf(revision)?.phase ?? 'done') !== 'done')
      ? 'incomplete'
      : undefined;
  };
  const sorted = revisions.toSorted(
    (left, right) =>
      Number(right === current) - Number(left === current) || Number(revisionNumber(right) - revisionNumber(left)),
  );
  return sorted.map((revision, place) => {
    const [template, before] = [revisionTemplate(revision), sorted[place + 1]];
    return {
      number: Number(revisionNumber(revision)),
      name: revision.metadata.name,
      createdAt: revision.metadata.creationTimestamp,
      images: imagesOf(template),
      template,
      changes: before === undefined ? [] : templateChanges(revisionTemplate(before), template),
      replicas: replicasOf(podsOf(revision) ?? []),
      standing: standingOf(revision),
      isBarred: barred.includes(revision),
    };
  });
}

export function templateChanges(before: PodTemplateSpec, after: PodTemplateSpec): readonly FieldDifference[] {
  return objectDifference(before, after, fieldsMax).fields;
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
