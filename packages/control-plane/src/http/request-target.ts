import { type Access, type AccessedResource, nodeImages, parseFieldQuery } from '@berth/api';
import { storedBackups } from '@berth/api/backup';
import { type Query, queryFlag, queryText } from '@berth/registry';
import type { RequestKind, RequestLabels } from './request-metrics.ts';
import { parseResourcePath, type ResourcePath } from './resource-path.ts';

/** The target of a request, derived from its method and URL, for authorization, limits, metrics and logging. */
export interface RequestTarget {
  readonly attributes: Access;
  /** Another permission that allows this path too, besides a permission on the path itself. */
  readonly equivalent?: Access;
  readonly path?: ResourcePath;
  readonly labels: RequestLabels;
  /** `longRunning` requests have no natural end, so their duration is meaningless. */
  readonly kind: RequestKind | 'longRunning';
}

const longRunningSubresources = new Set(['log', 'exec', 'attach', 'portforward', 'proxy']);

export interface ServedPaths {
  /** Whether a path names a served kind and subresource. Only those become metric labels. */
  isServed(path: ResourcePath): boolean;
  /** Whether a group version is aggregated. Its subresources may have additional path segments. */
  isAggregated(group: string, version: string): boolean;
}

export function requestTarget(
  method: string,
  url: string,
  query: Query,
  { isAggregated, isServed }: ServedPaths,
): RequestTarget {
  const path = url.split('?', 1)[0] as string;
  const resource = parseResourcePath(path, isAggregated);
  if (resource === undefined) return nonResourceTarget(method, path);
  const verb = verbOf(method, resource, query);
  const labelled = verb === 'get' || verb === 'list' || verb === 'watch' ? verb.toUpperCase() : method;
  return {
    attributes: { verb, path, resource: accessed(resource, verb, query) },
    path: resource,
    labels: isServed(resource) ? { verb: labelled, ...resourceLabels(resource) } : { verb: method, ...noResource },
    kind: kindOf(method, verb, resource),
  };
}

/**
 * The resource as RBAC sees it. A Namespace counts as being in itself, so that a role in it can read it. A list or
 * watch that selects one name needs only the permission for that name.
 */
function accessed(path: ResourcePath, verb: string, query: Query): AccessedResource {
  if (path.plural === 'namespaces' && path.group === '' && path.name !== undefined)
    return { ...path, namespace: path.name };
  if (path.name !== undefined || (verb !== 'list' && verb !== 'watch')) return path;
  const name = path.watched?.name ?? selectedName(queryText(query, 'fieldSelector'));
  return name === undefined ? path : { ...path, name };
}

function selectedName(selector: string | undefined): string | undefined {
  if (selector?.includes('metadata.name') !== true) return undefined;
  try {
    return parseFieldQuery(selector).find(({ field, operator }) => field === 'metadata.name' && operator === '=')
      ?.value;
  } catch {
    // The handler rejects the selector later with a specific error.
    return undefined;
  }
}

const noResource = { group: '', version: '', resource: '', subresource: '', scope: '' } as const;

function resourceLabels(path: ResourcePath): Omit<RequestLabels, 'verb'> {
  const { group, version, plural, namespace, name, subresource = '' } = path;
  const scope = name !== undefined ? 'resource' : namespace !== undefined ? 'namespace' : 'cluster';
  return { group, version, resource: plural, subresource, scope };
}

function nonResourceTarget(method: string, path: string): RequestTarget {
  const archive = volumeArchive(path);
  const equivalent =
    archive ??
    (method === 'GET'
      ? (explainedPod(path) ??
        judgedStacks(path) ??
        listedLogs(path) ??
        loggedRequests(path) ??
        measuredObjects(path) ??
        apiSchemas(path))
      : (restoredClaim(path) ?? sealedNamespace(path)));
  // It waits for nodes that read gigabytes.
  const isSummary = loggedRequests(path) !== undefined && path.endsWith('/summary');
  return {
    attributes: { verb: method.toLowerCase(), path },
    ...(equivalent === undefined ? {} : { equivalent }),
    labels: { verb: method, ...noResource },
    kind: archive || isSummary ? 'longRunning' : method === 'GET' || method === 'HEAD' ? 'readOnly' : 'mutating',
  };
}

/** A user who may create pods can read and write each claim of the namespace. */
function volumeArchive(path: string): Access | undefined {
  const [, namespace] = /^\/berth\/v1\/volume-archives\/([-a-z0-9]+)\/[-.a-z0-9]+\/?$/.exec(path) ?? [];
  if (namespace === undefined) return undefined;
  return { verb: 'create', path, resource: { group: '', version: 'v1', plural: 'pods', namespace } };
}

/** A user who may get a pod may have its placement explained. Valid names need no percent-encoding, so the router reads the same names. */
function explainedPod(path: string): Access | undefined {
  const [, namespace, name] = /^\/berth\/v1\/explain\/([-a-z0-9]+)\/([-.a-z0-9]+)\/?$/.exec(path) ?? [];
  if (namespace === undefined || name === undefined) return undefined;
  return { verb: 'get', path, resource: { group: '', version: 'v1', plural: 'pods', namespace, name } };
}

/** A user who may list the pods of a namespace sees their nodes already. */
function judgedStacks(path: string): Access | undefined {
  const [, namespace] = /^\/berth\/v1\/(?:survival|archives)\/([-a-z0-9]+)\/?$/.exec(path) ?? [];
  if (namespace === undefined) return undefined;
  return { verb: 'list', path, resource: { group: '', version: 'v1', plural: 'pods', namespace } };
}

/** A user who may update a claim may give it back its deleted data. */
function restoredClaim(path: string): Access | undefined {
  const [, namespace, name] = /^\/berth\/v1\/deleted-volumes\/([-a-z0-9]+)\/([-.a-z0-9]+)\/?$/.exec(path) ?? [];
  if (namespace === undefined || name === undefined) return undefined;
  return {
    verb: 'update',
    path,
    resource: { group: '', version: 'v1', plural: 'persistentvolumeclaims', namespace, name },
  };
}

/** A user who may create NetworkPolicies can cut off the pods of the namespace already. */
function sealedNamespace(path: string): Access | undefined {
  const [, namespace] = /^\/berth\/v1\/seals\/([-a-z0-9]+)\/?$/.exec(path) ?? [];
  if (namespace === undefined) return undefined;
  const resource = { group: 'networking.k8s.io', version: 'v1', plural: 'networkpolicies', namespace };
  return { verb: 'create', path, resource };
}

/** The list of a whole namespace needs `pods/log` without `resourceNames`. */
function listedLogs(path: string): Access | undefined {
  const [, namespace, name] = /^\/berth\/v1\/logs\/([-a-z0-9]+)(?:\/([-.a-z0-9]+))?\/?$/.exec(path) ?? [];
  if (namespace === undefined) return undefined;
  const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'log', namespace };
  return { verb: 'get', path, resource: name === undefined ? resource : { ...resource, name } };
}

/** A user who may read the logs of all pods of a namespace may read the requests of its routes. */
function loggedRequests(path: string): Access | undefined {
  const [, namespace] = /^\/berth\/v1\/requests\/([-a-z0-9]+)\/[a-z]+\/?$/.exec(path) ?? [];
  if (namespace === undefined) return undefined;
  return { verb: 'get', path, resource: { group: '', version: 'v1', plural: 'pods', subresource: 'log', namespace } };
}

/** The history of usage needs the permission that `kubectl top` needs for the same pods or node. */
function measuredObjects(path: string): Access | undefined {
  const [, scope, name, ...rest] =
    /^\/berth\/v1\/usage((?:\/[a-z0-9][-.a-z0-9]*)+)\/?$/.exec(path)?.[1]?.split('/') ?? [];
  const pods = { group: 'metrics.k8s.io', version: 'v1beta1', plural: 'pods' };
  if (scope === 'cluster') return { verb: 'list', path, resource: pods };
  if (name === undefined) return undefined;
  if (scope === 'nodes') return { verb: 'get', path, resource: { ...pods, plural: 'nodes', name } };
  if (scope !== 'namespaces') return undefined;
  const pod = rest[0] === 'pods' ? rest[1] : undefined;
  const resource = { ...pods, namespace: name, ...(pod === undefined ? {} : { name: pod }) };
  return { verb: pod === undefined ? 'list' : 'get', path, resource };
}

/** A user who may read the schemas of the Kubernetes API may read those of Berth's own endpoints. */
function apiSchemas(path: string): Access | undefined {
  return path === '/berth/v1/openapi.json' ? { verb: 'get', path: '/openapi/v3' } : undefined;
}

const verbByMethod: Readonly<Record<string, string>> = {
  GET: 'get',
  HEAD: 'get',
  POST: 'create',
  PUT: 'update',
  PATCH: 'patch',
  DELETE: 'delete',
};

function verbOf(method: string, { name, watched }: ResourcePath, query: Query): string {
  const verb = verbByMethod[method] ?? method.toLowerCase();
  if (watched !== undefined) return verb === 'get' ? 'watch' : verb;
  if (name !== undefined) return verb;
  if (verb === 'get') return queryFlag(query, 'watch') === true ? 'watch' : 'list';
  return verb === 'delete' ? 'deletecollection' : verb;
}

function kindOf(method: string, verb: string, { group, plural, subresource }: ResourcePath): RequestTarget['kind'] {
  if (group === storedBackups.group && plural === storedBackups.plural) return 'longRunning';
  // Loading an image, or pulling it for an inspection, takes as long as the image needs.
  const movesImage = group === nodeImages.group && subresource !== undefined;
  if (verb === 'watch' || movesImage || longRunningSubresources.has(subresource ?? '')) return 'longRunning';
  return method === 'GET' || method === 'HEAD' ? 'readOnly' : 'mutating';
}
