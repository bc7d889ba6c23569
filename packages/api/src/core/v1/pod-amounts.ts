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
  let running: Amounts = new Map();
  let peak: Amounts = new Map();
  for (const container of spec.initContainers ?? []) {
    const together = sumOf(running, amountsOf(container));
    peak = largest(peak, together);
    if (container.restartPolicy === 'Always') running = together;
  }
  for (const container of spec.containers ?? []) running = sumOf(running, amountsOf(container));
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
  for (const [name, amount] of right) {
    const before = sum.get(name);
    sum.set(name, before === undefined ? amount : addQuantities(before, amount));
  }
  return sum;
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
