import { componentStatus, type Kind, methodNotAllowed, notFound, routeNotFound, type Verb } from '@berth/api';
import { isStorableName, type Query } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ApiResponse } from '../http/api-response.ts';
import { warningHeader } from '../http/header-text.ts';
import { stateOf } from '../http/request-state.ts';
import type { ResourcePath } from '../http/resource-path.ts';
import { type ApiCall, formatOf } from './api-call.ts';
import { receiveBody } from './bodies/received-body.ts';
import { isLarge, largeText } from './bodies/request-body.ts';
import { podAttach, podExec } from './connections/exec-handlers.ts';
import { podLog } from './connections/pod-log.ts';
import { podPortForward } from './connections/port-forward-handler.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import { componentStatuses } from './health-routes.ts';
import { bindNamed, bindPosted, evict, finalize } from './objects/action-handlers.ts';
import {
  createObject,
  deleteCollection,
  deleteObject,
  getObject,
  listObjects,
  patchObject,
  updateObject,
} from './objects/object-handlers.ts';
import { reviewHandlers } from './objects/review-handlers.ts';
import { getScale, patchScale, updateScale } from './objects/scale-handlers.ts';
import { createToken } from './objects/token-handler.ts';
import { ReadScope } from './read-scope.ts';
import { send } from './responses/error-response.ts';
import { inAcceptedEncoding } from './responses/protobuf-response.ts';
import { watchObjects } from './watch/watch-handler.ts';

type Handler = (call: ApiCall) => Promise<ApiResponse>;
type Handlers = Readonly<Partial<Record<string, Handler>>>;

/** The handlers for a collection such as `…/pods`, by verb. */
const collection: Handlers = {
  list: listObjects,
  watch: watchObjects,
  create: createObject,
  deletecollection: deleteCollection,
};

/** The handlers for an object such as `…/pods/web-1`. */
const object: Handlers = {
  get: getObject,
  update: updateObject('object'),
  patch: patchObject('object'),
  delete: deleteObject,
};

/** The handlers for `…/pods/web-1/NAME`, used if the kind lists the subresource. */
const subresources: Readonly<Record<string, Handlers>> = {
  status: { get: getObject, update: updateObject('status-and-labels'), patch: patchObject('status-and-labels') },
  approval: { get: getObject, update: updateObject('status-and-labels'), patch: patchObject('status-and-labels') },
  ephemeralcontainers: {
    get: getObject,
    update: updateObject('ephemeralcontainers'),
    patch: patchObject('ephemeralcontainers'),
  },
  resize: { get: getObject, update: updateObject('resize'), patch: patchObject('resize') },
  scale: { get: getScale, update: updateScale, patch: patchScale },
  log: { get: podLog },
  exec: { get: podExec, create: podExec },
  attach: { get: podAttach, create: podAttach },
  portforward: { get: podPortForward, create: podPortForward },
  binding: { create: bindNamed },
  eviction: { create: evict },
  finalize: { update: finalize },
  token: { create: createToken },
};

/** Serves all kinds below `/api` and `/apis`. The kind is looked up for each request. */
export function resourceRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', receiveBody(server.limits.bodyBytes));
  const serve = async (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply | undefined> => {
    const { decision, holds, target, requester } = stateOf(request);
    if (target.path === undefined || requester === undefined || decision === undefined) throw routeNotFound();
    using _work = holds.retain();
    const warnings = warningHeader(reply);
    using _large = isLarge(request) ? server.largeBodies.begin() : undefined;
    const text = isLarge(request) ? await largeText(server, request) : undefined;
    const kind = kindAt(server, target.path);
    const call: ApiCall = {
      server,
      path: target.path,
      kind,
      query: request.query as Query,
      requester,
      scope: new ReadScope(server, { requester, kind, access: target.attributes, decision }),
      request,
      reply,
      ...(text === undefined ? {} : { largeText: text }),
      warn: (message) => warnings.add(message),
    };
    if (call.kind.deprecated !== undefined) call.warn(call.kind.deprecated);
    const { verb } = target.attributes;
    if (request.method === 'HEAD')
      throw methodNotAllowed({ group: call.kind.group, resource: call.kind.plural }, 'HEAD');
    const handler = handlerFor(call, verb);
    // Before anything is changed: 406 must not come after a write.
    if (request.method !== 'GET' && target.kind !== 'longRunning') formatOf(call);
    send(reply, inAcceptedEncoding(call, await handler(call)));
    // Returning the reply makes Fastify wait for the end of its stream.
    return reply.sent ? undefined : reply;
  };
  const method = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'];
  app.route({ method, url: '/api/:version/*', handler: serve });
  app.route({ method, url: '/apis/:group/:version/*', handler: serve });
}

function kindAt(server: HandlerDependencies, path: ResourcePath): Kind {
  const binding = path.plural === 'bindings' && path.group === '' ? 'pods' : path.plural;
  const kind = server.registry.kinds.at(path.group, path.version, binding);
  if (kind === undefined) throw routeNotFound(otherVersion(server, path));
  const everywhere = path.namespace === undefined && path.name === undefined;
  if (kind.namespaced ? path.namespace === undefined && !everywhere : path.namespace !== undefined)
    throw routeNotFound();
  return kind;
}

/** Tells a client that requests a version which Kubernetes has removed which version to use. */
function otherVersion({ registry }: HandlerDependencies, { group, plural, version }: ResourcePath): string | undefined {
  const served = registry.kinds.all.find(
    (kind) => kind.plural === plural && (kind.group === group || group === 'extensions'),
  );
  if (served === undefined) return undefined;
  const asked = group === '' ? version : `${group}/${version}`;
  return `${asked} is not served for ${plural}, use ${served.apiVersion}`;
}

function handlerFor({ kind, path }: ApiCall, verb: string): Handler {
  const resource = { group: kind.group, resource: kind.plural };
  if (path.plural === 'bindings') {
    if (verb === 'create' && path.namespace !== undefined) return bindPosted;
    throw methodNotAllowed({ group: '', resource: 'bindings' }, verb);
  }
  if (path.name !== undefined && !(isStorableName(path.name) && isStorableName(path.namespace ?? 'any')))
    throw notFound(resource, path.name);
  if (path.watched !== undefined && verb !== 'watch') throw methodNotAllowed(resource, verb);
  const { subresource } = path;
  if (subresource === undefined) {
    const review = verb === 'create' ? reviewHandlers[kind.resource] : undefined;
    const own = kind.resource === componentStatus.resource ? componentStatuses : review;
    const handler = own ?? (path.name === undefined ? collection : object)[verb];
    const placeless = verb === 'create' && kind.namespaced && path.namespace === undefined;
    if (placeless && kind.isCustom === true) throw routeNotFound();
    const allowed = kind.verbs.includes(verb as Verb) && !placeless;
    if (handler === undefined || !allowed) throw methodNotAllowed(resource, verb);
    return handler;
  }
  const served = kind.subresources.find((candidate) => candidate.name === subresource);
  const handlers = subresources[subresource];
  if (served === undefined || handlers === undefined) throw routeNotFound();
  const handler = handlers[verb];
  if (handler === undefined) throw methodNotAllowed({ ...resource, resource: `${kind.plural}/${subresource}` }, verb);
  return handler;
}
