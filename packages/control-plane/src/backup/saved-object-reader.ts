import { ApiError, type ApiObject, badRequest, checkDnsSubdomain, resources } from '@berth/api';
import { hasBackupName, hasRestoredStatus, storedBackups } from '@berth/api/backup';
import { messageOf } from '@berth/world';
import type { Authorize } from '../authz/access.ts';
import { permit } from '../rest/request-hooks.ts';
import type { SavedObjectRequest } from '../rest/server-options.ts';
import { contentDirectory, contentFiles, type SavedObjects } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import { type BackupView, manifestFor, visibleEntries } from './backup-routes.ts';
import { findTarget } from './opened-target.ts';
import { statusDenial, statusOrigin } from './saved-status.ts';

interface SavedResources {
  readonly objects: readonly ApiObject[];
  readonly origin: string | undefined;
  readonly readMs: number;
}

/** A restore sends one request for each object, and restic needs seconds. Beyond these limits, a backup is read again. */
const cachedBackupsMax = 4;
const cachedMs = 60_000;

/** Reads custom resources from backups, with the checks of `storedbackups/restore`. */
export function savedObjectReader(
  context: BackupContext,
  authorize: Authorize,
): (request: SavedObjectRequest) => Promise<ApiObject> {
  const { cache, catchUp, world } = context.dependencies;
  const recent = new Map<string, SavedResources>();
  const cached = async (key: string, load: () => Promise<SavedResources>): Promise<SavedResources> => {
    for (const [each, { readMs }] of recent)
      if (recent.size > cachedBackupsMax || world.clock.monotonicMs() - readMs > cachedMs) recent.delete(each);
    const saved = recent.get(key) ?? (await load());
    recent.set(key, saved);
    return saved;
  };
  const read = async (request: SavedObjectRequest): Promise<ApiObject> => {
    const { kind, name, namespace, signal, snapshot } = request;
    const isAdministrator = await permitRead(authorize, request);
    await catchUp();
    const target = findTarget(cache, request.target, isAdministrator ? undefined : namespace);
    const key = JSON.stringify([
      target.spec.url,
      request.backup,
      snapshot,
      namespace,
      isAdministrator || cache.of(resources.namespaces).get(namespace)?.metadata.uid,
    ]);
    const load = () =>
      savedResources({ context, isAdministrator, namespace, target: context.open(target, signal) }, request);
    // In turn, so that a namespace runs restic only once at a time.
    const { objects, origin } = await context.exclusively(`objects of ${namespace}`, () => cached(key, load));
    const object = objects.find(
      (each) => each.apiVersion === kind.apiVersion && each.kind === kind.kind && each.metadata.name === name,
    );
    if (object === undefined)
      throw new ApiError('NotFound', `the backup has no ${kind.kind} (${kind.apiVersion}) named ${name} with a status`);
    const denial = await statusDenial({ ...request, authorize, context }, kind, origin);
    if (denial !== undefined) throw new ApiError('Forbidden', denial);
    return object;
  };
  return (request) =>
    read(request).catch((error: unknown) => {
      throw error instanceof ApiError ? error : badRequest(messageOf(error));
    });
}

/** Resolves with whether the user may restore this backup in the whole cluster. */
async function permitRead(
  authorize: Authorize,
  { backup, into, kind: { group, plural, version }, namespace, requester }: SavedObjectRequest,
): Promise<boolean> {
  const error = checkDnsSubdomain(namespace);
  if (error !== undefined) throw new Error(`restoreNamespace: ${error}`);
  const resource = { ...storedBackups, version: 'v1', subresource: 'restore', name: backup };
  for (const access of [
    { verb: 'create', resource: { ...resource, namespace } },
    { verb: 'create', resource: { ...resource, namespace: into } },
    { verb: 'list', resource: { group, version, plural, namespace } },
  ])
    await permit(authorize, requester, { attributes: { ...access, path: '' } });
  return (await authorize(requester, { verb: 'create', path: '', resource }, 'cached')).allowed;
}

async function savedResources(
  view: BackupView,
  { backup, namespace, snapshot }: SavedObjectRequest,
): Promise<SavedResources> {
  const { context, target } = view;
  const entry = (await visibleEntries(view)).find((each) => hasBackupName(each, backup) && each.snapshot === snapshot);
  if (entry === undefined)
    throw new ApiError(
      'NotFound',
      `the target ${target.name} has no backup ${JSON.stringify(backup)} with the snapshot ${JSON.stringify(snapshot)}: repeat the restore`,
    );
  await manifestFor(view, entry);
  const saved = JSON.parse(
    await target.catalog.read(entry.snapshot, `/${contentDirectory}/${contentFiles.objects(namespace)}`),
  ) as SavedObjects;
  const readMs = context.dependencies.world.clock.monotonicMs();
  return { objects: saved.objects.filter(hasRestoredStatus), origin: await statusOrigin(context, saved), readMs };
}
