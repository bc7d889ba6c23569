import { STATUS_CODES } from 'node:http';
import derivedSchemas from './derived-schemas.json' with { type: 'json' };
import { type Body, type Callers, type Endpoint, endpointRoot, isInPath, type JsonSchema } from './endpoint.ts';
import { callersText, endpointGroups } from './endpoint-table.ts';
import { writtenSchemas } from './written-schemas.ts';

const description =
  "Berth's own endpoints. `/openapi/v3` describes the Kubernetes API of the same server. " +
  'Administrators may call every endpoint that is not only for servers or nodes, and a role can allow a path with ' +
  "`nonResourceURLs`. Operations marked `x-internal` are used only between Berth's own processes. " +
  'Later versions may add fields and values to responses.';

const availability = {
  all: 'Every cluster serves it.',
  real: 'Forks and simulated clusters do not serve it.',
  simulated: 'Only forks and simulated clusters serve it.',
} as const;

/** The OpenAPI document of `/berth/v1`. It is the same on every server of one version. */
export function endpointDocument(): object {
  const paths: Record<string, object> = {};
  for (const { endpoints, title } of endpointGroups)
    for (const endpoint of endpoints) {
      const path = endpointRoot + endpoint.path;
      paths[path] = { ...paths[path], [endpoint.method.toLowerCase()]: operationOf(endpoint, title) };
    }
  return {
    openapi: '3.1.0',
    info: { title: 'Berth', version: 'v1', description },
    tags: endpointGroups.map(({ title }) => ({ name: title })),
    paths,
    components: {
      securitySchemes: {
        bearerToken: { type: 'http', scheme: 'bearer', description: 'A service account token or an OIDC token.' },
        clientCertificate: { type: 'mutualTLS', description: "A certificate from the cluster's CA." },
      },
      schemas: { ...derivedSchemas, ...writtenSchemas },
    },
  };
}

function operationOf(endpoint: Endpoint, tag: string): object {
  const { callers, failures = {}, id, parameters = {}, request, response, stability, status = 200, summary } = endpoint;
  const failure = (text: string): object => ({
    description: text,
    content: contentOf({ mediaType: 'application/json', schema: 'Status' }),
  });
  return {
    operationId: id,
    tags: [tag],
    summary: withoutLinks(summary),
    description: `Callers: ${callersText(callers)}. ${availability[endpoint.onlyOn ?? 'all']}`,
    ...(stability === 'internal' && { 'x-internal': true }),
    security: securityOf(callers),
    parameters: Object.entries(parameters).map(([name, parameter]) => ({
      name,
      in: isInPath(endpoint, name) ? 'path' : 'query',
      required: isInPath(endpoint, name) || parameter.isRequired === true,
      description: withoutLinks(parameter.description),
      schema: parameter.schema ?? { type: 'string' },
    })),
    ...(request && { requestBody: { required: true, content: contentOf(request) } }),
    responses: {
      [status]: { description: STATUS_CODES[status], ...(response && { content: contentOf(response) }) },
      ...Object.fromEntries(Object.entries(failures).map(([code, text]) => [code, failure(text)])),
      default: failure('Any other failure, such as invalid input, missing credentials or a missing permission.'),
    },
  };
}

function contentOf(body: Body): Readonly<Record<string, { readonly schema?: JsonSchema }>> {
  const name = body.mediaType === 'application/json' ? body.schema : undefined;
  return { [body.mediaType]: name === undefined ? {} : { schema: { $ref: `#/components/schemas/${name}` } } };
}

function securityOf({ kind }: Callers): readonly object[] {
  if (kind === 'anyone') return [];
  return kind === 'machines' ? [{ clientCertificate: [] }] : [{ bearerToken: [] }, { clientCertificate: [] }];
}

/** A server does not serve the manual, so its links would lead nowhere. */
function withoutLinks(text: string): string {
  return text.replaceAll(/ \(\[[^\]]+\]\([^)]+\)\)/g, '').replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1');
}
