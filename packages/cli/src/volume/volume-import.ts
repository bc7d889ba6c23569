import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { PersistentVolumeClaim, Pod } from '@berth/api';
import { localRestoreSource, type Restore, type RestoreSource, restoreFromAnnotation } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { keptDataLines, stopCompletedJobs } from '@berth/stack';
import { messageOf } from '@berth/world';
import { ApiFailure } from '../client/api-client.ts';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import { archiveLayout, type Layout, layoutLine, nestingWarning } from './archive-layout.ts';
import type { Bytes } from './archive-programs.ts';
import { archivePath, interruption, refusePinClaim, withProgress } from './archive-transfer.ts';
import { decompressed, dockerSource, type ImportSource, pathSource } from './import-sources.ts';
import { startImport } from './import-start.ts';
import { untilRestore } from './local-restores.ts';
import { type ClaimName, claimPath, ifStatus, itemsOf, type VolumeContext } from './volume-access.ts';
import { withClaim } from './volume-names.ts';

export interface ImportFlags {
  readonly namespace?: string;
  readonly from?: string;
  readonly fromVolume?: string;
  readonly size?: string;
  readonly yes?: boolean;
}

/** `berth volume import`. Returns the exit code. */
export async function importVolume(context: VolumeContext, text: string, flags: ImportFlags): Promise<number> {
  const { client } = context;
  const { from, fromVolume, namespace = client.namespace, size } = flags;
  if ((from === undefined) === (fromVolume === undefined))
    throw new Error('expected either --from PATH or --from-volume NAME');
  const remedy = 'Pass its namespace with -n, or create it with --size 10Gi';
  return await withClaim(context, { text, namespace, remedy, creates: size !== undefined }, (shown, name) =>
    importClaim(shown, { name, namespace }, flags),
  );
}

async function importClaim(
  context: VolumeContext,
  { name, namespace }: ClaimName,
  flags: ImportFlags,
): Promise<number> {
  const { client, terminal } = context;
  const { from, fromVolume, size, yes = false } = flags;
  const source = await (fromVolume === undefined ? pathSource(from ?? '') : dockerSource(fromVolume));
  const layout = await source.layout?.((bytes) => withProgress(context, bytes, source.bytes));
  terminal.status('');
  const claim =
    (await client.json<PersistentVolumeClaim>({ path: claimPath({ name, namespace }) }).catch(ifStatus(404))) ??
    (await createClaim(context, { name, namespace }, size));
  refusePinClaim(claim);
  const warning = `The data of claim ${name} will be replaced with ${source.title}, and its pods restart. The present data is set aside on its node.`;
  const mounts = await mountPaths(context, { name, namespace });
  const show = (found: Layout): void => {
    terminal.line(layoutLine(found, name, mounts));
    // The files of a Docker volume are where its containers expect them.
    const nesting = fromVolume === undefined ? nestingWarning(found, mounts) : undefined;
    if (nesting !== undefined) terminal.error(nesting);
  };
  if (layout !== undefined) show(layout);
  const hasData = claim.spec?.volumeName !== undefined;
  const asks = hasData || (layout?.onlyDirectory !== undefined && canAsk(terminal));
  if (asks && !(await confirmed(terminal, hasData ? warning : `Claim ${name} will get ${source.title}.`, yes)))
    return 1;
  await importInto(context, claim, source.layout === undefined ? { ...source, onLayout: show } : source);
  // This names the Jobs that the leader has stopped.
  const past = { metadata: { ...claim.metadata, name } };
  await stopCompletedJobs({ client, terminal }, [{ past, target: { namespace } }], []);
  return 0;
}

/** Where the present pods see the root of the claim. */
async function mountPaths({ client }: VolumeContext, { name, namespace }: ClaimName): Promise<readonly string[]> {
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`;
  const paths = (await itemsOf<Pod>(client, path).catch(noneIfForbidden)).flatMap(({ spec }) => {
    const volumes = (spec.volumes ?? []).filter((volume) => volume.persistentVolumeClaim?.claimName === name);
    return spec.containers
      .flatMap(({ volumeMounts = [] }) => volumeMounts)
      .filter((mount) => !mount.subPath && !mount.subPathExpr && volumes.some((volume) => volume.name === mount.name))
      .map(({ mountPath }) => mountPath);
  });
  return [...new Set(paths)];
}

/** Passes the archive on, and reports its layout as soon as that is known. */
async function* inspected(archive: Bytes, onLayout: (layout: Layout) => void): AsyncGenerator<Uint8Array> {
  const copy = new PassThrough().on('error', () => undefined);
  const read = new AbortController();
  const layout = archiveLayout(copy).then((found) => {
    read.abort();
    if (found !== undefined) onLayout(found);
  });
  try {
    for await (const chunk of archive) {
      if (!read.signal.aborted && !copy.write(chunk)) await once(copy, 'drain', read).catch(() => undefined);
      yield chunk;
    }
  } finally {
    copy.end();
    await layout;
  }
}

function createClaim(
  { client }: VolumeContext,
  { name, namespace }: ClaimName,
  storage: string | undefined,
): Promise<PersistentVolumeClaim> {
  if (storage === undefined)
    throw new Error(
      `claim ${name} does not exist in namespace ${namespace}: pass its namespace with -n, or create it with --size 10Gi`,
    );
  const body = { metadata: { name }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } } };
  return client.json({
    method: 'POST',
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/persistentvolumeclaims`,
    body,
  });
}

/** Resolves when pods can use the data. `placement` limits the node of a claim that has no volume yet. */
export async function importInto(
  context: VolumeContext,
  claim: PersistentVolumeClaim,
  source: ImportSource,
  placement: Pick<RestoreSource, 'needs' | 'placedWith'> = {},
): Promise<void> {
  const { terminal } = context;
  const { name = '', namespace = '', uid = '' } = claim.metadata;
  const text = localRestoreSource(
    { kind: 'upload' },
    { id: randomUUID(), replaces: uid, bytes: source.bytes, ...placement },
  );
  const { restore, untilEnd } = await startImport(context, claim, { name, source: text });
  terminal.line(`restore/${restore.metadata.name} copies ${source.title} into claim ${name}`);
  await untilRestore(context, restore, ({ status }) => status?.phase === 'Staging');
  await upload(context, { name, namespace }, restore, source);
  terminal.line(`restore/${restore.metadata.name} replaces the data, and continues if you stop this command`);
  const completed = await untilRestore(context, restore);
  await untilEnd();
  terminal.line(`claim ${name} has the data of ${source.title}`);
  for (const line of keptDataLines(completed)) terminal.line(line);
}

/** Resolves once the node may have the whole archive. From then on, only the Restore knows the result. */
async function upload(context: VolumeContext, claim: ClaimName, restore: Restore, source: ImportSource): Promise<void> {
  using interrupted = interruption();
  const ended = new AbortController();
  const signal = AbortSignal.any([interrupted.signal, ended.signal]);
  const archive = decompressed(withProgress(context, source.read(signal), source.bytes));
  const stream = Readable.from(source.onLayout === undefined ? archive : inspected(archive, source.onLayout));
  const closed = finished(stream).catch(() => undefined);
  const query = { restore: restore.metadata.name };
  try {
    await context.client.text({ method: 'PUT', path: archivePath(claim), query, stream, signal });
  } catch (error) {
    if (stream.readableEnded && !(error instanceof ApiFailure && error.code < 500)) return;
    const cause: unknown = signal.reason ?? stream.errored ?? error;
    if (!(error instanceof ApiFailure)) await cancel(context, claim, restore);
    throw new Error(`the data of claim ${claim.name} was not changed: ${messageOf(cause)}`, { cause: error });
  } finally {
    ended.abort();
    stream.destroy();
    await closed;
  }
}

/** Spares the next import the node's wait for this archive. The Restore stays, and shows a deploy that it has failed. */
async function cancel({ client }: VolumeContext, claim: ClaimName, { spec }: Restore): Promise<void> {
  const path = `/metadata/annotations/${restoreFromAnnotation.replace('/', '~1')}`;
  const body = [
    { op: 'test', path, value: spec.claims[0]?.source },
    { op: 'remove', path },
  ];
  // Without its archive, the Restore fails in any case.
  await client
    .json({ method: 'PATCH', path: claimPath(claim), contentType: 'application/json-patch+json', body })
    .catch(() => undefined);
}
