import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import type { Container } from './container.ts';
import type { PodSpec } from './pod-spec.ts';

export type QosClass = 'Guaranteed' | 'Burstable' | 'BestEffort';

type Sized = Pick<Container, 'resources'>;

const resources = ['cpu', 'memory'] as const;

/**
 * How firmly the resources of a pod are promised: all limited to what they request, some requested, none. Follows from the spec
 * of a defaulted pod and never changes.
 */
export function qosClass(spec: Partial<Pick<PodSpec, 'containers' | 'initContainers' | 'resources'>>): QosClass {
  // A pod without containers is refused, but only after it was prepared.
  const single = [...(spec.containers ?? []), ...(spec.initContainers ?? [])];
  // What the pod says of itself as a whole counts alone.
  const containers = saysSomething(spec) ? [spec] : single;
  if (containers.every(asksForNothing)) return 'BestEffort';
  return containers.every(isGuaranteed) ? 'Guaranteed' : 'Burstable';
}

function saysSomething({ resources: whole }: Sized): boolean {
  return Object.keys({ ...whole?.limits, ...whole?.requests }).length > 0;
}

function asksForNothing({ resources: given }: Sized): boolean {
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
