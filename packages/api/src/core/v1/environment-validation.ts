import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkEnvironmentName } from '../../text/name-format.ts';
import { checkFieldPath, checkResourceField, environmentFieldPaths } from './downward-fields.ts';
import type { EnvFromSource, EnvVar, EnvVarSource } from './environment.ts';
import { checkKeyReference, checkNamedSource } from './reference-validation.ts';

export function checkEnvVar(variable: EnvVar, errors: FieldErrorList): void {
  const nameError = variable.name === undefined ? undefined : checkEnvironmentName(variable.name);
  if (nameError !== undefined && variable.name !== '') errors.invalid('name', variable.name, nameError);
  if (variable.valueFrom !== undefined) checkValueFrom(variable, variable.valueFrom, errors);
}

function checkValueFrom(variable: EnvVar, source: EnvVarSource, errors: FieldErrorList): void {
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef } = source;
  const given = Object.values(source).filter((entry) => entry !== undefined).length;
  if (variable.value !== undefined && variable.value !== '') {
    errors.invalid('valueFrom', '', 'may not be specified when `value` is not empty');
  } else if (given === 0) {
    const rule =
      'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`';
    errors.invalid('valueFrom', '', rule);
  } else if (given > 1) {
    errors.invalid('valueFrom', '', 'may not have more than one field specified at a time');
  }
  errors.within('valueFrom', () => {
    if (fieldRef !== undefined) checkFieldPath('fieldRef', fieldRef, environmentFieldPaths, errors);
    if (resourceFieldRef !== undefined) checkResourceField('resourceFieldRef', resourceFieldRef, errors);
    if (configMapKeyRef !== undefined) checkKeyReference('configMapKeyRef', configMapKeyRef, errors);
    if (secretKeyRef !== undefined) checkKeyReference('secretKeyRef', secretKeyRef, errors);
  });
}

export function checkEnvFromSource(source: EnvFromSource, errors: FieldErrorList): void {
  const { configMapRef, secretRef } = source;
  if (configMapRef === undefined && secretRef === undefined) {
    errors.invalid('', '', 'must specify one of: `configMapRef` or `secretRef`');
  }
  if (configMapRef !== undefined && secretRef !== undefined) {
    errors.invalid('', '', 'may not have more than one field specified at a time');
  }
  if (configMapRef !== undefined) checkNamedSource('configMapRef', configMapRef, errors);
  if (secretRef !== undefined) checkNamedSource('secretRef', secretRef, errors);
}
