import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatBytes, isNodeReady, type PersistentVolumeClaim, resources } from '@berth/api';
import {
  type BackupOmission,
  distinctCopies,
  isPinClaim,
  savedHostDirectory,
  type VerificationEvent,
} from '@berth/api/backup';
import type { VolumeTask } from '@berth/restic';
import { verifySnapshot } from '@berth/store';
import { messageOf } from '@berth/world';
import {
  type CatalogEntry,
  contentDirectory,
  contentFiles,
  readManifest,
  type SavedObjects,
  type SavedVolume,
} from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import { distinctImages, verifyImage } from './backup-images.ts';
import { storedOmissions } from './backup-omissions.ts';
import { followReferences, savedClaims } from './backup-references.ts';
import type { OpenedTarget } from './opened-target.ts';
import { taskOwner } from './task-owner.ts';

export interface Verification {
  readonly context: BackupContext;
  readonly target: OpenedTarget;
  readonly entry: CatalogEntry;
  /** Limits the verification of a cluster backup to one namespace. */
  readonly namespace: string | undefined;
  readonly signal: AbortSignal;
  readonly report: (event: VerificationEvent) => void;
}

/** Restores a backup into temporary directories and compares the files with it. Resolves with the failures. */
export async function verifyBackup(verification: Verification): Promise<readonly string[]> {
  const { context, entry, namespace, report, signal, target } = verification;
  const failures: string[] = [];
  const step = async (title: string, work: (progress: (text: string) => void) => Promise<unknown>): Promise<void> => {
    report({ kind: 'progress', text: title });
    try {
      await work((text) => report({ kind: 'progress', text: `${title}: ${text}` }));
      report({ kind: 'passed', text: title });
    } catch (error) {
      signal.throwIfAborted();
      failures.push(`${title}: ${messageOf(error)}`);
      report({ kind: 'failed', text: `${title}: ${messageOf(error)}` });
    }
  };
  const manifest = await readManifest(target.catalog, entry);
  const claims = new Map<string, readonly PersistentVolumeClaim[]>();
  const omissions: BackupOmission[] = [];
  const readClaims = async (read: (file: string) => Promise<string>): Promise<void> => {
    for (const name of namespace === undefined ? Object.keys(manifest.namespaces) : [namespace]) {
      const saved = JSON.parse(await read(contentFiles.objects(name))) as SavedObjects;
      claims.set(name, savedClaims(saved));
      omissions.push(...storedOmissions(manifest, name, saved.objects));
    }
  };
  if (namespace === undefined)
    await step('the state, the keys and the objects', () => verifyObjects(verification, readClaims));
  else
    await step('the objects', () =>
      readClaims((file) => target.catalog.read(entry.snapshot, `/${contentDirectory}/${file}`)),
    );
  const isCovered = (volume: { readonly namespace: string }): boolean =>
    (namespace ?? volume.namespace) === volume.namespace;
  const copies = new Set(distinctCopies(manifest.volumes));
  for (const volume of manifest.volumes.filter(isCovered)) {
    const { bytes, directory: saved, files, snapshot } = volume;
    const claim = claims.get(volume.namespace)?.find(({ metadata }) => metadata.name === volume.claim);
    const owner = taskOwner(context, volume.namespace);
    const task = {
      kind: 'verify',
      repository: target.nodeAccess(volume.namespace),
      snapshot,
      saved,
      bytes,
      owner,
    } as const;
    const onNode = (each: VolumeTask) => (progress: (text: string) => void) =>
      context.dependencies.runOnNode(nodeFor(context, volume), each, signal, progress);
    if (claim === undefined || !isPinClaim(claim))
      await step(`claim ${volume.namespace}/${volume.claim} (${files} files, ${formatBytes(bytes)})`, onNode(task));
    for (const { path, ...copy } of volume.hostDirectories?.filter((each) => copies.has(each)) ?? [])
      await step(
        `${copy.isFile ? 'file' : 'directory'} ${path} of ${volume.namespace} (${formatBytes(copy.bytes)})`,
        onNode({ kind: 'verify', repository: task.repository, saved: savedHostDirectory, ...copy }),
      );
  }
  for (const image of distinctImages(manifest).filter(isCovered))
    await step(`image ${image.spec.image} (${image.spec.architecture})`, () => verifyImage(verification, image));
  for (const { image, isRequired, reason } of (manifest.missingImages ?? []).filter(isCovered))
    if (isRequired) await step(`image ${image}`, () => Promise.reject(new Error(`it is not in the backup: ${reason}`)));
  const missing = new Map(
    manifest.failed.filter(isCovered).map((each) => [`${each.namespace}/${each.claim}`, each.reason]),
  );
  for (const [name, own] of claims)
    for (const { claim, reason } of await followReferences(verification, manifest, name, own))
      missing.set(`${name}/${claim}`, reason);
  for (const [claim, reason] of missing)
    await step(`claim ${claim}`, () => Promise.reject(new Error(`it is not in the backup: ${reason}`)));
  for (const { message } of omissions) await step('a writable mount', () => Promise.reject(new Error(message)));
  return failures;
}

export async function verifyObjects(
  { context, entry, target }: Pick<Verification, 'context' | 'entry' | 'target'>,
  inspect?: (read: (file: string) => Promise<string>) => Promise<void>,
): Promise<void> {
  await using temporary = await context.temporaryDirectory();
  await target.catalog.restore(entry.snapshot, temporary.path);
  const state = join(temporary.path, contentDirectory, contentFiles.state);
  // Backups of a namespace, and of a cluster with etcd, have no such file.
  if (existsSync(state)) await verifySnapshot(state);
  await inspect?.((file) => readFile(join(temporary.path, contentDirectory, file), 'utf8'));
}

/** Prefers the node that had the data, so that no other one learns the password of the namespace. */
function nodeFor({ dependencies: { cache } }: BackupContext, { node }: SavedVolume): string {
  const ready = cache
    .of(resources.nodes)
    .list()
    .filter(isNodeReady)
    .map(({ metadata }) => metadata.name);
  return ready.includes(node) ? node : (ready[0] ?? node);
}
