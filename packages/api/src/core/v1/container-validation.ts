import type { FaultList } from '../../errors/fault-list.ts';
import type { Container, ContainerPort } from './container.ts';

/** Validates a single container. Rules that need the whole pod are in pod-spec-validation.ts. */
export function checkContainer(container: Container, faults: FaultList): void {
  if (container.image === undefined) faults.required('image');
  checkPorts(container.ports ?? [], faults);
  checkProbeUse(container, faults);
  checkPropagation(container, faults);
}

function checkPorts(ports: readonly ContainerPort[], faults: FaultList): void {
  const names = new Set<string>();
  ports.forEach(({ name }, index) => {
    if (name !== undefined && names.has(name)) faults.duplicate(`ports[${index}].name`, name);
    if (name !== undefined) names.add(name);
  });
}

/** One success is enough for liveness and startup: there is no state in between that could flap. */
function checkProbeUse(container: Container, faults: FaultList): void {
  for (const name of ['livenessProbe', 'startupProbe'] as const) {
    const threshold = container[name]?.successThreshold;
    if (threshold !== undefined && threshold !== 1) faults.invalid(`${name}.successThreshold`, threshold, 'must be 1');
  }
  const grace = container.readinessProbe?.terminationGracePeriodSeconds;
  if (grace !== undefined) {
    faults.invalid('readinessProbe.terminationGracePeriodSeconds', grace, 'must not be set for readinessProbes');
  }
}

/** Only privileged containers may propagate mounts back to the node. */
function checkPropagation({ volumeMounts = [], securityContext }: Container, faults: FaultList): void {
  volumeMounts.forEach(({ mountPropagation }, index) => {
    if (mountPropagation === 'Bidirectional' && securityContext?.privileged !== true) {
      const rule = 'Bidirectional mount propagation is available only to privileged containers';
      faults.forbidden(`volumeMounts[${index}].mountPropagation`, rule);
    }
  });
}
