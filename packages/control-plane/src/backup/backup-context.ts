import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { ApiObject, Kind, Stored } from '@berth/api';
import type { BackupTarget } from '@berth/api/backup';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import type { ResticHost } from '@berth/restic';
import type { Fence } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { ImageAgents } from '../images/agent-images.ts';
import { groups } from '../pki/identity.ts';
import type { RunOnNode } from './node-tasks.ts';
import { accessOf, OpenedTarget } from './opened-target.ts';

export interface BackupDependencies {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange' | 'synced' | 'waitFor'>;
  readonly registry: Pick<Registry, 'create' | 'delete' | 'kinds' | 'modify'>;
  /** Resolves once the cache has every write that was acknowledged before. */
  readonly catchUp: () => Promise<void>;
  readonly runOnNode: RunOnNode;
  readonly clusterId: string;
  readonly epoch?: { read(): Promise<{ readonly revision: number } | undefined> };
  readonly outbound: ImageAgents['outbound'];
  /** Saves the whole state to a file. Undefined if the store is etcd. */
  readonly saveState: ((file: string) => Promise<unknown>) | undefined;
  readonly dataDir: string;
  readonly world: World;
  readonly log: Logger;
}

export const backupWrites: WriteContext = {
  requester: { user: 'system:berth:backup', groups: [groups.servers, groups.masters] },
  cause: 'controller:backup',
};

/** What the parts of the backup system share on one server. */
export class BackupContext {
  readonly dependencies: BackupDependencies;
  readonly restic: ResticHost;
  readonly #queues = new Map<string, Promise<unknown>>();
  readonly #cleaned: Promise<void>;

  constructor(dependencies: BackupDependencies) {
    const { dataDir, world } = dependencies;
    this.dependencies = dependencies;
    const temporaryDirectory = resolve(dataDir, 'backup-temporary');
    this.restic = { world, temporaryDirectory, cacheDirectory: resolve(dataDir, 'backup-cache') };
    // A killed server may have left Secrets there.
    this.#cleaned = rm(temporaryDirectory, { recursive: true, force: true }).catch(() => undefined);
  }

  open(target: BackupTarget, signal: AbortSignal): OpenedTarget {
    return new OpenedTarget(target.metadata.name ?? '', accessOf(this.dependencies.cache, target), this.restic, signal);
  }

  async temporaryDirectory(): Promise<AsyncDisposable & { readonly path: string }> {
    await this.#cleaned;
    await mkdir(this.restic.temporaryDirectory, { recursive: true, mode: 0o700 });
    const path = await mkdtemp(join(this.restic.temporaryDirectory, 'files-'));
    return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
  }

  /** Runs work on one repository in order, so that a check never sees a removal that is half done. */
  async exclusively<T>(url: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.#queues.get(url) ?? Promise.resolve()).then(work, work);
    this.#queues.set(url, turn);
    try {
      return await turn;
    } finally {
      if (this.#queues.get(url) === turn) this.#queues.delete(url);
    }
  }

  /** The writes of the leader carry its fence. */
  writer(fence?: Fence): ObjectWriter {
    return new ObjectWriter(this.dependencies, { ...backupWrites, ...(fence && { fence }) });
  }
}

/** Changes objects unless they were replaced meanwhile. Each method resolves once the cache shows its write. */
export class ObjectWriter {
  readonly #dependencies: BackupDependencies;
  readonly #context: WriteContext;

  constructor(dependencies: BackupDependencies, context: WriteContext) {
    this.#dependencies = dependencies;
    this.#context = context;
  }

  async delete<T extends ApiObject>(kind: Kind<T>, { metadata }: Stored<T>): Promise<void> {
    const { cache, registry } = this.#dependencies;
    const { written } = await registry.delete(kind, metadata, { preconditions: { uid: metadata.uid } }, this.#context);
    await cache.waitFor(written.modRevision);
  }

  async change<T extends ApiObject>(
    kind: Kind<T>,
    { metadata }: ApiObject,
    part: 'object' | 'status',
    change: (current: Stored<T>) => unknown,
  ): Promise<void> {
    const { cache, registry } = this.#dependencies;
    const name = { ...metadata, name: metadata.name ?? '' };
    const ifSame = (current: Stored<T>): unknown =>
      current.metadata.uid === metadata.uid ? change(current) : undefined;
    await cache.waitFor((await registry.modify(kind, name, part, ifSame, this.#context)).written.modRevision);
  }

  /** Sets annotations; undefined removes one. */
  annotate<T extends ApiObject>(
    kind: Kind<T>,
    object: T,
    values: Readonly<Record<string, string | undefined>>,
  ): Promise<void> {
    return this.change(kind, object, 'object', (current) => ({
      ...current,
      metadata: { ...current.metadata, annotations: merged(current.metadata.annotations, values) },
    }));
  }
}

function merged(before: object | undefined, fields: object): object {
  return Object.fromEntries(Object.entries({ ...before, ...fields }).filter(([, value]) => value !== undefined));
}
