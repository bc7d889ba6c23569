import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
} from '../../quantity/quantity.ts';
import type { Container } from './container.ts';
import type { PodSpec } from './pod-spec.ts';

export type Amounts = ReadonlyMap<string, Quantity>;

/**
 * Computes the effective requests or limits of a pod: the sum of all containers and sidecars, or an init container plus
 * the sidecars started before it, whichever is larger, plus the pod overhead.
 */
export function podAmounts(spec: Partial<PodSpec>, part: 'limits' | 'requests'): Amounts {
  const amountsOf = ({ resources }: Container): Amounts => parsed(resources?.[part]);
  const [running, peak] = [new Map<string, Quantity>(), new Map<string, Quantity>()];
  for (const container of spec.initContainers ?? []) {
    for (const [name, amount] of amountsOf(container)) {
      const [together, most] = [plus(running.get(name), amount), peak.get(name)];
      if (most === undefined || compareQuantities(most, together) < 0) peak.set(name, together);
      if (container.restartPolicy === 'Always') running.set(name, together);
    }
  }
  for (const container of spec.containers ?? [])
    for (const [name, amount] of amountsOf(container)) running.set(name, plus(running.get(name), amount));
  const ofContainers = largest(peak, running);
  if (spec.resources === undefined && spec.overhead === undefined) return ofContainers;
  const needed = new Map([...ofContainers, ...parsed(spec.resources?.[part])]);
  const overhead = [...parsed(spec.overhead)].filter(([name]) => part === 'requests' || needed.has(name));
  return sumOf(needed, new Map(overhead));
}

export function parsed(amounts: Readonly<Record<string, string>> = {}): Amounts {
  return new Map(Object.entries(amounts).map(([name, text]) => [name, parseQuantity(text)]));
}

export function printed(amounts: Amounts): Readonly<Record<string, string>> {
  return Object.fromEntries([...amounts].map(([name, amount]) => [name, formatQuantity(amount)]));
}

export function sumOf(left: Amounts, right: Amounts): Amounts {
  if (left.size === 0) return right;
  const sum = new Map(left);
  for (const [name, amount] of right) sum.set(name, plus(sum.get(name), amount));
  return sum;
}

function plus(before: Quantity | undefined, amount: Quantity): Quantity {
  return before === undefined ? amount : addQuantities(before, amount);
}

/** Returns the larger amount of each resource. */
export function largest(left: Amounts, right: Amounts): Amounts {
  if (left.size === 0) return right;
  const result = new Map(left);
  for (const [name, amount] of right) {
    const before = result.get(name);
    if (before === undefined || compareQuantities(before, amount) < 0) result.set(name, amount);
  }
  return result;
}
