import {
  type HorizontalPodAutoscaler,
  isStopped,
  matchesLabels,
  type Pod,
  resources,
  type Stored,
  stoppedAnnotation,
} from '@berth/api';
import {
  scaledToZeroCondition,
  scalingDecisionText,
  type WakeableWorkload,
  wakeFailedReason,
  wakesOnRequest,
} from '@berth/api/autoscaling';
import { parseTime } from '@berth/api/basics';
import { withAnnotationPatch, withWorkloadMarks } from '@berth/api/rollout';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { wakeableOf, wakeablesBehind, wakerOf } from '../wakeables.ts';
import { type AutoscalerCondition, evaluationWrites } from './autoscaler-status.ts';
import { withCanaryLoad } from './canary-load.ts';
import { type KnownRecommendation, recommendationOf, toleranceOf } from './metric-recommendation.ts';
import { podsOf, type ScaleTarget, scaleTarget } from './scale-target.ts';
import { decisionOf } from './scaling-decisions.ts';
import {
  readScalingHistory,
  type ScalingHistory,
  scalingHistoryAnnotation,
  withChange,
  withRecommendation,
} from './scaling-history.ts';
import { limited, stabilized } from './scaling-limits.ts';
import { type AwakeReason, needOf, sleepCondition, sleepObstacle } from './sleep-rules.ts';

/** For this long after the creation of an autoscaler, pods without measurements are no failure. */
const firstMeasurementMs = 60_000;

type Autoscaler = Stored<HorizontalPodAutoscaler>;

const { horizontalPodAutoscalers } = resources;

/**
 * The minimum time between two scaling operations, as in Kubernetes. Only increased CPU usage can scale up sooner,
 * within the scaling policies: pods that have just started count as idle for CPU, while other metrics still reflect the
 * time before the last change.
 */
const cooldownMs = 15_000;
/**
 * Shorter than the cooldown, because evaluation is cheap: a load spike should not wait for the agents' next report and
 * then for a full cooldown.
 */
const syncPeriodMs = 5_000;

const gotScale: AutoscalerCondition = {
  type: 'AbleToScale',
  status: 'True',
  reason: 'SucceededGetScale',
  message: "the HPA controller was able to get the target's current scale",
};

/** Scales workloads according to the metrics of their HorizontalPodAutoscaler. */
export const autoscalerController: Controller = {
  name: 'horizontal-pod-autoscaler',
  watches: [
    { resource: horizontalPodAutoscalers.resource, keys: (object) => [objectKey(object)] },
    { resource: resources.deployments.resource, keys: autoscalerOfSleeper },
  ],
  heldRequestKeys: (service, view) => wakeablesBehind(view, service).map(({ autoscaler }) => objectKey(autoscaler)),
  reconcile(view, key, now): Plan {
    const autoscaler = view.of(horizontalPodAutoscalers).get(key);
    if (autoscaler === undefined || isDeleting(autoscaler)) return { writes: [] };
    const writes = evaluate(autoscaler, view, now);
    return { writes, requeueAfterMs: Math.min(remainingCooldownMs(autoscaler, now) ?? syncPeriodMs, syncPeriodMs) };
  },
  rejected(view, key, now, { message, write }): Plan {
    const autoscaler = view.of(horizontalPodAutoscalers).get(key);
    if (autoscaler === undefined || write.kind !== 'update') return { writes: [] };
    const why = `the HPA controller was unable to update the target scale: ${message}`;
    return { writes: evaluationWrites(autoscaler, { conditions: [unable('FailedUpdateScale', why)] }, now) };
  },
};

/** A new template wakes a Deployment. */
function autoscalerOfSleeper(deployment: AnyObject, view: View): readonly string[] {
  const autoscaler = (deployment as Stored<WakeableWorkload>).spec.replicas === 0 && wakerOf(view, deployment);
  return autoscaler ? [objectKey(autoscaler)] : [];
}

/**
 * For a fork, which has no traffic: keeps a workload between its minimum and maximum, wakes it and reports if that
 * fails, but changes nothing else.
 */
export function reconcileWithoutMetrics(view: View, key: string, now: Now): Plan {
  const autoscaler = view.of(horizontalPodAutoscalers).get(key);
  if (autoscaler === undefined) return { writes: [] };
  const target = scaleTarget(autoscaler, view);
  if (target.kind !== 'found') return { writes: [], requeueAfterMs: syncPeriodMs };
  const { maxReplicas, minReplicas = 1 } = autoscaler.spec;
  if (target.replicas > maxReplicas || (target.replicas > 0 && target.replicas < minReplicas))
    return autoscalerController.reconcile(view, key, now);
  const sleep = sleepOf(autoscaler, target, view, now);
  if (sleep === undefined) return { writes: [] };
  const { need } = sleep;
  const hasFailed = findCondition(autoscaler.status?.conditions, scaledToZeroCondition)?.reason === wakeFailedReason;
  if (target.replicas === 0 && need !== undefined) return autoscalerController.reconcile(view, key, now);
  const conditions = [sleepCondition(target.replicas, need)];
  const isNews = hasFailed !== (need?.reason === wakeFailedReason);
  return { writes: isNews ? evaluationWrites(autoscaler, { conditions }, now) : [], requeueAfterMs: syncPeriodMs };
}

interface Sleep {
  readonly need: AwakeReason | undefined;
  obstacle(): AwakeReason | undefined;
}

/** Undefined unless requests wake the workload. */
function sleepOf(autoscaler: Autoscaler, target: ScaleTarget, view: View, now: Now): Sleep | undefined {
  const wakeable = wakeableOf(view, autoscaler);
  if (wakeable === undefined) return undefined;
  return {
    need: needOf(wakeable, () => podsOf(target, autoscaler.metadata.namespace, view), view, now),
    obstacle: () => sleepObstacle(view, now),
  };
}

/** A pod always uses some CPU and memory, so its own metrics cannot keep the last replica. */
function withoutLastReplica(recommendation: KnownRecommendation): KnownRecommendation {
  const isOfPods = !['Object', 'External'].includes(recommendation.status.type);
  return isOfPods && recommendation.replicas === 1 ? { ...recommendation, replicas: 0 } : recommendation;
}

/** The remaining cooldown after the last scaling operation, or undefined if it has passed. */
function remainingCooldownMs({ status }: Autoscaler, { wallMs }: Now): number | undefined {
  const remainingMs = (parseTime(status?.lastScaleTime ?? '') ?? 0) + cooldownMs - wallMs;
  return remainingMs > 0 && remainingMs <= cooldownMs ? remainingMs : undefined;
}

function evaluate(autoscaler: Autoscaler, view: View, now: Now): readonly Write[] {
  const target = scaleTarget(autoscaler, view);
  if (target.kind === 'missing') {
    const why = `the HPA controller was unable to get the target's current scale: ${target.why}`;
    return evaluationWrites(autoscaler, { conditions: [unable('FailedGetScale', why)] }, now);
  }
  const { maxReplicas, minReplicas = 1 } = autoscaler.spec;
  const { replicas } = target;
  if (replicas === 0 && (minReplicas !== 0 || isStopped(target.resized(0)))) {
    const why = 'scaling is disabled since the replica count of the target is zero';
    const conditions = [gotScale, inactive('ScalingDisabled', why)];
    return evaluationWrites(autoscaler, { conditions, currentReplicas: 0, desiredReplicas: 0 }, now);
  }
  const history = readScalingHistory(
    autoscaler.metadata.annotations?.[scalingHistoryAnnotation],
    replicas,
    seconds(now),
  );
  const bound = { autoscaler, target, history, now, wanted: replicas, conditions: [] };
  if (replicas > maxReplicas)
    return rescale({ ...bound, to: maxReplicas, reason: 'Current number of replicas above Spec.MaxReplicas' });
  if (replicas < minReplicas)
    return rescale({ ...bound, to: minReplicas, reason: 'Current number of replicas below Spec.MinReplicas' });
  const sleep = sleepOf(autoscaler, target, view, now);
  // Neither the cooldown nor a scaling policy may delay the first replica.
  if (replicas === 0 && sleep?.need !== undefined) {
    const { cause, message } = sleep.need;
    const woken = {
      history: withRecommendation(history, 1, seconds(now)),
      conditions: [sleepCondition(1, sleep.need)],
    };
    return rescale({ ...bound, ...woken, to: 1, reason: `Woken because ${cause ?? message}` });
  }
  return scaleByMetrics(autoscaler, { target, before: history, sleep }, view, now);
}

/** Evaluates the metrics. The metric that recommends the most replicas decides. */
function scaleByMetrics(
  autoscaler: Autoscaler,
  {
    target,
    before,
    sleep,
  }: { readonly target: ScaleTarget; readonly before: ScalingHistory; readonly sleep: Sleep | undefined },
  view: View,
  now: Now,
): readonly Write[] {
  const { spec } = autoscaler;
  const { replicas } = target;
  const sleepConditions = (to: number, why = sleep?.need) => (sleep === undefined ? [] : [sleepCondition(to, why)]);
  const needsPods = spec.metrics?.some(({ external, object }) => (external ?? object)?.target.type !== 'AverageValue');
  if (target.selector.length === 0 && needsPods === true) {
    const conditions = [gotScale, inactive('InvalidSelector', "the HPA target's scale is missing a selector")];
    return evaluationWrites(autoscaler, { conditions, currentReplicas: replicas }, now);
  }
  const pods = podsOf(target, autoscaler.metadata.namespace, view);
  const conflicting = conflictingAutoscalerOf(autoscaler, pods, view);
  if (conflicting !== undefined) {
    const why = `the pods of the target are controlled by multiple HPAs: ${autoscaler.metadata.name}, ${conflicting}`;
    return evaluationWrites(
      autoscaler,
      {
        conditions: [gotScale, inactive('AmbiguousSelector', why), ...sleepConditions(replicas)],
        currentReplicas: replicas,
      },
      now,
    );
  }
  const { metrics } = view;
  const scaled = {
    pods,
    selector: target.selector,
    replicas,
    tolerance: toleranceOf(autoscaler),
    now,
    isNew: now.wallMs - (parseTime(autoscaler.metadata.creationTimestamp) ?? 0) < firstMeasurementMs,
    usageOf: view.podUsage.bind(view),
    metrics,
  };
  const answers = (spec.metrics ?? []).map((metric) =>
    recommendationOf(metric, autoscaler.metadata.namespace ?? '', withCanaryLoad(scaled, view)),
  );
  const known = answers.filter((answer) => answer.kind === 'known');
  const recommendations = sleep === undefined ? known : known.map(withoutLastReplica);
  const unknown = answers.filter((answer) => answer.kind === 'unknown');
  const leading = recommendations.toSorted((left, right) => right.replicas - left.replicas)[0];
  const [firstError] = unknown;
  // An unavailable metric might require more replicas, so it prevents scaling down.
  if (leading === undefined || (known.length < answers.length && leading.replicas < replicas)) {
    if (firstError === undefined && answers.some(({ kind }) => kind === 'pending')) return [];
    const counted = `invalid metrics (${unknown.length} invalid out of ${answers.length}), first error is: ${firstError?.why}`;
    const conditions = [
      gotScale,
      inactive(
        firstError?.reason ?? 'InvalidMetricSourceType',
        `the HPA was unable to compute the replica count: ${counted}`,
      ),
      ...sleepConditions(replicas),
    ];
    const writes = evaluationWrites(
      autoscaler,
      { conditions, currentReplicas: replicas, desiredReplicas: replicas, recommendations },
      now,
    );
    const isNew = writes.some(({ kind }) => kind === 'event');
    const failure: Write = {
      kind: 'event',
      about: autoscaler,
      type: 'Warning',
      reason: 'FailedComputeMetricsReplicas',
      message: counted,
    };
    return isNew ? [...writes, failure] : writes;
  }
  const at = seconds(now);
  const history = withRecommendation(before, Math.max(leading.replicas, sleep?.need === undefined ? 0 : 1), at);
  const proposed = stabilized(spec, history, replicas, at);
  const obstacle = proposed.replicas === 0 && replicas > 0 ? sleep?.obstacle() : undefined;
  const steady = obstacle === undefined ? proposed : { ...proposed, replicas: 1 };
  const allowed = limited(spec, history, { current: replicas, wanted: steady.replicas }, at);
  const measured = leading.status.resource ?? leading.status.containerResource;
  const isUrgent = allowed.replicas > replicas && (measured?.name === 'cpu' || (replicas === 0 && sleep !== undefined));
  if (remainingCooldownMs(autoscaler, now) !== undefined && !isUrgent) return [];
  const found = `the HPA was able to successfully calculate a replica count from ${leading.name}`;
  const conditions: readonly AutoscalerCondition[] = [
    finding('AbleToScale', steady.reason, steady.message),
    finding('ScalingActive', 'ValidMetricFound', found),
    {
      type: 'ScalingLimited',
      status: allowed.replicas === steady.replicas ? 'False' : 'True',
      reason: allowed.reason,
      message: allowed.message,
    },
    ...sleepConditions(allowed.replicas, obstacle),
  ];
  if (allowed.replicas === replicas) {
    const findings = { conditions, currentReplicas: replicas, desiredReplicas: replicas, recommendations, history };
    return evaluationWrites(autoscaler, findings, now);
  }
  const reason = allowed.replicas > replicas ? `${leading.name} above target` : 'All metrics below target';
  const wanted = leading.replicas;
  return rescale({
    autoscaler,
    target,
    history,
    now,
    conditions,
    to: allowed.replicas,
    reason,
    wanted,
    recommendations,
    leading,
  });
}

interface Change {
  readonly autoscaler: Autoscaler;
  readonly target: ScaleTarget;
  readonly history: ScalingHistory;
  readonly now: Now;
  readonly conditions: readonly AutoscalerCondition[];
  readonly to: number;
  readonly reason: string;
  /** The replica count that the metrics recommend. */
  readonly wanted: number;
  readonly recommendations?: readonly KnownRecommendation[];
  readonly leading?: KnownRecommendation;
}

function rescale({
  recommendations,
  autoscaler,
  leading,
  history,
  now,
  target,
  to,
  ...change
}: Change): readonly Write[] {
  const { replicas: from, resource } = target;
  const wanted = leading === undefined ? to : change.wanted;
  const decision = decisionOf({ from, to, reason: change.reason, wanted }, leading, now.wallMs);
  const done = `the HPA controller was able to update the target scale to ${to}`;
  const conditions = [...change.conditions, finding('AbleToScale', 'SucceededRescale', done)];
  const findings = {
    conditions,
    currentReplicas: from,
    desiredReplicas: to,
    history: withChange(history, to - from, seconds(now)),
    decision,
    ...(recommendations === undefined ? {} : { recommendations }),
  };
  const message = `New size: ${to}; reason: ${scalingDecisionText(decision)}`;
  const event = { about: autoscaler, type: 'Normal', reason: 'SuccessfulRescale', message } as const;
  return [
    {
      kind: 'update',
      resource,
      // A user who starts a stopped workload by scaling it leaves the annotation behind.
      object: withWorkloadMarks(withAnnotationPatch(target.resized(to), { [stoppedAnnotation]: null }), {
        isSleeping: to === 0 && wakesOnRequest(autoscaler),
      }),
      event,
    },
    ...evaluationWrites(autoscaler, findings, now),
  ];
}

/** The name of another autoscaler that selects some of these pods. The two would work against each other. */
function conflictingAutoscalerOf(
  { metadata }: Autoscaler,
  pods: readonly Stored<Pod>[],
  view: View,
): string | undefined {
  return view
    .of(horizontalPodAutoscalers)
    .list(metadata.namespace)
    .filter((other) => other.metadata.uid !== metadata.uid)
    .find((other) => {
      const target = scaleTarget(other, view);
      return (
        target.kind === 'found' &&
        target.selector.length > 0 &&
        pods.some((pod) => matchesLabels(target.selector, pod.metadata.labels))
      );
    })?.metadata.name;
}

function finding(type: AutoscalerCondition['type'], reason: string, message: string): AutoscalerCondition {
  return { type, status: 'True', reason, message };
}

function unable(reason: string, message: string): AutoscalerCondition {
  return { type: 'AbleToScale', status: 'False', reason, message };
}

function inactive(reason: string, message: string): AutoscalerCondition {
  return { type: 'ScalingActive', status: 'False', reason, message };
}

function seconds({ wallMs }: Now): number {
  return Math.floor(wallMs / 1_000);
}
