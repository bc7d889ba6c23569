import { ApiError, badRequest, checkDnsSubdomain, resources } from '@berth/api';
import {
  type BackupTarget,
  hasBackupName,
  isBackupFinished,
  qualifiedBackupName,
  type StoredBackup,
  storedBackups,
  type VerificationEvent,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { withVerification } from '@berth/controllers';
import { type Query, queryFlag, queryText, type Requester } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Authorize } from '../authz/access.ts';
import type { OpenStreams } from '../http/open-streams.ts';
import { stateOf } from '../http/request-state.ts';
import { ResponseStream } from '../http/response-stream.ts';
import { clientPresence } from '../streams/client-presence.ts';
import { type CatalogEntry, isOfCluster, isWrittenBy, type Manifest, readManifest } from './backup-catalog.ts';
import { backupContents } from './backup-contents.ts';
import type { BackupContext } from './backup-context.ts';
import { listFiles, sendFiles } from './backup-files.ts';
import { backupsInUse, removeBackups } from './backup-removal.ts';
import { verifyBackup } from './backup-verification.ts';
import { imagesToRestore, restoreImages } from './image-restore.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';
import { RequestSlots } from './request-slots.ts';
import { ownWriter, takeOver } from './target-owners.ts';
import { probeTarget } from './target-probe.ts';

export interface BackupRoutesOptions {
  readonly context: BackupContext;
  readonly authorize: Authorize;
  readonly streams: OpenStreams;
}

/** A request for stored backups. RBAC has allowed it for the namespace, or for the whole cluster if there is none. */
interface Call extends BackupRoutesOptions {
  readonly namespace: string | undefined;
  readonly name: string;
  readonly query: Query;
  readonly requester: Requester;
  /** The user has the same permission in the whole cluster. */
  readonly isAdministrator: boolean;
  readonly object: BackupTarget;
  readonly target: OpenedTarget;
  readonly signal: AbortSignal;
}

export type BackupView = Pick<Call, 'context' | 'isAdministrator' | 'namespace' | 'target'>;

const waitingBytesMax = 1024 * 1024;

/** `storedbackups`: lists, verifies, reads and deletes the backups in the target that `?target=` names. */
export function backupRoutes(app: FastifyInstance, options: BackupRoutesOptions): void {
  const slots = new RequestSlots();
  const serve =
    (handle: (call: Call, reply: FastifyReply) => Promise<unknown>) =>
    async (request: FastifyRequest, reply: FastifyReply) => {
      using presence = clientPresence({ reply, server: options });
      try {
        const call = await callOf(options, request, presence.signal);
        if (call.isAdministrator) return await handle(call, reply);
        return await slots.run(call.namespace ?? '', call.signal, () => handle(call, reply));
      } catch (error) {
        throw error instanceof ApiError ? error : badRequest(messageOf(error));
      }
    };
  for (const scope of ['', '/namespaces/:namespace']) {
    const root = `/apis/${storedBackups.group}/v1${scope}/${storedBackups.plural}`;
    app.get(
      root,
      serve(async (call) => ({ items: (await visibleEntries(call)).map((entry) => described(call, entry)) })),
    );
    app.delete(`${root}/:name`, serve(remove));
    app.post(`${root}/:name/verify`, serve(verify));
    if (scope !== '') app.post(`${root}/:name/restore`, serve(read));
  }
  app.post('/berth/v1/backup-target', async (request, reply) => {
    using presence = clientPresence({ reply, server: options });
    const { takeOver: name } = (request.body ?? {}) as { readonly takeOver?: unknown };
    const work =
      typeof name === 'string'
        ? takeTarget(options.context, name, presence.signal)
        : probeTarget(options.context, request.body, presence.signal);
    return await work.catch((error: unknown) => {
      throw badRequest(messageOf(error));
    });
  });
}

async function callOf(options: BackupRoutesOptions, request: FastifyRequest, signal: AbortSignal): Promise<Call> {
  const { authorize, context } = options;
  const { requester, target: requested } = stateOf(request);
  const { attributes } = requested;
  if (requester === undefined || attributes.resource === undefined) throw new Error('the request was not authorized');
  // These are the values that RBAC has seen.
  const { namespace, ...resource } = attributes.resource;
  const error = namespace === undefined ? undefined : checkDnsSubdomain(namespace);
  if (error !== undefined) throw new Error(`namespace: ${error}`);
  const query = request.query as Query;
  await context.dependencies.catchUp();
  const isAdministrator = (await authorize(requester, { ...attributes, resource }, 'cached')).allowed;
  const object = findTarget(
    context.dependencies.cache,
    queryText(query, 'target') ?? 'default',
    isAdministrator ? undefined : namespace,
  );
  const target = context.open(object, signal);
  return {
    ...options,
    namespace,
    name: resource.name ?? '',
    query,
    requester,
    isAdministrator,
    object,
    target,
    signal,
  };
}

/** A namespace sees its own backups and those of the cluster, but nothing of an earlier namespace with its name. */
export async function visibleEntries({
  context,
  isAdministrator,
  namespace,
  target,
}: BackupView): Promise<readonly CatalogEntry[]> {
  const entries = await target.entries();
  if (namespace === undefined) return entries;
  const own = context.dependencies.cache.of(resources.namespaces).get(namespace)?.metadata;
  return entries.filter((entry) => {
    if (isOfCluster(entry))
      return isAdministrator || entry.timeMs >= (parseTime(own?.creationTimestamp ?? '') ?? Number.POSITIVE_INFINITY);
    return entry.namespace === namespace && (isAdministrator || entry.namespaceUid === own?.uid);
  });
}

function described({ isAdministrator, namespace = '' }: Call, entry: CatalogEntry): StoredBackup {
  const {
    isFinal: _isFinal,
    namespaceUid: _namespaceUid,
    superseded: _superseded,
    timeMs: _timeMs,
    uid: _uid,
    writer: _writer,
    ...rest
  } = entry;
  const { images: _images, inconsistentByNamespace, ...stored } = rest;
  if (!isOfCluster(entry) || isAdministrator) return stored;
  // The size of a cluster backup describes other namespaces.
  return { ...stored, volumes: 0, inconsistentVolumes: inconsistentByNamespace?.get(namespace) ?? 0, bytes: 0 };
}

async function findEntry(call: Call, listed?: readonly CatalogEntry[]): Promise<CatalogEntry> {
  const writer = await ownWriter(call.context);
  const named = (listed ?? (await visibleEntries(call)))
    .filter((each) => hasBackupName(each, call.name))
    .toSorted((a, b) => Number(isWrittenBy(a.writer, writer)) - Number(isWrittenBy(b.writer, writer)));
  const ofCluster = named.findLast(isOfCluster);
  const own = call.namespace === undefined ? undefined : named.findLast((each) => !isOfCluster(each));
  if (own !== undefined && ofCluster !== undefined) {
    const choices = [own, ofCluster].map((each) => `${qualifiedBackupName(each)} (${each.time})`);
    throw new ApiError('Conflict', `two backups are named ${call.name}: specify ${choices.join(' or ')}`);
  }
  const entry = own ?? ofCluster;
  if (entry !== undefined) return entry;
  const what = call.namespace === undefined ? 'the cluster' : `the namespace ${call.namespace}`;
  throw new ApiError(
    'NotFound',
    `the target ${call.target.name} has no backup of ${what} named ${JSON.stringify(call.name)}: "berth backup list" shows the backups`,
  );
}

export async function manifestFor(
  { context, isAdministrator, namespace, target }: BackupView,
  entry: CatalogEntry,
): Promise<Manifest> {
  const manifest = await readManifest(target.catalog, entry);
  if (namespace === undefined) return manifest;
  const saved = Object.hasOwn(manifest.namespaces, namespace) ? manifest.namespaces[namespace] : undefined;
  const present = context.dependencies.cache.of(resources.namespaces).get(namespace)?.metadata.uid;
  if (saved !== undefined && (isAdministrator || saved === present)) return manifest;
  throw new ApiError('NotFound', `the backup ${entry.name} does not contain the namespace ${namespace}`);
}

async function contents(call: Call): Promise<unknown> {
  const { authorize, namespace = '', query, requester } = call;
  const into = queryText(query, 'into') ?? namespace;
  const resource = { ...storedBackups, version: 'v1', subresource: 'restore', namespace: into, name: call.name };
  if (!(await authorize(requester, { verb: 'create', path: '', resource })).allowed)
    throw new ApiError(
      'Forbidden',
      `user ${JSON.stringify(requester.user)} may not restore backups into the namespace ${into}`,
    );
  const entries = await visibleEntries(call);
  const entry = await findEntry(call, entries);
  const from = queryText(query, 'claim');
  const claim = from === undefined ? undefined : { from, to: queryText(query, 'as') ?? from };
  const replaces = queryFlag(query, 'replace') === true;
  const request = { ...call, entry, manifest: await manifestFor(call, entry), namespace, into, claim, replaces };
  if (queryFlag(query, 'images') === true) return await restoreImages(request);
  const saved = await backupContents({ ...request, entries, at: queryText(query, 'at') });
  const { images, withheld } = await imagesToRestore(request);
  return {
    ...saved,
    images: images.map(({ spec }) => spec.image),
    replacedImages: images.filter(({ overwrites }) => overwrites).map(({ spec }) => spec.image),
    withheld: [...saved.withheld, ...withheld],
  };
}

/** The files of a backup share the subresource of a restore, and so its permission. */
async function read(call: Call, reply: FastifyReply): Promise<unknown> {
  const files = queryText(call.query, 'files');
  if (files === undefined) return await contents(call);
  if (files !== 'list' && files !== 'download')
    throw new Error(`files: expected list or download, got ${JSON.stringify(files)}`);
  const entry = await findEntry(call);
  const request = { ...call, entry, manifest: await manifestFor(call, entry), namespace: call.namespace ?? '' };
  return files === 'list' ? await listFiles(request) : await sendFiles(request, reply);
}

async function remove(call: Call): Promise<unknown> {
  const { context, namespace, object, target } = call;
  const entry = await findEntry(call);
  if (isOfCluster(entry) && namespace !== undefined)
    throw new ApiError(
      'Forbidden',
      `${entry.name} is a backup of the whole cluster, which cannot be deleted through a namespace`,
    );
  if (object.spec.readOnly === true) throw new Error(`the backup target ${target.name} is read-only`);
  if (backupsInUse(context.dependencies.cache).has(entry.uid))
    throw new Error(`an image or a claim still waits for its data from ${entry.name}`);
  await removeBackups(context, context.writer(), target, [entry]);
  return described(call, entry);
}

async function verify(call: Call, reply: FastifyReply): Promise<FastifyReply> {
  const { cache, world } = call.context.dependencies;
  const entry = await findEntry(call);
  await manifestFor(call, entry);
  reply.hijack();
  const response = new ResponseStream(reply.raw, waitingBytesMax);
  const report = (event: VerificationEvent): void => void response.offer(Buffer.from(`${JSON.stringify(event)}\n`));
  response.open({ 'content-type': 'application/x-ndjson', 'cache-control': 'no-store' });
  try {
    const failures = await verifyBackup({ ...call, entry, report });
    const backup = cache.of(resources.backups).get(`${entry.namespace}/${entry.name}`);
    const isWhole = !isOfCluster(entry) || call.namespace === undefined;
    if (isWhole && backup?.metadata.uid === entry.uid && isBackupFinished(backup))
      await call.context.writer().change(resources.backups, backup, 'status', (now) => ({
        ...now,
        status: withVerification(now.status ?? {}, failures[0], world.clock.wallMs()),
      }));
  } catch (error) {
    report({ kind: 'failed', text: messageOf(error) });
  }
  report({ kind: 'finished' });
  response.end();
  return reply;
}

async function takeTarget(context: BackupContext, name: string, signal: AbortSignal): Promise<object> {
  await context.dependencies.catchUp();
  const object = findTarget(context.dependencies.cache, name);
  const target = context.open(object, signal);
  await context.exclusively(target.catalog.access.url, async () => {
    await target.open(object.spec.repositoryId, { mayCreate: false });
    await takeOver(context, target, await target.list());
  });
  return {};
}
