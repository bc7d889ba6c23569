import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { formatBytes, isNodeReady, resources, type VerificationEvent } from '@berth/api';
import { verifySnapshot } from '@berth/store';
import { messageOf } from '@berth/world';
import { type CatalogEntry, contentDirectory, contentFiles, readManifest, type SavedVolume } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import type { OpenedTarget } from './opened-target.ts';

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
  if (namespace === undefined) await step('the state, the keys and the objects', () => verifyObjects(verification));
  else
    await step('the objects', () =>
      target.catalog.read(entry.snapshot, `/${contentDirectory}/${contentFiles.objects(namespace)}`),
    );
  const isCovered = (volume: { readonly namespace: string }): boolean =>
    (namespace ?? volume.namespace) === volume.namespace;
  for (const volume of manifest.volumes.filter(isCovered)) {
    const { bytes, directory: saved, files, snapshot } = volume;
    const task = { kind: 'verify', repository: target.nodeAccess(volume.namespace), snapshot, saved, bytes } as const;
    await step(`claim ${volume.namespace}/${volume.claim} (${files} files, ${formatBytes(bytes)})`, (progress) =>
      context.dependencies.runOnNode(nodeFor(context, volume), task, signal, progress),
    );
  }
  for (const { claim, namespace: own, reason } of manifest.failed.filter(isCovered))
    await step(`claim ${own}/${claim}`, () => Promise.reject(new Error(`it is not in the backup: ${reason}`)));
  return failures;
}

export async function verifyObjects({
  context,
  entry,
  target,
}: Pick<Verification, 'context' | 'entry' | 'target'>): Promise<void> {
  await using temporary = await context.temporaryDirectory();
  await target.catalog.restore(entry.snapshot, temporary.path);
  const state = join(temporary.path, contentDirectory, contentFiles.state);
  // Backups of a namespace, and of a cluster with etcd, have no such file.
  if (existsSync(state)) await verifySnapshot(state);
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
