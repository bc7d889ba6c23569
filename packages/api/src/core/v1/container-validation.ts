import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { Container, ContainerPort } from './container.ts';

/** Validates a single container. Rules that need the whole pod are in pod-spec-validation.ts. */
export function checkContainer(container: Container, errors: FieldErrorList): void {
  if (container.image === undefined) errors.required('image');
  checkPorts(container.ports ?? [], errors);
  checkProbeUse(container, errors);
  checkPropagation(container, errors);
}

function checkPorts(ports: readonly ContainerPort[], errors: FieldErrorList): void {
  const names = new Set<string>();
  ports.forEach(({ name }, index) => {
    if (name !== undefined && names.has(name)) errors.duplicate(`ports[${index}].name`, name);
    if (name !== undefined) names.add(name);
  });
}

/** One success is enough for liveness and startup: there is no state in between that could flap. */
function checkProbeUse(container: Container, errors: FieldErrorList): void {
  for (const name of ['livenessProbe', 'startupProbe'] as const) {
    const threshold = container[name]?.successThreshold;
    if (threshold !== undefined && threshold !== 1) errors.invalid(`${name}.successThreshold`, threshold, 'must be 1');
  }
  const grace = container.readinessProbe?.terminationGracePeriodSeconds;
  if (grace !== undefined) {
    errors.invalid('readinessProbe.terminationGracePeriodSeconds', grace, 'must not be set for readinessProbes');
  }
}

/** Only privileged containers may propagate mounts back to the node. */
function checkPropagation({ volumeMounts = [], securityContext }: Container, errors: FieldErrorList): void {
  volumeMounts.forEach(({ mountPropagation }, index) => {
    if (mountPropagation === 'Bidirectional' && securityContext?.privileged !== true) {
      const rule = 'Bidirectional mount propagation is available only to privileged containers';
      errors.forbidden(`volumeMounts[${index}].mountPropagation`, rule);
    }
  });
}
