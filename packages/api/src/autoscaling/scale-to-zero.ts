import { isStopped } from '../annotation/stopped-workloads.ts';
import type { Deployment } from '../apps/v1/deployment.ts';
import type { StatefulSet } from '../apps/v1/stateful-set.ts';
import type { Service } from '../core/v1/service.ts';
import type { HorizontalPodAutoscaler } from './v2/horizontal-pod-autoscaler.ts';

/** The custom metrics that come from the ingress proxies. */
export const ingressMetrics = {
  requestRate: 'berth_ingress_requests_per_second',
  errorRate: 'berth_ingress_errors_per_second',
  responseTime: 'berth_ingress_response_seconds',
} as const;

/** A request that has waited this long for a pod gets 503. */
export const holdSecondsMax = 60;
/** On a workload that does not sleep: requests through the ingress wait while its pod is replaced. */
export const holdRequestsAnnotation = 'berth.dev/hold-requests';

/** The condition of an autoscaler that says why its workload sleeps or stays awake. */
export const scaledToZeroCondition = 'ScaledToZero';
/** The reason of that condition for a workload that should run and has no ready pod. */
export const wakeFailedReason = 'WakeFailed';

export type WakeableWorkload = Deployment | StatefulSet;

/** An autoscaler that scales its workload to zero, and wakes it for a request. */
export interface Wakeable {
  readonly autoscaler: HorizontalPodAutoscaler;
  readonly workload: WakeableWorkload;
}

/** Whether requests through the ingress wake the autoscaler's workload. */
export function wakesOnRequest({ metadata, spec }: HorizontalPodAutoscaler): boolean {
  const { behavior, metrics = [], minReplicas, scaleTargetRef } = spec;
  const names: readonly (string | undefined)[] = Object.values(ingressMetrics);
  return (
    minReplicas === 0 &&
    metadata.deletionTimestamp === undefined &&
    scaleTargetRef.apiVersion?.startsWith('apps/') === true &&
    ['Deployment', 'StatefulSet'].includes(scaleTargetRef.kind) &&
    behavior?.scaleUp?.selectPolicy !== 'Disabled' &&
    metrics.some(({ object, pods }) => names.includes((object ?? pods)?.metric.name))
  );
}

/** The autoscaler that wakes the workload, if any. */
export function wakingAutoscaler<Autoscaler extends HorizontalPodAutoscaler>(
  kind: string,
  workload: Pick<WakeableWorkload, 'metadata'>,
  autoscalers: readonly Autoscaler[],
): Autoscaler | undefined {
  if (isStopped(workload)) return undefined;
  const { name, namespace } = workload.metadata;
  return autoscalers.find((each) => {
    const target = each.spec.scaleTargetRef;
    return (
      target.name === name && target.kind === kind && each.metadata.namespace === namespace && wakesOnRequest(each)
    );
  });
}

/** Whether the Service selects all pods that the workload will have. */
export function selectsWorkload(
  { spec }: Service,
  workload: { readonly spec: Pick<WakeableWorkload['spec'], 'template'> },
): boolean {
  const wanted = Object.entries(spec.selector ?? {});
  const labels = workload.spec.template.metadata?.labels ?? {};
  return spec.type !== 'ExternalName' && wanted.length > 0 && wanted.every(([key, value]) => labels[key] === value);
}

export type SleepState =
  | { readonly kind: 'sleeping' | 'awake' }
  /** It should run, and does not. */
  | { readonly kind: 'failed'; readonly message: string; readonly since: string | undefined };

/** A workload that is starting counts as awake, until its autoscaler finds that it fails. */
export function sleepStateOf({ autoscaler, workload }: Wakeable): SleepState {
  const isAsleep = workload.spec.replicas === 0;
  const failure = autoscaler.status?.conditions?.find(({ reason, type }) =>
    isAsleep ? reason === 'FailedUpdateScale' : type === scaledToZeroCondition && reason === wakeFailedReason,
  );
  if (failure === undefined || (!isAsleep && (workload.status?.readyReplicas ?? 0) > 0))
    return { kind: isAsleep ? 'sleeping' : 'awake' };
  return { kind: 'failed', message: failure.message ?? wakeFailedReason, since: failure.lastTransitionTime };
}
