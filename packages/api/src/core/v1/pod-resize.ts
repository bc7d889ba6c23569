import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { SpecPart } from '../../kind/kind.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { Container } from './container.ts';
import type { ResourceRequirements } from './container-resources.ts';
import type { Pod } from './pod.ts';
import { qosClass } from './pod-qos.ts';
import { podSizes, withSizes } from './pod-sizes.ts';

const immutableRule = 'only cpu and memory resources are mutable';
const sizes: ReadonlySet<string> = new Set(['cpu', 'memory']);

/** `pods/resize`: changes the CPU and memory of a running pod. All other changes in the request are ignored. */
export const podResize: SpecPart<Pod> = {
  merged: (old, sent) => ({ ...old, spec: withSizes(old.spec, podSizes(sent.spec)) }),
  checkUpdate({ spec, status }, old, errors) {
    const qos = qosClass(spec);
    if (qos !== (status?.qosClass ?? qosClass(old.spec)))
      errors.invalid('spec', qos, 'Pod QOS Class may not change as a result of resizing');
    if (!canResize(old)) errors.forbidden('spec', 'Pod running on node without support for resize');
    for (const field of ['containers', 'initContainers'] as const)
      spec[field]?.forEach((container, index) => {
        const before = old.spec[field]?.[index];
        if (before === undefined || deepEqual(container.resources, before.resources)) return;
        errors.within('spec', () =>
          errors.within(`${field}[${index}]`, () => checkContainer(container, before, field, errors)),
        );
      });
    if (old.spec.resources === undefined && spec.resources !== undefined)
      errors.forbidden('spec.resources', 'cannot be added to a pod that was created without pod-level resources');
    else if (!deepEqual(spec.resources, old.spec.resources))
      errors.within('spec', () => checkSize(spec.resources, old.spec.resources, errors));
  },
};

/** An agent that supports in-place resize reports `status.observedGeneration`. */
function canResize({ status }: Pod): boolean {
  const runs = status?.containerStatuses?.some(({ state }) => state?.running !== undefined) === true;
  return !runs || status?.observedGeneration !== undefined;
}

function checkContainer(now: Container, before: Container, field: string, errors: FieldErrorList): void {
  const restarts = now.resizePolicy?.some(({ restartPolicy }) => restartPolicy === 'RestartContainer');
  if (field === 'initContainers' && now.restartPolicy !== 'Always' && restarts)
    errors.forbidden(
      'resources',
      'non-sidecar init containers with a resize policy of RestartContainer cannot be resized',
    );
  else checkSize(now.resources, before.resources, errors);
}

function checkSize(now: ResourceRequirements = {}, before: ResourceRequirements = {}, errors: FieldErrorList): void {
  for (const part of ['requests', 'limits'] as const) {
    const [next = {}, old = {}] = [now[part], before[part]];
    if (Object.keys(old).some((name) => next[name] === undefined))
      errors.forbidden(`resources.${part}`, `resource ${part} cannot be removed`);
    for (const name of Object.keys(next))
      if (!sizes.has(name) && next[name] !== old[name]) errors.forbidden(`resources.${part}[${name}]`, immutableRule);
  }
  if (!deepEqual(now.claims ?? [], before.claims ?? [])) errors.forbidden('resources.claims', immutableRule);
}
