import { type Endpoint, isInPath, type Parameter } from '../../../packages/control-plane/src/endpoints/endpoint.ts';
import { callersText, endpointGroups } from '../../../packages/control-plane/src/endpoints/endpoint-table.ts';
import { cellLines, code, type PageRow, type TableSource } from './page-rows.ts';

const page = 'docs/reference/berth-endpoints.md';

export const endpointTables: readonly TableSource[] = endpointGroups.map(({ endpoints, title }) => ({
  page,
  heading: title,
  rows: () => endpoints.map((endpoint, index) => endpointRow(endpoint, endpoints[index - 1])),
}));

function endpointRow(endpoint: Endpoint, previous: Endpoint | undefined): PageRow {
  const { failures = {}, method, onlyOn, path, stability, summary } = endpoint;
  const marks = [stability === 'internal' ? stability : [], onlyOn ?? []].flat();
  const parameters = parameterLines(endpoint);
  const isRepeated =
    parameters.length > 1 && previous !== undefined && parameters.join() === parameterLines(previous).join();
  const callers = callersText(endpoint.callers);
  const hasSamePermission =
    endpoint.callers.kind === 'objects' && previous !== undefined && callers === callersText(previous.callers);
  return [
    code(`${method} ${path}`) + (marks.length === 0 ? '' : ` (${marks.join(', ')})`),
    cellLines([
      summary,
      ...(callers === 'administrators' ? [] : [`Callers: ${hasSamePermission ? 'the same' : callers}.`]),
      ...(isRepeated ? ['The parameters are those of the previous row.'] : parameters),
      ...Object.entries(failures).map(([status, meaning]) => `**${status}**: ${meaning}`),
    ]),
  ];
}

/** The lines leave out the parameters of a path that only name an object. */
function parameterLines(endpoint: Endpoint): readonly string[] {
  return Object.entries(endpoint.parameters ?? {})
    .filter(
      ([name, { description }]) => !isInPath(endpoint, name) || !/^The (?:name|namespace|ID) of /.test(description),
    )
    .map(([name, parameter]) => {
      const label = code(isInPath(endpoint, name) ? `{${name}}` : `?${name}=`);
      const values = valuesOf(parameter);
      return `${label}${values === '' ? '' : ` (${values})`}: ${parameter.description}`;
    });
}

function valuesOf({ isRequired, schema = {} }: Parameter): string {
  const { default: byDefault, enum: values, maximum, minimum, type } = schema;
  const range = maximum === undefined ? `${minimum} or more` : `${minimum} to ${maximum}`;
  const byType = type === 'integer' ? [range] : type === 'boolean' ? ['`true`, `false`'] : [];
  return [
    ...(Array.isArray(values) ? [values.map(code).join(', ')] : byType),
    ...(byDefault === undefined ? [] : [`default ${code(String(byDefault))}`]),
    ...(isRequired ? ['required'] : []),
  ].join('; ');
}
