import { hash } from 'node:crypto';
import {
  ApiError,
  type ApiObject,
  awaitedOwners,
  badRequest,
  decodeObject,
  type Job,
  type ObjectMeta,
  type OwnerReference,
  resources,
  seededUid,
} from '@berth/api';
import { hasRestorableResult, isCustomResource } from '@berth/api/backup';
import { isStorableName, queryFlag, queryText, type WriteContext } from '@berth/registry';
import { clientPresence } from '../../streams/client-presence.ts';
import type { ApiCall } from '../api-call.ts';
import { ReadScope } from '../read-scope.ts';
import { permit } from '../request-hooks.ts';

/** Each owner costs a read. A restore of an object with more is rejected. */
const ownersMax = 1_000;

/**
 * What a creation or an update with `restore=true` writes. Field managers and owners come from the body, as any writer
 * may set them. With a source, everything but the metadata comes from there, so a status is only ever stored with the
 * name and the spec that it had.
 */
export async function restoredObject(
  call: ApiCall,
  sent: unknown,
): Promise<{ readonly value: unknown } & Pick<WriteContext, 'restore'>> {
  const { kind, path, query } = call;
  if (queryFlag(query, 'restore') !== true) return { value: sent };
  if (path.subresource !== undefined)
    throw badRequest(`restore: is for whole objects, got the subresource ${path.subresource}`);
  const decoded = decodeObject(kind, sent).object as ApiObject;
  const { metadata: given } = decoded;
  const name = path.name ?? given.name ?? '';
  if (name === '' || !isStorableName(name))
    throw badRequest(`metadata.name: a restore needs the name of the object, got ${JSON.stringify(name)}`);
  const seed = queryText(query, 'restoreSeed');
  const identity = { apiVersion: kind.apiVersion, kind: kind.kind, name };
  const uid = seed ? seededUid(identity, path.namespace, seed, (text) => hash('sha256', text)) : undefined;
  const source = isCustomResource(kind) && kind.isCustom === true ? await sourceOf(call, name) : undefined;
  const metadata = { ...given, ownerReferences: await remainingOwners(call, given) };
  const isNewJob = path.name === undefined && kind.resource === resources.jobs.resource;
  const keepsStatus = source !== undefined || (isNewJob && hasRestorableResult(decoded as Job));
  const cancelsDeletion = await isLastingClaim(call);
  return {
    value: { ...(structuredClone(source) ?? (sent as object)), metadata },
    restore: { uid, cancelsDeletion, ...(keepsStatus && { statusGeneration: source?.metadata.generation ?? 1 }) },
  };
}

/** Nothing happens to a deleted claim while a pod uses it, so its deletion can be cancelled unless its namespace ends. */
async function isLastingClaim({ kind, path: { name, namespace = '' }, server }: ApiCall): Promise<boolean> {
  if (kind.resource !== resources.persistentVolumeClaims.resource || name === undefined) return false;
  const home = await server.registry.read(resources.namespaces, { name: namespace }, { kind: 'linearizable' });
  return home.object().metadata.deletionTimestamp === undefined;
}

async function sourceOf(call: ApiCall, name: string): Promise<ApiObject | undefined> {
  const { kind, path, query, requester, server } = call;
  const at = queryText(query, 'restoreAt');
  if (at !== undefined) return await pastObject(call, name, at);
  const backup = queryText(query, 'restoreBackup');
  if (backup === undefined) return undefined;
  if (server.savedObject === undefined || path.namespace === undefined)
    throw badRequest('restoreBackup: only namespaced objects of a real cluster can be restored from a backup');
  using presence = clientPresence(call);
  const snapshot = queryText(query, 'restoreSnapshot') ?? '';
  const target = queryText(query, 'restoreTarget') ?? 'default';
  const namespace = queryText(query, 'restoreNamespace') ?? path.namespace;
  return await server.savedObject({
    requester,
    target,
    backup,
    snapshot,
    namespace,
    into: path.namespace,
    kind,
    name,
    signal: presence.signal,
  });
}

/** Reads with the same checks as a GET with `at`. */
async function pastObject(
  { kind, path: { namespace }, requester, server }: ApiCall,
  name: string,
  at: string,
): Promise<ApiObject | undefined> {
  const place = { name, ...(namespace !== undefined && { namespace }) };
  const access = {
    verb: 'get',
    path: '',
    resource: { group: kind.group, version: kind.version, plural: kind.plural, ...place },
  };
  const decision = await permit(server.authorize, requester, { attributes: access });
  const { history } = server.registry;
  const { revision } = await history.moment(at, { kind: 'linearizable' });
  const limit = await new ReadScope(server, { requester, kind, access, decision }).limitAfter(revision);
  if (limit !== undefined) throw limit.error;
  return (await history.read(kind, place, revision)).object();
}

/** Omits the owners because of which the garbage collector would delete the object. */
async function remainingOwners(
  call: ApiCall,
  { annotations, ownerReferences = [] }: ObjectMeta,
): Promise<readonly OwnerReference[]> {
  if (ownerReferences.length > ownersMax)
    throw badRequest(`metadata.ownerReferences: a restore allows at most ${ownersMax}, got ${ownerReferences.length}`);
  const awaited = new Set(awaitedOwners(annotations));
  const remaining: OwnerReference[] = [];
  for (const owner of ownerReferences) if (awaited.has(owner.uid) || (await exists(call, owner))) remaining.push(owner);
  return remaining;
}

async function exists(
  { path: { namespace }, server: { registry } }: ApiCall,
  { apiVersion = '', kind: kindName, name = '', uid }: Partial<OwnerReference>,
): Promise<boolean> {
  const group = apiVersion.replace(/\/?[^/]*$/, '');
  const kind = registry.kinds.all.find((each) => each.kind === kindName && each.group === group);
  if (kind === undefined || name === '' || !isStorableName(name) || (kind.namespaced && namespace === undefined))
    return false;
  const place = { name, ...(kind.namespaced && { namespace: namespace ?? '' }) };
  try {
    const { metadata } = (await registry.read(kind, place, { kind: 'linearizable' })).object();
    return metadata.uid === uid && metadata.deletionTimestamp === undefined;
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'NotFound') return false;
    throw error;
  }
}
