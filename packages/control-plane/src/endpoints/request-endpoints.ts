import { requestRecordsMax } from '@berth/api/requests';
import { type Endpoint, type EndpointGroup, json, type Parameter } from './endpoint.ts';

type Parameters = Readonly<Record<string, Parameter>>;

const site: Parameters = {
  namespace: { description: 'The namespace of the routes.' },
  stack: { description: 'Selects the routes of this stack.' },
};
const route: Parameters = { route: { description: 'Selects one route, such as `Ingress/web`.' } };
const times: Parameters = {
  since: { description: 'A time in RFC 3339, or a duration before now, such as `2h`.' },
  until: { description: 'The same for the end of the time.' },
};
const filters: Parameters = {
  ...times,
  status: { description: 'Statuses and classes, such as `404,5xx`.' },
  method: { description: 'The method, such as `POST`.' },
  host: { description: 'The host, in which `*` stands for any text.' },
  path: { description: 'The path, in which `*` stands for any text.' },
  client: { description: 'An address or a CIDR.' },
  durationMsMin: { description: 'The shortest duration.', schema: { type: 'integer', minimum: 0 } },
};
const paging: Parameters = {
  limit: {
    description: 'The largest number of items.',
    schema: { type: 'integer', minimum: 0, maximum: requestRecordsMax, default: 100 },
  },
  tail: { description: 'Returns the last records instead of the first.', schema: { type: 'boolean' } },
  after: { description: 'The field `next` of the previous response.' },
};

function endpoint(id: string, path: string, schema: string, summary: string, parameters: Parameters): Endpoint {
  const callers: Endpoint['callers'] =
    'namespace' in parameters ? { kind: 'objects', permission: '`get` on `pods/log`' } : { kind: 'path' };
  return { id, method: 'GET', path, summary, callers, stability: 'stable', parameters, response: json(schema) };
}

export const requestEndpoints: EndpointGroup = {
  title: 'Requests',
  endpoints: [
    endpoint(
      'listRequests',
      '/requests/{namespace}/records',
      'RequestList',
      'Lists the records of the [request log](request-log.md) from all nodes.',
      { ...site, ...route, ...filters, ...paging },
    ),
    endpoint(
      'summarizeRequests',
      '/requests/{namespace}/summary',
      'RequestSummary',
      'Counts the requests by path, release, reason and client.',
      { ...site, ...route, ...filters },
    ),
    endpoint(
      'getRequestHistory',
      '/requests/{namespace}/history',
      'RequestHistory',
      'Returns the requests, errors and latencies of up to seven days.',
      { ...site, ...times },
    ),
    endpoint(
      'listUsualPages',
      '/requests/{namespace}/pages',
      'UsualPageList',
      'Lists the [usual pages](request-log.md#usual-pages) of each host.',
      { ...site, ...route },
    ),
    endpoint(
      'listUnroutedRequests',
      '/unrouted-requests/records',
      'RequestList',
      'Lists the requests that belong to no namespace.',
      { ...filters, ...paging },
    ),
    endpoint(
      'summarizeUnroutedRequests',
      '/unrouted-requests/summary',
      'RequestSummary',
      'Counts those requests.',
      filters,
    ),
  ],
};
