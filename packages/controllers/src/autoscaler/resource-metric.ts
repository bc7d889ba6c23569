import {
  type LabelRequirements,
  type MetricTarget,
  type MetricValueStatus,
  type Pod,
  resourceAmount,
  type Stored,
} from '@berth/api';
import type { MetricReadings, Now, PodUsage } from '../controller.ts';
import { neededReplicas, type Tolerance, type UsageTarget } from './needed-replicas.ts';
import { groupPods, type MeasuredPod } from './pod-groups.ts';

export interface ResourceMetricQuery {
  /** `cpu` or `memory`. */
  readonly resource: string;
  /** Absent: all containers of a pod together. */
  readonly container?: string;
  readonly target: MetricTarget;
}

export interface ScaledPods {
  readonly pods: readonly Stored<Pod>[];
  readonly selector: LabelRequirements;
  readonly replicas: number;
  readonly tolerance: Tolerance;
  readonly now: Now;
  /** The autoscaler is so new that its pods may not have been measured yet. */
  readonly isNew?: boolean;
  usageOf(pod: Stored<Pod>): PodUsage | undefined;
  readonly metrics: MetricReadings;
}

export type MetricResult =
  | { readonly kind: 'known'; readonly replicas: number; readonly current: MetricValueStatus }
  | { readonly kind: 'pending' }
  | { readonly kind: 'unknown'; readonly why: string };

/** Calculates the replica count that brings the usage of a resource to its target. */
export function replicasForResource(query: ResourceMetricQuery, scaled: ScaledPods): MetricResult {
  const { resource, target } = query;
  const { now, pods, replicas, tolerance } = scaled;
  if (resource !== 'cpu' && resource !== 'memory')
    return unknown(`resource ${resource} is not supported: only cpu and memory usage is measured`);
  if (pods.length === 0) return unmeasured(scaled, 'no pods returned by selector while calculating replica count');
  const measured = pods.map((pod) => measure(pod, query, scaled));
  const groups = groupPods(measured, resource, now);
  if (groups.measured.size === 0)
    return unmeasured(scaled, 'did not receive metrics for targeted pods (pods might be unready)');
  const average = Math.trunc(sum(groups.measured.values()) / groups.measured.size);
  const averageValue = resource === 'cpu' ? `${average}m` : String(average);
  if (target.averageUtilization === undefined) {
    const wanted = resourceAmount(resource, target.averageValue ?? '0');
    if (wanted <= 0) return unknown(`the target for ${resource} must be greater than 0`);
    const needed = neededReplicas(groups, averageValueTarget(wanted), replicas, tolerance);
    return { kind: 'known', replicas: needed, current: { averageValue } };
  }
  const requests = requestsOf(pods, query);
  if (typeof requests === 'string') return unknown(requests);
  const usageTarget = utilizationTarget(requests, target.averageUtilization);
  const averageUtilization = utilization(groups.measured, requests);
  const needed = neededReplicas(groups, usageTarget, replicas, tolerance);
  return { kind: 'known', replicas: needed, current: { averageUtilization, averageValue } };
}

export function unmeasured({ isNew }: ScaledPods, why: string): MetricResult {
  return isNew ? { kind: 'pending' } : unknown(why);
}

function unknown(why: string): MetricResult {
  return { kind: 'unknown', why };
}

function measure(pod: Stored<Pod>, { container, resource }: ResourceMetricQuery, { usageOf }: ScaledPods): MeasuredPod {
  const usage = usageOf(pod);
  const counted = usage?.containers.filter(({ name }) => container === undefined || name === container) ?? [];
  const amounts = counted.map(({ cpuNanocores, memoryBytes }) =>
    resource === 'cpu' ? cpuNanocores / 1_000_000 : memoryBytes,
  );
  return { pod, usage, amount: counted.length === 0 ? undefined : sum(amounts) };
}

/** A target of `wanted` per pod, on average. */
export function averageValueTarget(wanted: number): UsageTarget {
  return {
    ratio: (used) => Math.trunc(sum(used.values()) / used.size) / wanted,
    assumed: () => wanted,
  };
}

type Requests = ReadonlyMap<string, number>;

/** A target of `wanted` percent of the pods' requests. */
function utilizationTarget(requests: Requests, wanted: number): UsageTarget {
  return {
    ratio: (used) => utilization(used, requests) / wanted,
    assumed: (pod) => Math.trunc(((requests.get(pod) ?? 0) * Math.max(100, wanted)) / 100),
  };
}

function utilization(used: ReadonlyMap<string, number>, requests: Requests): number {
  const asked = sum(used.keys().map((pod) => requests.get(pod) ?? 0));
  return asked === 0 ? 0 : Math.trunc((sum(used.values()) * 100) / asked);
}

/** The requests by pod name, or an error message if one is missing. Sidecar containers are included. */
function requestsOf(pods: readonly Stored<Pod>[], { container, resource }: ResourceMetricQuery): Requests | string {
  const requests = new Map<string, number>();
  for (const { metadata, spec } of pods) {
    const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
    const counted = [...spec.containers, ...sidecars].filter(
      ({ name }) => container === undefined || name === container,
    );
    if (counted.length === 0) return `container ${container} not found in pod ${metadata.name}`;
    let total = 0;
    for (const { name, resources } of counted) {
      const request = resources?.requests?.[resource];
      if (request === undefined) return `missing request for ${resource} in container ${name} of Pod ${metadata.name}`;
      total += resourceAmount(resource, request);
    }
    requests.set(metadata.name, total);
  }
  return requests;
}

function sum(numbers: Iterable<number>): number {
  let total = 0;
  for (const number of numbers) total += number;
  return total;
}
