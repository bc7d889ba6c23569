import {
  ApiError,
  badRequest,
  FieldErrorList,
  formatTime,
  frozenEncoding,
  invalid,
  type Kind,
  type ObjectMeta,
  type Pod,
  resources,
} from '@berth/api';
import {
  type ChangedPart,
  type ListOptions,
  type Moment,
  type ObjectName,
  parseListOptions,
  queryFlag,
  queryText,
  type StoredBytes,
  type WriteContext,
  type Written,
} from '@berth/registry';
import type { Consistency } from '@berth/store';
import { withoutIssuedToken } from '../../authn/account-secrets.ts';
import { type ApiResponse, successResponse } from '../../http/api-response.ts';
import { stateOf } from '../../http/request-state.ts';
import { type ApiCall, nameOf } from '../api-call.ts';
import { deleteOptions } from '../bodies/delete-options.ts';
import { applyOf, isApply, patchOf } from '../bodies/patch-body.ts';
import { parsedBody } from '../bodies/request-body.ts';
import { changeHistory, objectCauses } from '../history/history-handlers.ts';
import { getConsistency, readConsistency } from '../read-consistency.ts';
import { permit } from '../request-hooks.ts';
import { reserveResponse } from '../request-shares.ts';
import { listResponse, objectResponse } from '../responses/object-response.ts';
import { rejectForce } from './field-manager.ts';
import { restoredObject } from './restored-object.ts';
import { writeContext } from './write-context.ts';

/**
 * The handlers for the standard verbs on objects and collections. Subresources such as `/status` use them with another
 * part.
 */

export async function getObject(call: ApiCall): Promise<ApiResponse> {
  const { kind, query, server } = call;
  const name = objectNameOf(call);
  if (queryFlag(query, 'history') === true) return await changeHistory(call);
  if (queryFlag(query, 'causes') === true) return await objectCauses(call, name);
  const moment = await momentOf(call);
  const { registry } = server;
  const found = await (moment === undefined
    ? registry.read(kind, name, getConsistency(query))
    : registry.history.read(kind, name, moment.revision));
  await reserveResponse(call, found.value.length);
  return objectResponse(moment === undefined ? call : { ...call, moment }, found);
}

export async function listObjects(call: ApiCall): Promise<ApiResponse> {
  if (queryFlag(call.query, 'history') === true) return await changeHistory(call);
  const asked = parseListOptions(call.query);
  const moment = await momentOf(call);
  const options = moment === undefined ? asked : optionsAt(asked, moment);
  const selection = call.scope.select(options);
  const fresh: Consistency = readConsistency(call.query);
  const page = await call.server.registry.list(call.kind, selection, options, fresh);
  await reserveResponse(
    call,
    page.items.reduce((bytes, { value }) => bytes + value.length, 0),
  );
  return listResponse(moment === undefined ? call : { ...call, moment }, page);
}

export async function createObject(call: ApiCall): Promise<ApiResponse> {
  const { kind, path, server } = call;
  const { value: sent, ...text } = parsedBody(call, kind);
  stateOf(call.request).sentName = (sent as { readonly metadata?: ObjectMeta } | null)?.metadata?.name;
  const { value, ...restored } = await restoredObject(call, sent);
  const context = { ...writeContext(call), ...text, ...restored };
  return createdResponse(call, await server.registry.create(kind, path.namespace, value, context));
}

/** The permission to create a Secret does not include reading what the server has written into it. */
function createdResponse(call: ApiCall, created: StoredBytes): ApiResponse {
  return objectResponse(call, withoutIssuedToken(call.kind, created), 201);
}

type SentPart = Exclude<ChangedPart, 'status'>;

export function updateObject(part: SentPart) {
  return async (call: ApiCall): Promise<ApiResponse> => {
    const { kind, server } = call;
    const { value: sent, ...text } = parsedBody(call, kind);
    const { value, ...restored } = await restoredObject(call, sent);
    const context = { ...writeContext(call), ...text, ...restored };
    try {
      const wantsVersion = kind.isCustom === true ? part === 'object' : conditionalKinds.includes(kind);
      const make = (): unknown => (wantsVersion ? versioned(kind, nameOf(call), value) : value);
      const { written } = await server.registry.modify(kind, objectNameOf(call), part, make, context);
      return objectResponse(call, written);
    } catch (error) {
      const creates = part === 'object' && kind.createdByUpdate === true;
      if (!creates || !(error instanceof ApiError) || error.reason !== 'NotFound') throw error;
      return await createMissing(call, value, context, error);
    }
  };
}

/** The built-in kinds that Kubernetes does not replace unconditionally. */
const conditionalKinds: readonly Kind[] = [
  resources.apiServices,
  resources.clusterTrustBundles,
  resources.csiDrivers,
  resources.csiNodes,
  resources.csiStorageCapacities,
  resources.customResourceDefinitions,
  resources.leases,
  resources.mutatingAdmissionPolicies,
  resources.mutatingAdmissionPolicyBindings,
  resources.mutatingWebhookConfigurations,
  resources.podCertificateRequests,
  resources.podDisruptionBudgets,
  resources.runtimeClasses,
  resources.storageVersionMigrations,
  resources.validatingAdmissionPolicies,
  resources.validatingAdmissionPolicyBindings,
  resources.validatingWebhookConfigurations,
  resources.volumeAttachments,
];

/** For kinds whose PUT must name the version that it replaces. */
function versioned(kind: Kind, name: string, sent: unknown): unknown {
  const { resourceVersion = '' } = (sent as { readonly metadata?: ObjectMeta } | null)?.metadata ?? {};
  if (resourceVersion !== '' && resourceVersion !== '0') return sent;
  const errors = new FieldErrorList();
  errors.within('metadata', () => errors.invalid('resourceVersion', 0, 'must be specified for an update'));
  throw invalid(kind, name, errors.errors);
}

/** Creates an object on PUT. As in Kubernetes, the resourceVersion of the deleted object is ignored. */
async function createMissing(
  call: ApiCall,
  sent: unknown,
  context: WriteContext,
  missing: ApiError,
): Promise<ApiResponse> {
  const name = nameOf(call);
  const { metadata = {}, ...rest } = (sent ?? {}) as { readonly metadata?: ObjectMeta };
  const { resourceVersion: _version, ...given } = metadata ?? {};
  // With a uid, the request refers only to that deleted object.
  if ((given.uid ?? '') !== '') throw missing;
  if ((given.name ?? name) !== name)
    throw badRequest(`the name of the object (${given.name}) does not match the name on the URL (${name})`);
  await permitCreation(call);
  const value = { ...rest, metadata: { ...given, name } };
  const { path, server } = call;
  return createdResponse(call, await server.registry.create(call.kind, path.namespace, value, context));
}

/** An update or an apply that creates the object also needs the permission to `create`, as in Kubernetes. */
async function permitCreation({ request, requester, server }: ApiCall): Promise<void> {
  await permit(server.authorize, requester, { attributes: { ...stateOf(request).target.attributes, verb: 'create' } });
}

export function patchObject(part: SentPart) {
  return async (call: ApiCall): Promise<ApiResponse> => {
    if (isApply(call)) return await applyPatch(call, part);
    rejectForce(call);
    const { repeatedKeys, ...patch } = patchOf(call);
    const context = { ...writeContext(call), repeatedKeys };
    const { written } = await call.server.registry.patch(call.kind, objectNameOf(call), part, patch, context);
    return objectResponse(call, written);
  };
}

/** Server-side apply: the body is the field manager's complete intent for the object. */
async function applyPatch(call: ApiCall, part: SentPart): Promise<ApiResponse> {
  const { kind, server } = call;
  const { context, patch } = applyOf(call);
  const name = objectNameOf(call);
  const { written, isNew } = await server.registry.apply(
    kind,
    name,
    part,
    { ...patch, permitCreation: () => permitCreation(call) },
    context,
  );
  return isNew ? createdResponse(call, written) : objectResponse(call, written);
}

/**
 * Returns the object if it is only marked for deletion. Otherwise returns the object or a Success status, depending on
 * the kind.
 */
export async function deleteObject(call: ApiCall): Promise<ApiResponse> {
  const { request, dryRun } = deleteOptions(call);
  const outcome = await call.server.registry.delete(call.kind, objectNameOf(call), request, writeContext(call, dryRun));
  if (outcome.kind !== 'deleted') return objectResponse(call, outcome.written);
  if (call.kind.deleteReturnsObject === true) return objectResponse(call, asDeleted(call, outcome.written));
  const { group, plural } = call.kind;
  const { uid } = outcome.written.object().metadata;
  return successResponse(200, { name: nameOf(call), ...(group === '' ? {} : { group }), kind: plural, uid });
}

/** Kubernetes marks a pod for deletion even when it removes it immediately, and the response shows that. */
function asDeleted({ kind, server }: ApiCall, written: Written): StoredBytes {
  const object = written.object();
  const { deletionGracePeriodSeconds, deletionTimestamp, generation } = object.metadata;
  if (kind.deletion?.graceSeconds === undefined || deletionGracePeriodSeconds === 0) return written;
  const metadata = {
    ...object.metadata,
    deletionTimestamp: formatTime(server.world.clock.wallMs()),
    deletionGracePeriodSeconds: 0,
    ...(generation === undefined || deletionTimestamp !== undefined ? {} : { generation: generation + 1 }),
  };
  return { value: frozenEncoding(kind, { ...object, metadata }).value, modRevision: written.modRevision };
}

/** Deletes the selected objects one by one and returns them. */
export async function deleteCollection(call: ApiCall): Promise<ApiResponse> {
  const options = parseListOptions(call.query);
  const { request, dryRun } = deleteOptions(call);
  const selection = call.scope.select(options);
  const page = await call.server.registry.deleteAll(call.kind, selection, options, request, writeContext(call, dryRun));
  return listResponse(call, page);
}

export function objectNameOf(call: ApiCall): ObjectName {
  return { name: nameOf(call), ...placeOf(call) };
}

function placeOf({ path: { namespace } }: ApiCall): { readonly namespace?: string } {
  return namespace === undefined ? {} : { namespace };
}

/** The pod that a request for one of its sub-resources names. */
export async function podOf(call: ApiCall): Promise<Pod> {
  const pod = await call.server.registry.read(resources.pods, objectNameOf(call), getConsistency(call.query));
  return pod.object();
}

/** Resolves `at=REVISION` or `at=TIME` to a point in history. Undefined if the current state is requested. */
async function momentOf({ query, scope, server }: ApiCall): Promise<Moment | undefined> {
  const at = queryText(query, 'at');
  if (at === undefined) return undefined;
  if (queryText(query, 'resourceVersion') !== undefined)
    throw badRequest('at: cannot be combined with resourceVersion');
  const moment = await server.registry.history.moment(at, readConsistency(query));
  const limit = await scope.limitAfter(moment.revision);
  if (limit !== undefined) throw limit.error;
  return moment;
}

/** A continue token already contains the revision of the first page. */
function optionsAt(options: ListOptions, { revision }: Moment): ListOptions {
  return options.continue === undefined
    ? { ...options, resourceVersion: revision, resourceVersionMatch: 'Exact' }
    : options;
}
