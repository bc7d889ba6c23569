import { type Endpoint, isInPath, type Parameter } from '../../../packages/control-plane/src/endpoints/endpoint.ts';
import {
  callersText,
  endpointGroups,
  endpoints,
} from '../../../packages/control-plane/src/endpoints/endpoint-table.ts';
import { code, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/reference/berth-endpoints.md';

export const endpointTables: readonly TableSource[] = [
  ...endpointGroups.map((group) => ({ page, heading: group.title, rows: () => group.endpoints.map(endpointRow) })),
  { page, heading: 'Parameters', rows: () => endpoints.flatMap(parameterRows) },
  {
    page,
    heading: 'Failures',
    rows: () =>
      endpoints.flatMap((endpoint) =>
        Object.entries(endpoint.failures ?? {}).map((failure) => [requestOf(endpoint), ...failure]),
      ),
  },
];

const requestOf = ({ method, path }: Endpoint): string => code(`${method} ${path}`);

function endpointRow(endpoint: Endpoint): PageRow {
  const mark = endpoint.stability === 'internal' ? '*Internal.* ' : '';
  return [requestOf(endpoint), mark + endpoint.summary, callersText(endpoint.callers), endpoint.onlyOn ?? 'all'];
}

/** The rows leave out the parameters of a path that only name an object. */
function parameterRows(endpoint: Endpoint): readonly PageRow[] {
  return Object.entries(endpoint.parameters ?? {})
    .filter(
      ([name, { description }]) => !isInPath(endpoint, name) || !/^The (?:name|namespace|ID) of /.test(description),
    )
    .map(([name, parameter]) => [
      requestOf(endpoint),
      code(isInPath(endpoint, name) ? `{${name}}` : `?${name}=`),
      valuesOf(parameter),
      parameter.description,
    ]);
}

function valuesOf({ isRequired, schema = {} }: Parameter): string {
  const { default: byDefault, enum: values, maximum, minimum, type } = schema;
  const range = maximum === undefined ? `${minimum} or more` : `${minimum} to ${maximum}`;
  const byType = type === 'integer' ? range : type === 'boolean' ? '`true`, `false`' : 'text';
  return [
    Array.isArray(values) ? values.map(code).join(', ') : byType,
    ...(byDefault === undefined ? [] : [`default ${code(String(byDefault))}`]),
    ...(isRequired ? ['required'] : []),
  ].join('; ');
}
