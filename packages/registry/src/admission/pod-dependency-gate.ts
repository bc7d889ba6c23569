import { dependencyGate, type Pod, podDependencies, resources, schedulingGated } from '@berth/api';
import type { AdmissionStep } from './admission-step.ts';

/** Adds a scheduling gate to a pod that depends on other workloads. A controller removes it when they are ready. */
export const podDependencyGate: AdmissionStep = {
  name: 'pod-dependency-gate',
  appliesTo: (kind, operation) => kind.resource === resources.pods.resource && operation === 'create',
  complete(draft) {
    const { metadata, spec, status } = draft as unknown as Pod;
    if (podDependencies(metadata).length === 0 || (spec.nodeName ?? '') !== '') return;
    const others = (spec.schedulingGates ?? []).filter(({ name }) => name !== dependencyGate);
    draft['spec'] = { ...spec, schedulingGates: [...others, { name: dependencyGate }] };
    draft['status'] = { ...status, conditions: [schedulingGated] };
  },
};
