import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { SpecPart } from '../../kind/kind.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { Pod } from './pod.ts';

/** Fields that an ephemeral container cannot have: nothing depends on it and it is never restarted. */
const forbidden = [
  'lifecycle',
  'livenessProbe',
  'ports',
  'readinessProbe',
  'resources',
  'restartPolicy',
  'restartPolicyRules',
  'startupProbe',
] as const;

/** `pods/ephemeralcontainers`: containers can be added to a running pod, but not changed or removed. */
export const ephemeralContainersPart: SpecPart<Pod> = {
  merged(old, { spec: { ephemeralContainers } }) {
    const { ephemeralContainers: _before, ...spec } = old.spec;
    return { ...old, spec: ephemeralContainers === undefined ? spec : { ...spec, ephemeralContainers } };
  },
  checkUpdate({ spec }, { spec: old }, errors) {
    const { containers, ephemeralContainers: debug = [], initContainers = [] } = spec;
    const field = 'spec.ephemeralContainers';
    for (const before of old.ephemeralContainers ?? []) {
      const now = debug.find(({ name }) => name === before.name);
      const what = `existing ephemeral containers ${JSON.stringify(before.name)} may not be`;
      if (now === undefined) errors.forbidden(field, `${what} removed`);
      else if (!deepEqual(now, before)) errors.forbidden(field, `${what} changed`);
    }
    const names = new Set([...containers, ...initContainers].map(({ name }) => name));
    debug.forEach((container, index) => {
      const { name, targetContainerName = '' } = container;
      if (names.has(name)) errors.duplicate(`${field}[${index}].name`, name);
      names.add(name);
      if (targetContainerName !== '' && !containers.some((target) => target.name === targetContainerName))
        errors.notFound(`${field}[${index}].targetContainerName`, targetContainerName);
      checkUnused(container, `${field}[${index}]`, errors);
    });
  },
};

function checkUnused(container: object, path: string, errors: FieldErrorList): void {
  for (const name of forbidden) {
    const value = (container as Readonly<Record<string, unknown>>)[name];
    if (value !== undefined && !deepEqual(value, {}))
      errors.forbidden(`${path}.${name}`, 'cannot be set for an Ephemeral Container');
  }
}
