import { createHmac } from 'node:crypto';
import { existsSync } from 'node:fs';
import { Readable } from 'node:stream';
import { resources } from '@berth/api';
import {
  type Backup,
  type BackupTarget,
  clusterBackupNamespace,
  type RestoreSource,
  targetLocation,
  targetReadObstacle,
  targetWriteObstacle,
} from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';
import { Repository, type RepositoryAccess, ResticError, type ResticHost, SpaceReserve } from '@berth/restic';
import {
  type CatalogEntry,
  type CatalogListing,
  catalogUrl,
  entriesOf,
  ownersOf,
  type RepositoryContent,
  type SavedVolume,
  volumesUrl,
} from './backup-catalog.ts';

/** A backup target with its password and credentials. Its operations stop when the signal is aborted. */
export class OpenedTarget {
  readonly name: string;
  readonly access: RepositoryAccess;
  /** The repository `cluster`. Only servers get its password. */
  readonly catalog: Repository;
  /** Only a directory has one. */
  readonly reserve: SpaceReserve | undefined;
  readonly #host: ResticHost;
  readonly #signal: AbortSignal;

  constructor(name: string, access: RepositoryAccess, host: ResticHost, signal: AbortSignal) {
    this.name = name;
    this.access = access;
    this.reserve = this.isDirectory ? new SpaceReserve(`${access.url}/berth-reserve`) : undefined;
    this.catalog = new Repository(host, { ...access, url: catalogUrl(access.url) }, signal, this.reserve);
    this.#host = host;
    this.#signal = signal;
  }

  named(name: string): OpenedTarget {
    return new OpenedTarget(name, this.access, this.#host, this.#signal);
  }

  get isDirectory(): boolean {
    return targetLocation(this.access.url)?.kind === 'directory';
  }

  /** Why a directory may work on one machine and not on another; empty for other targets. */
  get sharingAdvice(): string {
    return this.isDirectory
      ? `. A directory target must be the same file system on every server and node: mount it at ${this.access.url} everywhere, or use SFTP or S3`
      : '';
  }

  /**
   * Returns the ID of the repository `cluster`. It is created only if no ID is known, so that an unmounted disk or
   * another machine's directory of the same name never gets a second one.
   */
  async open(knownId: string | undefined, { mayCreate }: { readonly mayCreate: boolean }): Promise<string> {
    const id = await this.catalog.id().catch(async (error: unknown) => {
      // restic creates a bucket with the repository, if its key may. Otherwise the missing bucket is the cause.
      if (isFailure(error, 'no-bucket') && knownId === undefined && mayCreate)
        return await this.catalog.create().catch(() => Promise.reject(error));
      if (!isFailure(error, 'no-repository')) throw error;
    });
    if (id !== undefined && (knownId ?? id) === id) return id;
    const { url } = this.catalog.access;
    if (id !== undefined || knownId !== undefined)
      throw new Error(
        `${url} ${id === undefined ? 'has no repository' : 'has another repository than before'}${this.sharingAdvice}. To start a new repository, delete the BackupTarget and set it again`,
      );
    if (!mayCreate) throw new Error(`there is no repository at ${url}`);
    if (this.isDirectory && !existsSync(this.access.url))
      throw new Error(`the directory ${this.access.url} does not exist: create or mount it`);
    return await this.catalog.create();
  }

  async entries(): Promise<readonly CatalogEntry[]> {
    return (await this.list()).entries;
  }

  async list(): Promise<CatalogListing> {
    const snapshots = await this.catalog.snapshots();
    return { entries: entriesOf(snapshots, this.name), owners: ownersOf(snapshots) };
  }

  /** The repository of a namespace's volumes, or of their archived log, opened with the target's password. */
  volumes(namespace: string, content: RepositoryContent = 'volumes'): Repository {
    return new Repository(
      this.#host,
      { ...this.access, url: volumesUrl(this.access.url, namespace, content) },
      this.#signal,
      this.reserve,
    );
  }

  /**
   * What a node gets: a second password, which opens the volumes of this namespace and nothing else. If the target has
   * keys for nodes, it gets only those.
   */
  nodeAccess(namespace: string, content: RepositoryContent = 'volumes'): RepositoryAccess {
    const { nodeAccessKeyId, nodeSecretAccessKey = '', ...common } = this.access.credentials;
    const keys = nodeAccessKeyId && { accessKeyId: nodeAccessKeyId, secretAccessKey: nodeSecretAccessKey };
    const { url } = this.volumes(namespace, content).access;
    return { url, password: this.#digest(['volumes', namespace]), credentials: { ...common, ...keys } };
  }

  /**
   * Stores a snapshot in this namespace with the nodes' keys, and tries to delete it with them. Rejects if they cannot
   * store it, or leave their lock behind.
   */
  async canNodesDelete(namespace: string): Promise<boolean> {
    await this.prepareVolumes(namespace);
    const [own, forNodes] = [
      this.volumes(namespace),
      new Repository(this.#host, this.nodeAccess(namespace), this.#signal),
    ];
    // Keys that an earlier test has refused may have left one.
    await own.removeLocks();
    const snapshot = await forNodes.backupStream(Readable.from(['probe']), 'probe', 'probe');
    if (await own.removeLocks()) throw new Error('they cannot delete the files below locks/');
    await forNodes.forget(snapshot).catch((error: unknown) => {
      if (!isFailure(error, 'denied')) throw error;
    });
    const left = (await own.snapshots()).map(({ id }) => id);
    await own.remove(left);
    return !left.some((id) => id.startsWith(snapshot));
  }

  /** Checks the repository of a namespace's volumes. Creates it, or adds the nodes' password, if necessary. */
  async prepareVolumes(namespace: string, content: RepositoryContent = 'volumes'): Promise<void> {
    const forNodes = this.nodeAccess(namespace, content);
    const own = this.volumes(namespace, content);
    try {
      const repository = new Repository(this.#host, forNodes, this.#signal);
      // Nodes keep writing to the repository of a log, which would fail a check.
      await (content === 'log' ? repository.id() : repository.check());
    } catch (error) {
      if (!(error instanceof ResticError) || !['no-repository', 'wrong-password'].includes(error.failure)) throw error;
      if (error.failure === 'no-repository') await own.create();
      else await own.check();
      await own.addPassword(forNodes.password);
    }
  }

  /** Rejects unless the repository of the namespace is intact and has these copies. It does not read their data. */
  async checkVolumes(namespace: string, volumes: readonly SavedVolume[]): Promise<void> {
    const repository = this.volumes(namespace);
    await repository.check();
    const ids = new Set((await repository.snapshots()).map(({ id }) => id));
    const lost = volumes.find((volume) =>
      [volume, ...(volume.hostDirectories ?? [])].some(({ snapshot }) => !ids.has(snapshot)),
    );
    if (lost !== undefined)
      throw new Error(
        `the repository ${repository.access.url} is damaged: the snapshot of claim ${lost.claim} is missing`,
      );
  }

  /** Anyone who may write a claim can annotate it, so a source counts only for the claim that a server signed it for. */
  signature(source: Omit<RestoreSource, 'signature'>, namespaceUid: string, claim: string): string {
    const { backupUid, bytes, directory, id, namespace, replaces, snapshot } = source;
    return this.#digest([
      'restore',
      namespaceUid,
      claim,
      id,
      backupUid,
      namespace,
      snapshot,
      directory,
      bytes,
      replaces,
      // A server of 0.3.0 computes another signature, so it refuses a source whose directories it would ignore.
      ...(source.hostDirectories ? [JSON.stringify([source.groupId, source.hostDirectories])] : []),
      ...(source.log ? [source.log] : []),
    ]);
  }

  #digest(parts: readonly unknown[]): string {
    return createHmac('sha256', this.access.password).update(JSON.stringify(parts)).digest('hex');
  }
}

function isFailure(error: unknown, failure: ResticError['failure']): boolean {
  return error instanceof ResticError && error.failure === failure;
}

/** The target, if the namespace may use it. Without a namespace, any target is found. */
export function findTarget(cache: Pick<ObjectCache, 'of'>, name: string, namespace?: string): BackupTarget {
  const target = cache.of(resources.backupTargets).get(name);
  const obstacle = targetReadObstacle(target, name, namespace);
  if (target === undefined || obstacle !== undefined) throw new Error(obstacle);
  return target;
}

export function findWritableTarget(cache: Pick<ObjectCache, 'of'>, { metadata, spec }: Backup): BackupTarget {
  const target = cache.of(resources.backupTargets).get(spec.target);
  const obstacle = targetWriteObstacle(target, spec.target, metadata.namespace);
  if (target === undefined || obstacle !== undefined) throw new Error(obstacle);
  return target;
}

export function accessOf(
  cache: Pick<ObjectCache, 'of'>,
  { spec: { secretName, url } }: BackupTarget,
): RepositoryAccess {
  const key = `${clusterBackupNamespace}/${secretName}`;
  const data = Object.entries(cache.of(resources.secrets).get(key)?.data ?? {});
  const { password = '', ...credentials } = Object.fromEntries(
    data.map(([name, value]) => [name, Buffer.from(value, 'base64').toString().trim()]),
  );
  if (password === '') throw new Error(`the Secret ${key} of the backup target is missing, or has no key "password"`);
  return { url, password, credentials };
}
