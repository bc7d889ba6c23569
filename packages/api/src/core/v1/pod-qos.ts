import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import type { Container } from './container.ts';
import type { PodSpec } from './pod-spec.ts';

export type QosClass = 'Guaranteed' | 'Burstable' | 'BestEffort';

type Sized = Pick<Container, 'resources'>;

const resources = ['cpu', 'memory'] as const;

/** Computes the quality of service class from the spec of a defaulted pod. The class of a pod never changes. */
export function qosClass(spec: Partial<Pick<PodSpec, 'containers' | 'initContainers' | 'resources'>>): QosClass {
  // A pod without containers is rejected, but validation runs after this function.
  const single = [...(spec.containers ?? []), ...(spec.initContainers ?? [])];
  // Pod-level resources take precedence over those of the containers.
  const containers = hasPodLevelResources(spec) ? [spec] : single;
  if (containers.every(isBestEffort)) return 'BestEffort';
  return containers.every(isGuaranteed) ? 'Guaranteed' : 'Burstable';
}

function hasPodLevelResources({ resources: whole }: Sized): boolean {
  return Object.keys({ ...whole?.limits, ...whole?.requests }).length > 0;
}

function isBestEffort({ resources: given }: Sized): boolean {
  return resources.every((name) => !isPositive(given?.requests?.[name]) && !isPositive(given?.limits?.[name]));
}

function isGuaranteed({ resources: given }: Sized): boolean {
  return resources.every((name) => {
    const limit = given?.limits?.[name];
    if (!isPositive(limit)) return false;
    return compareQuantities(parseQuantity(given?.requests?.[name] ?? limit), parseQuantity(limit)) === 0;
  });
}

function isPositive(text: string | undefined): text is string {
  return text !== undefined && parseQuantity(text).nanos > 0n;
}
