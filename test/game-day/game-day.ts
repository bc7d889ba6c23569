import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '@berth/testing';
import { messageOf } from '@berth/world';
import { Load } from '../load/load.ts';
import { Shop, shopHost } from '../long/shop/deployment.ts';
import { buildShopImages, removeShopImages } from '../long/shop/images.ts';
import { hasSucceeded } from '../long/shop/order-client.ts';
import { adminCredentials, keepAliveClient, serverUrls } from '../system/support/api-client.ts';
import { makePackage } from '../system/support/upgrade.ts';
import { until } from '../system/support/waiting.ts';
import { GameDayCluster } from './cluster.ts';
import { preparations, restore, type Scene, upgradeVersion, usualUsers } from './events.ts';
import { comparisonOf } from './figures.ts';
import { addressesAt, Observer } from './observer.ts';
import type { EventRecord, GameDayRecord } from './record.ts';
import { ShopLogs } from './shop-logs.ts';
import { connect, type Site, startSites } from './sites.ts';
import type { Stage } from './timeline.ts';

export interface GameDayOptions {
  readonly timeline: readonly Stage[];
  /** Receives the logs. */
  readonly directory: string;
  /** Aborts the game day. */
  readonly signal: AbortSignal;
  /** Called once before the cluster is removed, also after an abort, unless the load has not started. */
  save(record: Omit<GameDayRecord, 'seed'>): void;
  log(line: string): void;
}

/** Starts a cluster with the shop, plays the timeline under load, and removes everything again. */
export async function runGameDay(options: GameDayOptions): Promise<void> {
  const { directory, signal, log } = options;
  const ending = new AbortController();
  const cluster = new GameDayCluster(AbortSignal.any([signal, ending.signal]));
  await using stack = new AsyncDisposableStack();
  const shop = stack.use(new Shop(cluster));
  const packages = stack.use(await temporaryDirectory('game-day'));
  stack.defer(removeShopImages);
  stack.defer(async () => {
    ending.abort();
    log('removing the cluster');
    try {
      const logs = join(cluster.directory, 'logs');
      if (existsSync(logs)) cpSync(logs, join(directory, 'logs'), { recursive: true });
    } finally {
      await cluster.remove();
    }
  });
  const aborted = new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const sites = await Promise.race([setUp(cluster, shop, log), aborted]);
  const upgradePackage = await makePackage(packages.path, upgradeVersion);
  const [credentials, urls] = [await adminCredentials(cluster), await serverUrls(cluster)];
  const servers = urls.map((url) => stack.use(keepAliveClient(url, credentials)));

  const target = { host: shopHost, certificate: shop.certificate, sites, usesDns: true };
  const users = { users: usualUsers, pauseSeconds: [10, 20], orderProbability: 0.1 } as const;
  const load = stack.use(new Load({ ...target, ...users }, directory));
  const observer = stack.use(new Observer({ sites, servers, shop, load }));
  const events: EventRecord[] = [];
  const scene = { cluster, sites, shop, load, observer, upgradePackage, events, log };
  const logs = new ShopLogs(shop.kubectl, directory);
  const playAndCompare = async (): Promise<Pick<GameDayRecord, 'orders'>> => {
    await Promise.race([play(options.timeline, scene, events, logs), load.crash()]);
    await observer[Symbol.asyncDispose]();
    await load.stop();
    const acknowledged = load.acknowledged.map(({ key, id }) => [key, id] as const);
    const stored = await shop.storedOrders(`${(await shop.primary()).metadata.name}`);
    return { orders: comparisonOf({ sent: load.sent, acknowledged }, stored) };
  };
  const outcome = await Promise.race([playAndCompare(), aborted]).catch((error: unknown) => ({
    abortReason: messageOf(error),
  }));
  ending.abort();
  options.save({
    startedAt: new Date(load.startedAtMs).toISOString(),
    ...{ requests: [...load.requests], samples: [...observer.samples], statuses: [...observer.statuses] },
    events: events.map((event) => ({ ...event, endMs: Math.min(event.endMs, load.nowMs()) })),
    ...outcome,
  });
  await logs.save();
}

async function setUp(cluster: GameDayCluster, shop: Shop, log: Scene['log']): Promise<readonly Site[]> {
  await cluster.down();
  log('building the images, and starting three data centers');
  const [sites] = await Promise.all([startSites(cluster), buildShopImages()]);
  log('deploying the shop');
  await shop.prepareCluster();
  await shop.servePublicDns(sites.map(({ node }) => node));
  await shop.deploy();
  // Only now, because the emulated links would slow down the transfer of the images.
  await connect(cluster);
  await until({
    what: 'each name server answers with its own site',
    withinMs: 60_000,
    poll: () => Promise.all(sites.map(addressesAt)),
    condition: (answers) => answers.join() === sites.map(({ address }) => address).join(),
  });
  return sites;
}

/**
 * It stops after a stage from which the shop does not recover, because later events would only repeat that failure.
 * `events` also has the events in progress, which end at infinity.
 */
async function play(timeline: readonly Stage[], scene: Scene, events: EventRecord[], logs: ShopLogs): Promise<void> {
  const { load, log } = scene;
  await until({
    what: `${usualUsers} users are active`,
    withinMs: 60_000,
    poll: () => load.users,
    condition: (users) => users >= usualUsers,
  });
  await restore(scene);
  for (const stage of timeline) {
    const prepared = [];
    for (const event of stage) prepared.push({ ...event, run: await preparations[event.kind](scene) });
    const ended = await Promise.all(
      prepared.map(async ({ kind, delayMs, run }) => {
        await sleep(delayMs);
        log(`${kind} starts, with ${load.users} users`);
        const event: EventRecord = { kind, startMs: load.nowMs(), endMs: Infinity, failure: 'the run was aborted' };
        events.push(event);
        return { event, ...(await failureOf(run((noted) => Object.assign(event, noted)))) };
      }),
    );
    // All events of a stage last until the shop has recovered from them.
    const unrestored = await failureOf(restore(scene));
    for (const { event, failure = unrestored.failure } of ended) {
      Object.assign(event, { endMs: load.nowMs(), failure });
      const own = load.recent(event.endMs - event.startMs);
      const failed = own.filter((request) => !hasSucceeded(request)).length;
      log(`${event.kind} has ended: ${failed} of ${own.length} requests failed`);
      if (event.failure !== undefined) log(`${event.kind} did not go as planned: ${event.failure}`);
    }
    await logs.save();
    if (unrestored.failure !== undefined) return;
  }
}

function failureOf(work: Promise<void>): Promise<Pick<EventRecord, 'failure'>> {
  return work.then(
    () => ({}),
    (error: unknown) => ({ failure: messageOf(error) }),
  );
}
