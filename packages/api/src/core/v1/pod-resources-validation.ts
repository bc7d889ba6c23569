import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { compareQuantities, formatQuantity, parseQuantity } from '../../quantity/quantity.ts';
import type { Draft } from '../../schema/message.ts';
import { podAmounts, printed } from './pod-amounts.ts';
import type { PodSpec } from './pod-spec.ts';

/** The resources that can be set at pod level. */
const supported = ['cpu', 'memory'];

/**
 * A missing pod-level request defaults to the sum of the container requests or, if there are none, to the pod-level
 * limit. Otherwise it stays unset.
 */
export function fillPodResources(spec: Draft<PodSpec>): void {
  const { resources } = spec;
  if (resources === undefined || spec.containers === undefined) return;
  const { resources: _, overhead: _overhead, ...parts } = spec as PodSpec;
  const together = printed(podAmounts(parts, 'requests'));
  const requests = { ...resources.limits, ...together, ...resources.requests };
  const known = Object.entries(requests).filter(([name]) => supported.includes(name) || resources.requests?.[name]);
  if (known.length > 0) resources.requests = Object.fromEntries(known);
}

/** Containers share the pod-level resources: their total requests and each of their limits must fit within them. */
export function checkPodResources(spec: PodSpec, errors: FieldErrorList): void {
  const { resources, containers = [] } = spec;
  if (resources === undefined) return;
  for (const part of ['limits', 'requests'] as const)
    for (const name of Object.keys(resources[part] ?? {}))
      if (!supported.includes(name)) errors.unsupported(`resources.${part}[${name}]`, name, supported);
  const { resources: _, overhead: _overhead, ...parts } = spec;
  for (const [name, together] of podAmounts(parts, 'requests')) {
    const request = resources.requests?.[name];
    if (request !== undefined && compareQuantities(parseQuantity(request), together) < 0) {
      const rule = `must be greater than or equal to aggregate container requests of ${formatQuantity(together)}`;
      errors.invalid(`resources.requests[${name}]`, request, rule);
    }
  }
  containers.forEach((container, index) => {
    for (const [name, limit] of Object.entries(container.resources?.limits ?? {})) {
      const most = resources.limits?.[name];
      if (most === undefined || compareQuantities(parseQuantity(limit), parseQuantity(most)) <= 0) continue;
      const field = `containers[${index}].resources.limits[${name}]`;
      errors.invalid(field, limit, `must be less than or equal to pod limits of ${most}`);
    }
  });
}
