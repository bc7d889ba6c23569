import {
  ApiError,
  type ApiObject,
  columnDefinitions,
  type Kind,
  methodNotAllowed,
  metricsKinds,
  type Node,
  type NodeMetrics,
  notAcceptable,
  notFound,
  type Pod,
  type PodMetrics,
  partialObjectMetadata,
  resources,
  type Stored,
  serviceUnavailable,
  tableRow,
} from '@berth/api';
import { parseListOptions, type Query, selectionOf } from '@berth/registry';
import type { Clock } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import { negotiateFormat, type ResponseFormat, responseMediaTypes } from '../../http/response-format.ts';
import type { UsageDirectory } from '../../usage/usage-directory.ts';
import { metricsOfNode, metricsOfPod } from '../../usage/usage-objects.ts';
import { send } from '../responses/error-response.ts';
import { valueResponse } from '../responses/object-response.ts';

interface ObjectSource {
  of(resource: string): { list(namespace?: string): readonly Stored<ApiObject>[] };
}

export interface UsageRoutesOptions {
  readonly cache: ObjectSource;
  readonly directory: UsageDirectory;
  readonly clock: Clock;
}

type Metrics = PodMetrics | NodeMetrics;

interface PathParams {
  readonly namespace?: string;
  readonly name?: string;
}

const retryAfterSeconds = 5;

/** Serves `metrics.k8s.io`, which `kubectl top` uses. Every server responds from memory. */
export function usageRoutes(app: FastifyInstance, options: UsageRoutesOptions): void {
  const { cache, directory } = options;
  const find = ({ namespaced }: Kind, query: Query, place: PathParams): readonly (Metrics | undefined)[] =>
    namespaced
      ? selected(cache, resources.pods, query, place).map((pod) => metricsOfPod(pod as Stored<Pod>, directory))
      : selected(cache, resources.nodes, query, place).map((node) => metricsOfNode(node as Stored<Node>, directory));
  for (const kind of metricsKinds) {
    const { apiVersion, namespaced, plural } = kind;
    const serve = (request: FastifyRequest, reply: FastifyReply): FastifyReply => {
      const { attributes } = stateOf(request).target;
      if (attributes.verb === 'watch') throw methodNotAllowed({ group: kind.group, resource: kind.plural }, 'watch');
      const place = request.params as PathParams;
      const found = find(kind, request.query as Query, place).flatMap((each) => (each ? { ...each, apiVersion } : []));
      if (found.length === 0) throwIfUnknown(directory, kind, place.name);
      answer(options, { request, reply, kind }, found, place.name !== undefined);
      return reply;
    };
    const collection = namespaced ? `namespaces/:namespace/${plural}` : plural;
    for (const path of new Set([plural, collection, `${collection}/:name`]))
      app.get(`/apis/${apiVersion}/${path}`, serve);
  }
}

/** The pods or nodes that match the request's name and selectors. */
function selected(cache: ObjectSource, kind: Kind, query: Query, { name, namespace }: PathParams): readonly object[] {
  const inNamespace = namespace === undefined ? {} : { namespace };
  const { selects } = selectionOf(kind, { ...parseListOptions(query), ...inNamespace });
  return cache
    .of(kind.resource)
    .list(namespace)
    .filter((object) => name === undefined || object.metadata.name === name)
    .filter((object) => selects?.({ ...object }) ?? true);
}

/** An empty list is a valid response, but not while no node has reported. */
function throwIfUnknown(directory: UsageDirectory, { group, plural }: Kind, name: string | undefined): void {
  if (directory.isEmpty)
    throw serviceUnavailable(
      'no node has reported its usage yet: the first metrics arrive within 10 seconds after an agent connects',
      retryAfterSeconds,
    );
  if (name === undefined) return;
  const { status } = notFound({ group, resource: plural }, name);
  throw new ApiError('NotFound', `${status.message}: it does not exist or has been running for less than 5 seconds`, {
    ...status.details,
  });
}

interface Exchange {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly kind: Kind;
}

function answer(
  { clock }: UsageRoutesOptions,
  { kind, reply, request }: Exchange,
  found: readonly Metrics[],
  isSingle: boolean,
): void {
  const form = negotiateFormat(request.headers.accept);
  if (form === undefined) throw notAcceptable(responseMediaTypes);
  send(reply, valueResponse(shaped(form, kind, found, isSingle, clock.wallMs()), form.encoding));
}

function shaped(
  form: ResponseFormat,
  kind: Kind,
  found: readonly Metrics[],
  isSingle: boolean,
  nowMs: number,
): unknown {
  const metadata = {};
  switch (form.kind) {
    case 'table': {
      const rows = found.map((metrics) => tableRow(kind, metrics, nowMs, 'Metadata'));
      const apiVersion = `meta.k8s.io/${form.version}`;
      return { kind: 'Table', apiVersion, metadata, columnDefinitions: columnDefinitions(kind), rows };
    }
    case 'metadata': {
      const items = found.map((metrics) => partialObjectMetadata(metrics.metadata));
      if (isSingle) return items[0];
      return { kind: 'PartialObjectMetadataList', apiVersion: `meta.k8s.io/${form.version}`, metadata, items };
    }
    case 'object':
      if (isSingle) return found[0];
      return { kind: kind.listKind, apiVersion: kind.apiVersion, metadata, items: found };
    default:
      return form satisfies never;
  }
}
