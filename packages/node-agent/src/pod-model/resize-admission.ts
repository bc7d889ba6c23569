import {
  compareQuantities,
  formatQuantity,
  type Pod,
  type PodSizes,
  parsedAmounts,
  podAmounts,
  sumOfAmounts,
  withSizes,
} from '@berth/api';

/** Why a resize was not admitted: it does not fit now (`Deferred`), or never will on this node (`Infeasible`). */
export interface ResizeRejection {
  readonly reason: 'Deferred' | 'Infeasible';
  readonly message: string;
}

/** Returns undefined if the resized pod fits on the node. Only increased requests are checked. */
export function resizeRejection(
  wanted: Pod,
  granted: PodSizes,
  others: readonly Pod[],
  allocatable: Readonly<Record<string, string>>,
): ResizeRejection | undefined {
  const before = podAmounts(withSizes(wanted.spec, granted), 'requests');
  const total = parsedAmounts(allocatable);
  const grown = [...podAmounts(wanted.spec, 'requests')].flatMap(([name, requested]) => {
    const [has, capacity] = [before.get(name), total.get(name)];
    const isMore = has === undefined || compareQuantities(requested, has) > 0;
    return isMore && capacity !== undefined ? [{ name, requested, capacity }] : [];
  });
  for (const { name, requested, capacity } of grown) {
    if (compareQuantities(requested, capacity) <= 0) continue;
    const figures = `requested: ${formatQuantity(requested)}, capacity: ${formatQuantity(capacity)}`;
    return { reason: 'Infeasible', message: `Node didn't have enough capacity: ${name}, ${figures}` };
  }
  const taken = others.map(({ spec }) => podAmounts(spec, 'requests')).reduce(sumOfAmounts, new Map());
  for (const { name, requested, capacity } of grown) {
    const used = taken.get(name);
    if (used === undefined || used.nanos + requested.nanos <= capacity.nanos) continue;
    const figures = [requested, used, capacity].map(formatQuantity);
    const message = `Node didn't have enough resource: ${name}, requested: ${figures[0]}, used: ${figures[1]}, capacity: ${figures[2]}`;
    return { reason: 'Deferred', message };
  }
  return undefined;
}
