import type { CustomSchema } from '../../custom/custom-schema.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type JsonPath, JsonPathError, parseJsonPath } from '../../json-path/json-path.ts';
import type {
  CustomResourceColumnDefinition,
  CustomResourceSubresourceScale,
  SelectableField,
} from './custom-resource-version.ts';

const columnTypes: readonly string[] = ['boolean', 'date', 'integer', 'number', 'string'];
const columnFormats: readonly string[] = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password'];
const selectableMax = 8;

export function checkColumns(columns: readonly CustomResourceColumnDefinition[], errors: FieldErrorList): void {
  for (const [index, { format = '', jsonPath, name, type }] of columns.entries())
    errors.within('additionalPrinterColumns', () =>
      errors.within(index, () => {
        if (name === '') errors.required('name');
        if (type === '') errors.required('type', `must be one of ${columnTypes.join(',')}`);
        else if (!columnTypes.includes(type)) errors.invalid('type', type, `must be one of ${columnTypes.join(',')}`);
        if (format !== '' && !columnFormats.includes(format))
          errors.invalid('format', format, `must be one of ${columnFormats.join(',')}`);
        if (jsonPath === '') errors.required('JSONPath');
        else pathIn('JSONPath', jsonPath, errors);
      }),
    );
}

export function checkScale(scale: CustomResourceSubresourceScale, errors: FieldErrorList): void {
  const { labelSelectorPath = '', specReplicasPath = '', statusReplicasPath = '' } = scale;
  const check = (field: string, path: string, roots: readonly string[]): void => {
    if (path === '') errors.required(field);
    else if (pathIn(field, path, errors) !== undefined && !roots.some((root) => path.startsWith(root)))
      errors.invalid(field, path, `should be a json path under ${roots.join(' or ')}`);
  };
  check('specReplicasPath', specReplicasPath, ['.spec.']);
  check('statusReplicasPath', statusReplicasPath, ['.status.']);
  if (labelSelectorPath !== '') check('labelSelectorPath', labelSelectorPath, ['.spec.', '.status.']);
}

export function checkSelectableFields(
  fields: readonly SelectableField[],
  schema: CustomSchema | undefined,
  errors: FieldErrorList,
): void {
  if (fields.length > selectableMax) errors.tooMany('selectableFields', fields.length, selectableMax);
  const seen = new Set<string>();
  for (const [index, { jsonPath }] of fields.entries())
    errors.within('selectableFields', () =>
      errors.within(index, () => {
        if (jsonPath === '') errors.required('jsonPath');
        else if (seen.has(jsonPath)) errors.duplicate('jsonPath', jsonPath);
        else {
          const path = pathIn('jsonPath', jsonPath, errors);
          const names = path === undefined ? undefined : fieldNames(path);
          if (path !== undefined && (names === undefined || !isSelectable(names, schema)))
            errors.invalid(
              'jsonPath',
              jsonPath,
              'must point to a field of type string, boolean or integer outside of metadata',
            );
        }
        seen.add(jsonPath);
      }),
    );
}

function pathIn(field: string, text: string, errors: FieldErrorList): JsonPath | undefined {
  try {
    return parseJsonPath(text);
  } catch (error) {
    if (!(error instanceof JsonPathError)) throw error;
    errors.invalid(field, text, error.message);
    return undefined;
  }
}

/** Returns the field names of a path that consists only of single fields; undefined for any other path. */
export function fieldNames(path: JsonPath): readonly string[] | undefined {
  const names = path.flatMap((step) => (step.kind === 'fields' && step.names.length === 1 ? step.names : []));
  return names.length === path.length ? names : undefined;
}

function isSelectable(names: readonly string[], schema: CustomSchema | undefined): boolean {
  if (names[0] === 'metadata') return false;
  let part = schema;
  for (const name of names) part = part?.properties?.[name];
  return part?.type === 'string' || part?.type === 'boolean' || part?.type === 'integer';
}
