import { Resolver } from 'node:dns/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pod } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import type { Load } from '../load/load.ts';
import { type Shop, shopHost } from '../long/shop/deployment.ts';
import type { ApiClient } from '../system/support/api-client.ts';
import type { Sample, StatusSample } from './record.ts';
import type { Site } from './sites.ts';

interface Subjects {
  readonly sites: readonly Site[];
  /** A client for each server. */
  readonly servers: readonly ApiClient[];
  readonly shop: Shop;
  readonly load: Load;
}

const timeoutMs = 900;

/** Samples the cluster until it is disposed. */
export class Observer implements AsyncDisposable {
  readonly samples: Sample[] = [];
  readonly statuses: StatusSample[] = [];
  /** The ready web pods of the last sample. */
  webPods: readonly Pod[] = [];
  readonly #subjects: Subjects;
  readonly #loops: Promise<unknown>;
  #isRunning = true;
  #serverIndex = 0;

  constructor(subjects: Subjects) {
    this.#subjects = subjects;
    this.#loops = Promise.all([this.#repeat(1_000, () => this.#sample()), this.#repeat(3_000, () => this.#status())]);
  }

  /** Returns undefined if the server fails, and then asks the next one from now on. */
  async list<T>(path: string): Promise<readonly T[] | undefined> {
    const { servers } = this.#subjects;
    const index = this.#serverIndex;
    const response = await servers[index]?.send<{ items: T[] }>(path, { timeoutMs }).catch(() => undefined);
    if (response?.status === 200) return response.body.items;
    this.#serverIndex = (index + 1) % servers.length;
    return undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    await this.#loops;
  }

  async #repeat(intervalMs: number, step: () => Promise<void>): Promise<void> {
    while (this.#isRunning) {
      const interval = sleep(intervalMs);
      await step();
      await interval;
    }
  }

  async #sample(): Promise<void> {
    const { sites, load } = this.#subjects;
    const [atMs, users] = [load.nowMs(), load.users];
    const [pods, ...answers] = await Promise.all([
      this.list<Pod>('/api/v1/namespaces/shop/pods?labelSelector=app%3Dweb'),
      ...sites.map(addressesAt),
    ]);
    const ready = pods?.filter(isServing);
    this.webPods = ready ?? [];
    const sitesInDns = sites.filter(({ address }) => answers.flat().includes(address)).map(({ name }) => name);
    this.samples.push({ atMs, users, replicas: ready?.length, sitesInDns });
  }

  async #status(): Promise<void> {
    const { shop, load } = this.#subjects;
    const problems = (await shop.problems()).join('\n');
    this.statuses.push({ atMs: load.nowMs(), isHealthy: problems === '', ...(problems !== '' && { problems }) });
  }
}

/** The shop's addresses according to the name server of a site. */
export function addressesAt({ address }: Site): Promise<readonly string[]> {
  const resolver = new Resolver({ timeout: timeoutMs, tries: 1 });
  resolver.setServers([address]);
  const timer = setTimeout(() => resolver.cancel(), timeoutMs);
  return resolver
    .resolve4(shopHost)
    .catch(() => [])
    .finally(() => clearTimeout(timer));
}

function isServing(pod: Pod): boolean {
  return isPodReady(pod) && pod.metadata.deletionTimestamp === undefined;
}
