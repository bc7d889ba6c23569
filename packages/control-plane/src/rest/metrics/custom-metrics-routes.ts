import {
  type Access,
  ApiError,
  type ApiObject,
  badRequest,
  formatQuantity,
  formatTime,
  type Kind,
  type LabelRequirements,
  matchesLabels,
  type Pod,
  parseLabelQuery,
  resources,
  routeNotFound,
  SelectorError,
  type Stored,
} from '@berth/api';
import { type KindDirectory, type Query, queryText } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Authorize } from '../../authz/access.ts';
import { jsonBytes } from '../../http/api-response.ts';
import { stateOf } from '../../http/request-state.ts';
import type { CustomMetrics, MetricValue, SeriesQuery } from '../../usage/custom-metrics.ts';

export interface CustomMetricsRoutesOptions {
  readonly metrics: Pick<CustomMetrics, 'names' | 'objectValue' | 'podValue' | 'series'>;
  readonly authorize: Authorize;
  readonly kinds: Pick<KindDirectory, 'all'>;
  readonly pods: { list(namespace: string): readonly Stored<Pod>[] };
}

interface PathParams {
  readonly version: string;
  readonly namespace: string;
  /** The plural, followed by the group if there is one: `deployments.apps`. */
  readonly resource: string;
  /** `*` for all objects that match the selector. */
  readonly name: string;
  readonly metric: string;
}

const custom = '/apis/custom.metrics.k8s.io';
const customVersions = ['v1beta1', 'v1beta2'];
const external = '/apis/external.metrics.k8s.io/v1beta1';

/**
 * Serves the metrics that pods expose through the adapter APIs: `custom.metrics.k8s.io` by object and
 * `external.metrics.k8s.io` by series.
 */
export function customMetricsRoutes(app: FastifyInstance, options: CustomMetricsRoutesOptions): void {
  const { metrics } = options;
  for (const version of customVersions) {
    const groupVersion = `custom.metrics.k8s.io/${version}`;
    app.get(`${custom}/${version}`, async (request, reply) => {
      const names = await readableNames(options, request, {
        group: 'custom.metrics.k8s.io',
        version,
        plural: 'pods',
        subresource: '*',
      });
      return json(
        reply,
        resourceList(
          groupVersion,
          names.map((name) => `pods/${name}`),
          'MetricValueList',
        ),
      );
    });
    app.get<{ Params: Omit<PathParams, 'version'> }>(
      `${custom}/${version}/namespaces/:namespace/:resource/:name/:metric`,
      (request, reply) => json(reply, customValues(options, { ...request.params, version }, request)),
    );
  }
  app.get(external, async (request, reply) => {
    const names = await readableNames(options, request, {
      group: 'external.metrics.k8s.io',
      version: 'v1beta1',
      plural: '*',
    });
    return json(reply, resourceList('external.metrics.k8s.io/v1beta1', names, 'ExternalMetricValueList'));
  });
  app.get<{ Params: Pick<PathParams, 'namespace' | 'metric'> }>(
    `${external}/namespaces/:namespace/:metric`,
    (request, reply) => {
      const { metric, namespace } = request.params;
      const found = metrics.series(namespace, { name: metric, labels: selector(request, 'labelSelector') });
      const items = found.map(({ labels, ...reported }) => ({
        metricName: metric,
        metricLabels: labels,
        ...formatValue(reported),
      }));
      return json(reply, listOf('ExternalMetricValueList', 'external.metrics.k8s.io/v1beta1', items));
    },
  );
}

/**
 * Discovery documents are readable by all users, so they list only the metrics of namespaces in which the user may read
 * metrics or pods.
 */
async function readableNames(
  { authorize, metrics }: CustomMetricsRoutesOptions,
  request: FastifyRequest,
  resource: NonNullable<Access['resource']>,
): Promise<readonly string[]> {
  const { requester } = stateOf(request);
  if (requester === undefined) return [];
  const readable = await Promise.all(
    [...metrics.names()].map(async ([namespace, names]) => {
      for (const asked of [resource, { group: '', version: 'v1', plural: 'pods' }]) {
        const { allowed } = await authorize(requester, { verb: 'list', path: '', resource: { ...asked, namespace } });
        if (allowed) return [...names];
      }
      return [];
    }),
  );
  return [...new Set(readable.flat())].sort();
}

function customValues(options: CustomMetricsRoutesOptions, place: PathParams, request: FastifyRequest): object {
  const { metric, name, namespace, version } = place;
  const query = { name: metric, labels: selector(request, 'metricLabelSelector') };
  const kind = kindOf(options.kinds, place.resource);
  const found = kind.resource === resources.pods.resource ? podValues(options, place, query, request) : [];
  if (kind.resource !== resources.pods.resource) {
    const reported = options.metrics.objectValue(namespace, { kind: kind.kind, name }, query);
    if (reported !== undefined) found.push({ name, reported });
  }
  if (found.length === 0 && name !== '*')
    throw new ApiError(
      'NotFound',
      `the server could not find the metric ${metric} for ${place.resource} ${name}: no pod reports it`,
    );
  const items = found.map(({ name: object, reported }) => ({
    describedObject: { kind: kind.kind, namespace, name: object, apiVersion: kind.apiVersion },
    ...(version === 'v1beta1' ? { metricName: metric } : { metric: { name: metric, selector: null } }),
    ...formatValue(reported),
    ...(version === 'v1beta1' ? { selector: null } : {}),
  }));
  return listOf('MetricValueList', `custom.metrics.k8s.io/${version}`, items);
}

function podValues(
  { metrics, pods }: CustomMetricsRoutesOptions,
  { name, namespace }: PathParams,
  query: SeriesQuery,
  request: FastifyRequest,
): { readonly name: string; readonly reported: MetricValue }[] {
  const wanted = selector(request, 'labelSelector');
  return pods
    .list(namespace)
    .filter(({ metadata }) => (name === '*' ? matchesLabels(wanted, metadata.labels) : metadata.name === name))
    .flatMap((pod) => {
      const reported = metrics.podValue(pod, query);
      return reported === undefined ? [] : [{ name: pod.metadata.name, reported }];
    });
}

function kindOf(kinds: Pick<KindDirectory, 'all'>, resource: string): Kind<ApiObject> {
  const found = kinds.all.find((kind) => kind.resource === resource || (kind.group === '' && kind.plural === resource));
  if (found === undefined) throw routeNotFound();
  return found;
}

function selector({ query }: FastifyRequest, name: string): LabelRequirements {
  try {
    return parseLabelQuery(queryText(query as Query, name) ?? '');
  } catch (error) {
    if (error instanceof SelectorError) throw badRequest(`${name}: ${error.message}`);
    throw error;
  }
}

function formatValue({ takenAtMs, value }: Pick<MetricValue, 'value' | 'takenAtMs'>): {
  readonly timestamp: string;
  readonly value: string;
} {
  const nanos = BigInt(Math.round(value * 1_000)) * 1_000_000n;
  return { timestamp: formatTime(takenAtMs), value: formatQuantity({ nanos, style: 'decimal' }) };
}

function listOf(kind: string, apiVersion: string, items: readonly object[]): object {
  return { kind, apiVersion, metadata: {}, items };
}

function resourceList(groupVersion: string, names: readonly string[], kind: string): object {
  const entries = names.map((name) => ({ name, singularName: '', namespaced: true, kind, verbs: ['get'] }));
  return { kind: 'APIResourceList', apiVersion: 'v1', groupVersion, resources: entries };
}

function json(reply: FastifyReply, document: object): FastifyReply {
  return reply.header('content-type', 'application/json').send(jsonBytes(document));
}
