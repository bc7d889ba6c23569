import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import {
  type CoreTimings,
  dataDirectoryId,
  type EmbeddedStore,
  type EmbeddedStoreOptions,
  type Leadership,
  openEmbeddedStore,
} from '../src/index.ts';
import { TestCa } from './certificates.ts';
import './compile-cache.ts';
import { testDirectory } from './test-directory.ts';

/**
 * Finer ticks than in production, but the same election timeout: with a shorter one, a busy disk causes spurious
 * elections.
 */
export const testTimings: CoreTimings = { tickMs: 20, heartbeatMs: 60, electionMs: 1000 };

interface MemberSlot {
  readonly options: EmbeddedStoreOptions;
  store: EmbeddedStore | undefined;
}

/** Members of one cluster in this process, each with its own consensus thread, directory and real connections. */
export class EmbeddedCluster implements AsyncDisposable {
  readonly directory: string;
  readonly #ca: TestCa;
  readonly #overrides: Partial<EmbeddedStoreOptions>;
  readonly #slots: MemberSlot[] = [];

  private constructor(directory: string, ca: TestCa, overrides: Partial<EmbeddedStoreOptions>) {
    this.directory = directory;
    this.#ca = ca;
    this.#overrides = overrides;
  }

  /** A cluster of `size` voters with a leader. */
  static async start(size: number, overrides: Partial<EmbeddedStoreOptions> = {}): Promise<EmbeddedCluster> {
    const directory = await testDirectory('store');
    const cluster = new EmbeddedCluster(directory, await TestCa.create(), overrides);
    await cluster.#found();
    for (let i = 1; i < size; i++) await cluster.join();
    await cluster.voters(size);
    return cluster;
  }

  get stores(): EmbeddedStore[] {
    return this.#slots.flatMap(({ store }) => store ?? []);
  }

  get ca(): TestCa {
    return this.#ca;
  }

  isRunning(index: number): boolean {
    return this.#slots[index]?.store !== undefined;
  }

  at(index: number): EmbeddedStore {
    const store = this.#slots[index]?.store;
    if (store === undefined) throw new Error(`member ${index} is not running`);
    return store;
  }

  optionsOf(index: number): EmbeddedStoreOptions {
    const slot = this.#slots[index];
    if (slot === undefined) throw new Error(`there is no member ${index}`);
    return slot.options;
  }

  async join(promote = true): Promise<EmbeddedStore> {
    const options = await this.#options();
    const directory = await dataDirectoryId(options.dataDirectory, realWorld.random);
    const admission = await this.at(0).members.add({ ...options.member, directory, promote });
    const joined = { ...options, found: { kind: 'join', admission } as const };
    const store = await openEmbeddedStore(joined);
    this.#slots.push({ options: joined, store });
    return store;
  }

  async stop(index: number): Promise<void> {
    const store = this.at(index);
    (this.#slots[index] as MemberSlot).store = undefined;
    await store[Symbol.asyncDispose]();
  }

  async restart(index: number, overrides: Partial<EmbeddedStoreOptions> = {}): Promise<EmbeddedStore> {
    const slot = this.#slots[index] as MemberSlot;
    const store = await openEmbeddedStore({ ...slot.options, ...overrides });
    slot.store = store;
    return store;
  }

  /** Waits until every running member sees this many voters. */
  async voters(count: number): Promise<void> {
    for (const store of this.stores)
      await until(() => store.status().members.filter(({ role }) => role === 'voter').length === count);
  }

  /** Waits until every running member knows a leader. */
  async settled(): Promise<void> {
    await Promise.all(
      this.stores.map((store) => Promise.race([leadershipOf(store, 'leader'), leadershipOf(store, 'follower')])),
    );
  }

  async leader(): Promise<EmbeddedStore> {
    return await Promise.race(this.stores.map(async (store) => leadershipOf(store, 'leader').then(() => store)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.stores.map((store) => store[Symbol.asyncDispose]()));
    await rm(this.directory, { recursive: true, force: true });
  }

  async #found(): Promise<void> {
    const options: EmbeddedStoreOptions = { ...(await this.#options()), found: { kind: 'bootstrap' } };
    this.#slots.push({ options, store: await openEmbeddedStore(options) });
    await leadershipOf(this.at(0), 'leader');
  }

  async #options(): Promise<EmbeddedStoreOptions> {
    const name = `server-${this.#slots.length + 1}`;
    const peerAddress = `127.0.0.1:${await freePort()}`;
    return {
      world: realWorld,
      dataDirectory: join(this.directory, name),
      member: { name, apiAddress: `${name}:6443`, gatewayAddress: `${name}:6444`, peerAddress },
      tls: await this.#ca.server(name),
      timings: testTimings,
      onFatal: (reason) => {
        throw new Error(reason);
      },
      ...this.#overrides,
    };
  }
}

/** Resolves when the store reports this kind of leadership. */
export async function leadershipOf(store: EmbeddedStore, kind: Leadership['kind']): Promise<Leadership> {
  const { promise, resolve } = Promise.withResolvers<Leadership>();
  using _listening = store.onLeadership((leadership) => {
    if (leadership.kind === kind) resolve(leadership);
  });
  return await promise;
}
