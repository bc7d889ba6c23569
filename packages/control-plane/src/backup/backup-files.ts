import { posix } from 'node:path';
import { ApiError, type BackupFile, type BackupFileList, badRequest, isWithin } from '@berth/api';
import { type Query, queryText } from '@berth/registry';
import type { FastifyReply } from 'fastify';
import { ResponseStream } from '../http/response-stream.ts';
import { contentDirectory, contentFiles, type SavedObjects } from './backup-catalog.ts';
import type { ContentsRequest } from './backup-contents.ts';
import { requireHostAccess } from './host-directory-access.ts';
import { type MountCopy, mountAt, savedMounts } from './saved-mounts.ts';

export interface FilesRequest extends Omit<ContentsRequest, 'claim' | 'into' | 'replaces'> {
  readonly query: Query;
  readonly isAdministrator: boolean;
}

interface Located {
  /** The requested path in the container. */
  readonly path: string;
  /** Where that path is. Undefined above the saved mounts. */
  readonly copy: MountCopy | undefined;
  readonly mounts: readonly string[];
}

/** A list leaves out further entries of a directory, and says so. */
const listedFilesMax = 10_000;

/** `storedbackups/restore?files=list`. */
export async function listFiles(request: FilesRequest): Promise<BackupFileList> {
  const { entry, namespace, target } = request;
  const { copy, mounts, path } = await locate(request);
  if (copy === undefined) return { time: entry.time, items: [], isTruncated: false, mounts };
  // One more entry shows that the list is incomplete, and one is the directory itself.
  const files = (await target.volumes(namespace).list(copy.snapshot, copy.path, listedFilesMax + 2)).map(
    (file): BackupFile => ({ ...file, path: path + file.path.slice(copy.path.length) }),
  );
  const found = files.find((file) => file.path === path);
  if (found === undefined)
    throw new ApiError(
      'NotFound',
      `the backup ${entry.name} has no file or directory ${path}: "berth backup files" lists its parent, and follows no symbolic link`,
    );
  const items = found.type === 'directory' ? files.filter((file) => file !== found) : files;
  const { inconsistency = '', isConsistent } = copy.volume;
  return {
    time: entry.time,
    found: { ...found, archivePath: copy.path.slice(1) },
    items: items.slice(0, listedFilesMax),
    isTruncated: items.length > listedFilesMax,
    mounts,
    ...(isConsistent === false && { inconsistency }),
  };
}

/** `storedbackups/restore?files=download`: the bytes of a file, or the contents of a directory as a tar archive. */
export async function sendFiles(request: FilesRequest, reply: FastifyReply): Promise<FastifyReply> {
  const { copy, path } = await locate(request);
  if (copy === undefined) throw badRequest(`path: ${path} is in none of the service's saved mounts`);
  const stream = request.target.volumes(request.namespace).readStream(copy.snapshot, copy.path.slice(1));
  const chunks: AsyncIterator<Buffer> = stream[Symbol.asyncIterator]();
  // Until the first byte, a failure can still be reported with its cause.
  let chunk = await chunks.next();
  reply.hijack();
  const response = new ResponseStream(reply.raw, 0);
  response.open({ 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
  try {
    while (chunk.done !== true && !response.isGone && (await response.send(chunk.value))) chunk = await chunks.next();
  } catch {
    // The client sees that the response is incomplete.
  }
  if (chunk.done === true) response.end();
  else response.abort();
  stream.destroy();
  return reply;
}

/** Rejects unless the user could also get these files with a restore. */
async function locate(request: FilesRequest): Promise<Located> {
  const { context, entry, isAdministrator, manifest, namespace, query, target } = request;
  await requireRestorePermission(request);
  const [stack = '', service = '', given = '/'] = ['stack', 'service', 'path'].map((name) => queryText(query, name));
  if (!given.startsWith('/') || given.includes('\0'))
    throw badRequest(`path: expected an absolute path in the container, got ${JSON.stringify(given)}`);
  const path = posix.resolve(given);
  const file = `/${contentDirectory}/${contentFiles.objects(namespace)}`;
  const { objects } = JSON.parse(await target.catalog.read(entry.snapshot, file)) as SavedObjects;
  const volumes = manifest.volumes.filter((each) => each.namespace === namespace);
  const services = savedMounts(objects, volumes, stack);
  const all = services.get(service);
  const lacks = (text: string) => new ApiError('NotFound', `the backup ${entry.name} has no ${text}`);
  if (services.size === 0) throw lacks(`stack ${JSON.stringify(stack)} in the namespace ${namespace}`);
  if (all === undefined)
    throw lacks(`service ${JSON.stringify(service)}: the stack had ${[...services.keys()].toSorted().join(', ')}`);
  const saved = all.flatMap((each) => (each.copy === undefined ? [] : each.path)).toSorted();
  const mounts = saved.filter((each) => each !== path && (path === '/' || isWithin(path, each)));
  const mount = mountAt(all, path);
  if (mount?.copy === undefined) {
    if (mounts.length > 0) return { path, copy: undefined, mounts };
    const failed = manifest.failed.find((each) => each.namespace === namespace && each.claim === mount?.claim);
    const others = saved.length === 0 ? 'no mount of the service' : `only ${saved.join(', ')}`;
    const partial = manifest.failed.some((each) => each.namespace === namespace) ? ', because it is incomplete' : '';
    throw lacks(`files at ${path}: ${failed?.reason ?? `it includes ${others}${partial}`}`);
  }
  const { copy } = mount;
  if (copy.hostPath !== undefined && !isAdministrator)
    await requireHostAccess(context, { claim: copy.volume.claim, namespace }, [copy.hostPath]);
  return { path, copy: { ...copy, path: copy.path + path.slice(mount.path.length) }, mounts };
}

/** `storedbackups/restore` alone gives only the objects. The data of a backup needs a Restore. */
async function requireRestorePermission({ authorize, namespace, requester }: FilesRequest): Promise<void> {
  const resource = { group: 'berth.dev', version: 'v1', plural: 'restores', namespace };
  if ((await authorize(requester, { verb: 'create', path: '', resource })).allowed) return;
  throw new ApiError(
    'Forbidden',
    `user ${JSON.stringify(requester.user)} may not create restores in the namespace ${namespace}, and therefore may not read the files in its backups`,
  );
}
