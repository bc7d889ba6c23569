import { checkSchema } from '../../custom/schema-check.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { checkDns1035Label, checkDnsSubdomain } from '../../text/name-format.ts';
import { checkConversion } from './conversion-validation.ts';
import type { CustomResourceDefinition, CustomResourceDefinitionSpec } from './custom-resource-definition.ts';
import type { CustomResourceDefinitionVersion } from './custom-resource-version.ts';
import { checkColumns, checkScale, checkSelectableFields } from './version-validation.ts';

const approval = 'api-approved.kubernetes.io';

export function checkDefinition({ metadata, spec, status }: CustomResourceDefinition, errors: FieldErrorList): void {
  const { group, names } = spec;
  const wanted = `${names.plural}.${group}`;
  if (metadata.name !== wanted)
    errors.within('metadata', () => errors.invalid('name', metadata.name, `must be spec.names.plural+"."+spec.group`));
  const isProtected = /(?:^|\.)(?:k8s|kubernetes)\.io$/.test(group);
  if (isProtected && (metadata.annotations?.[approval] ?? '') === '')
    errors.within('metadata', () =>
      errors.required(`annotations[${approval}]`, 'protected groups must have an approval annotation'),
    );
  errors.within('spec', () => checkSpec(spec, [], errors));
  if (status !== undefined) errors.within('status', () => checkStoredVersions(spec, status.storedVersions, errors));
}

export function checkDefinitionUpdate(
  definition: CustomResourceDefinition,
  old: CustomResourceDefinition,
  errors: FieldErrorList,
): void {
  const { spec, status } = definition;
  const isEstablished = old.status?.conditions?.some(({ type, status }) => type === 'Established' && status === 'True');
  const changes = [
    ['spec', 'group', spec.group, old.spec.group, true],
    ['spec', 'scope', spec.scope, old.spec.scope, isEstablished],
    ['names', 'plural', spec.names.plural, old.spec.names.plural, true],
    ['names', 'kind', spec.names.kind, old.spec.names.kind, isEstablished],
  ] as const;
  const before = errors.errors.length;
  errors.within('spec', () => {
    for (const [part, field, next, was, isFixed] of changes)
      if (next !== was && isFixed === true) {
        const report = (): void => errors.invalid(field, next, 'field is immutable');
        if (part === 'names') errors.within('names', report);
        else report();
      }
  });
  if (errors.errors.length > before) return;
  if (!deepEqual(spec, old.spec)) errors.within('spec', () => checkSpec(spec, old.spec.versions, errors));
  if (status !== undefined) errors.within('status', () => checkStoredVersions(spec, status.storedVersions, errors));
}

export function checkDefinitionStatus(
  { spec, status }: CustomResourceDefinition,
  _old: unknown,
  errors: FieldErrorList,
): void {
  if (status !== undefined) errors.within('status', () => checkStoredVersions(spec, status.storedVersions, errors));
}

/** Every stored version must remain in `spec.versions`, so that its objects can be read. */
function checkStoredVersions(
  { versions }: CustomResourceDefinitionSpec,
  stored: readonly string[],
  errors: FieldErrorList,
): void {
  if (stored.length === 0) errors.invalid('storedVersions', stored, 'must have at least one stored version');
  for (const [index, name] of stored.entries())
    if (!versions.some((version) => version.name === name))
      errors.invalid(`storedVersions[${index}]`, name, 'must appear in spec.versions');
}

/** A schema that one of the `stored` versions already has is not validated again. */
function checkSpec(
  spec: CustomResourceDefinitionSpec,
  stored: readonly CustomResourceDefinitionVersion[],
  errors: FieldErrorList,
): void {
  const { conversion, group, scope, versions } = spec;
  if (group === '') errors.required('group');
  else {
    const error = checkDnsSubdomain(group);
    if (error !== undefined) errors.invalid('group', group, error);
    else if (!group.includes('.')) errors.invalid('group', group, 'should be a domain with at least one dot');
  }
  if (scope === '') errors.required('scope');
  else if (scope !== 'Cluster' && scope !== 'Namespaced') errors.unsupported('scope', scope, ['Cluster', 'Namespaced']);
  if (spec.preserveUnknownFields === true)
    errors.invalid('preserveUnknownFields', true, 'must be false in order to use defaults in the schema');
  checkNames(spec, errors);
  if (versions.filter(({ storage }) => storage).length !== 1)
    errors.invalid(
      'versions',
      versions.map(({ name }) => name),
      'must have exactly one version marked as storage version',
    );
  if (new Set(versions.map(({ name }) => name)).size < versions.length)
    errors.invalid(
      'versions',
      versions.map(({ name }) => name),
      'must contain unique version names',
    );
  for (const [index, { deprecated, deprecationWarning, name }] of versions.entries())
    errors.within('versions', () =>
      errors.within(index, () => {
        const error = checkDns1035Label(name);
        if (error !== undefined) errors.invalid('name', name, error);
        if (deprecationWarning !== undefined && deprecated !== true)
          errors.invalid('deprecationWarning', deprecationWarning, 'can only be set for deprecated versions');
      }),
    );
  checkVersions(versions, stored, errors);
  if (conversion !== undefined) errors.within('conversion', () => checkConversion(conversion, errors));
}

function checkNames({ names }: CustomResourceDefinitionSpec, errors: FieldErrorList): void {
  const { kind, listKind = '', plural, shortNames = [], singular = '' } = names;
  errors.enter('names');
  const check = (field: string, value: string, text = value): void => {
    const error = value === '' ? undefined : checkDns1035Label(text);
    if (value === '') errors.required(field);
    else if (error !== undefined)
      errors.invalid(
        field,
        value,
        text === value ? error : `may have mixed case, but should otherwise match: ${error}`,
      );
  };
  check('plural', plural);
  check('singular', singular);
  check('kind', kind, kind.toLowerCase());
  check('listKind', listKind, listKind.toLowerCase());
  if (kind !== '' && kind === listKind) errors.invalid('listKind', listKind, 'kind and listKind may not be the same');
  for (const [index, name] of shortNames.entries()) check(`shortNames[${index}]`, name);
  for (const [index, name] of (names.categories ?? []).entries()) check(`categories[${index}]`, name);
  errors.leave();
}

/**
 * An error in a setting that all versions share is reported at the top-level path, as in Kubernetes, where these fields
 * were once top-level. Clients that display errors next to fields expect those paths.
 */
function checkVersions(
  versions: readonly CustomResourceDefinitionVersion[],
  stored: readonly CustomResourceDefinitionVersion[],
  errors: FieldErrorList,
): void {
  const isShared = (part: (version: CustomResourceDefinitionVersion) => unknown): boolean =>
    versions.every((version) => deepEqual(part(version), part(versions[0] as CustomResourceDefinitionVersion)));
  const hasOneSchema = isShared(({ schema }) => schema);
  const each = (isOne: boolean, check: (version: CustomResourceDefinitionVersion, isOne: boolean) => void): void => {
    for (const [index, version] of versions.entries()) {
      if (!isOne) errors.within('versions', () => errors.within(index, () => check(version, false)));
      else if (index === 0) check(version, true);
    }
  };
  each(hasOneSchema, (own, isOne) => {
    const { schema } = own;
    const hasStatus = (isOne ? versions : [own]).some(({ subresources }) => subresources?.status !== undefined);
    const root = schema?.openAPIV3Schema;
    if (root === undefined)
      errors.required(`${isOne ? 'versions[0].' : ''}schema.openAPIV3Schema`, 'schemas are required');
    else if (!stored.some((version) => deepEqual(version.schema, schema)))
      errors.within(isOne ? 'validation' : 'schema', () =>
        errors.within('openAPIV3Schema', () => checkSchema(root, { hasStatus }, errors)),
      );
  });
  each(
    isShared(({ subresources }) => subresources),
    ({ subresources }) => {
      const { scale } = subresources ?? {};
      if (scale !== undefined)
        errors.within('subresources', () => errors.within('scale', () => checkScale(scale, errors)));
    },
  );
  each(
    isShared(({ additionalPrinterColumns }) => additionalPrinterColumns),
    ({ additionalPrinterColumns = [] }) => checkColumns(additionalPrinterColumns, errors),
  );
  const hasSharedSelectableFields = isShared(({ selectableFields }) => selectableFields);
  each(hasSharedSelectableFields, ({ schema, selectableFields = [] }) => {
    if (selectableFields.length > 0 && hasOneSchema && !hasSharedSelectableFields)
      errors.invalid(
        'selectableFields',
        selectableFields,
        'may not be set in one version when all versions have the same schema',
      );
    else checkSelectableFields(selectableFields, schema?.openAPIV3Schema, errors);
  });
}
