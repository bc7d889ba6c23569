import { createHmac } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Kind, resources } from '@berth/api';
import { hasRestoredStatus } from '@berth/api/backup';
import type { Requester } from '@berth/registry';
import type { Authorize } from '../authz/access.ts';
import type { SavedObjects } from './backup-catalog.ts';
import type { BackupContext, BackupDependencies } from './backup-context.ts';

/** A user with the password of a target can write backups, so statuses are signed with a key that only servers have. */
export async function withStatusSignature({ dataDir }: BackupDependencies, saved: SavedObjects): Promise<SavedObjects> {
  const signed = saved.objects.filter(hasRestoredStatus);
  if (signed.length === 0) return saved;
  const hmac = createHmac('sha256', await readFile(join(dataDir, 'pki', 'ca.key')));
  return {
    ...saved,
    statusSignature: hmac.update(JSON.stringify([saved.namespace.metadata.uid, signed])).digest('hex'),
  };
}

/** The UID of the namespace in which these statuses were stored, if this cluster has signed them. */
export async function statusOrigin({ dependencies }: BackupContext, saved: SavedObjects): Promise<string | undefined> {
  const { statusSignature } = await withStatusSignature(dependencies, saved);
  return saved.statusSignature === statusSignature ? saved.namespace.metadata.uid : undefined;
}

interface StatusRequest {
  readonly context: BackupContext;
  readonly authorize: Authorize;
  readonly requester: Requester;
  readonly into: string;
}

/** Any writer may return a status to the namespace that had it. Every other status needs the permission to write one. */
export async function statusDenial(
  { authorize, context, into, requester }: StatusRequest,
  { group, hasStatus, plural, version }: Kind,
  origin: string | undefined,
): Promise<string | undefined> {
  const present = context.dependencies.cache.of(resources.namespaces).get(into)?.metadata.uid;
  if (!hasStatus || (origin !== undefined && origin === present)) return undefined;
  const resource = { group, version, plural, subresource: 'status', namespace: into };
  if ((await authorize(requester, { verb: 'update', path: '', resource })).allowed) return undefined;
  const from = origin === undefined ? 'a backup that this cluster has not signed' : 'another namespace';
  return `a status from ${from} needs the permission to update "${plural}/status" in ${into}`;
}

/** By UID: why the user may not restore the status of an object. */
export async function deniedStatuses(
  request: StatusRequest,
  saved: SavedObjects,
  readable: SavedObjects['objects'],
): Promise<Readonly<Record<string, string>>> {
  const origin = await statusOrigin(request.context, saved);
  const byKind = Map.groupBy(readable.filter(hasRestoredStatus), ({ apiVersion, kind }) => `${apiVersion} ${kind}`);
  const denied: Record<string, string> = {};
  for (const kind of request.context.dependencies.registry.kinds.all) {
    const alike = byKind.get(`${kind.apiVersion} ${kind.kind}`);
    const denial = alike && (await statusDenial(request, kind, origin));
    if (denial !== undefined) for (const { metadata } of alike ?? []) denied[metadata.uid ?? ''] = denial;
  }
  return denied;
}
