import { setTimeout as sleep } from 'node:timers/promises';
import type { ReplicaSet } from '@berth/api';
import { canaryStateOf } from '@berth/api/rollout';
import type { Load } from '../load/load.ts';
import type { RequestRecord } from '../load/requests.ts';
import type { Shop } from '../long/shop/deployment.ts';
import { hasSucceeded } from '../long/shop/order-client.ts';
import { problemsBesideBackups } from '../system/support/status-problems.ts';
import { otherVersion, untilUpgradeEnds } from '../system/support/upgrade.ts';
import { seconds, until } from '../system/support/waiting.ts';
import type { GameDayCluster } from './cluster.ts';
import type { Observer } from './observer.ts';
import type { EventKind, EventRecord } from './record.ts';
import { connect, cutOff, type Site } from './sites.ts';

export const usualUsers = 600;
const peakUsers = 2_000;

export interface Scene {
  readonly cluster: GameDayCluster;
  readonly sites: readonly Site[];
  readonly shop: Shop;
  readonly load: Load;
  readonly observer: Observer;
  /** The package of the build to which Berth is upgraded. */
  readonly upgradePackage: string;
  /** The events that have started. */
  readonly events: readonly EventRecord[];
  log(line: string): void;
}

/** Runs an event, and passes on what it learns at once, so that the record has it even if the event fails. */
type Run = (note: (facts: Pick<EventRecord, 'fault' | 'share'>) => void) => Promise<void>;

/** For each kind, the preparation that precedes the event's stage. It returns the event itself. */
export const preparations: Readonly<Record<EventKind, (scene: Scene) => Promise<Run> | Run>> = {
  peak,
  'good-canary': (scene) => () => release(scene, 0, 'image', 'deployment/web', 'web=berth.local/shop/shop-web:2'),
  'bad-canary': badCanary,
  backup,
  'power-failure': powerFailure,
  partition,
  upgrade,
};

const minReplicas = 3;
const withinMs = 180_000;
/** A fault lasts until no request has failed for this long. It exceeds the users' timeout, so no request can hang. */
const calmMs = 12_000;

function waitFor(what: string, poll: () => boolean | Promise<boolean>, limitMs = withinMs): Promise<unknown> {
  // The pause keeps the polls from taking CPU time from the cluster.
  return until({ what, withinMs: limitMs, poll: () => sleep(500).then(poll), condition: Boolean });
}

function peak({ load, observer, log }: Scene): Run {
  /** What the autoscaler asks for. The number of pods would include those of a canary. */
  const desiredReplicas = async (): Promise<number | undefined> =>
    (
      await observer.list<{ readonly spec: { readonly replicas: number } }>(
        '/apis/apps/v1/namespaces/shop/deployments?fieldSelector=metadata.name%3Dweb',
      )
    )?.[0]?.spec.replicas;
  return async () => {
    load.setUsers(peakUsers);
    try {
      await waitFor(`${peakUsers} users are active`, () => load.users >= peakUsers);
      const fullMs = load.nowMs();
      await waitFor('the autoscaler has added replicas, and the peak has lasted 30 s', async () => {
        const desired = load.nowMs() - fullMs < 30_000 ? 0 : ((await desiredReplicas()) ?? 0);
        return desired > minReplicas && observer.webPods.length >= desired;
      });
      log(`peak: ${load.users} users, ${observer.webPods.length} replicas`);
    } finally {
      load.setUsers(usualUsers);
    }
    await waitFor('the autoscaler has removed the replicas', async () => (await desiredReplicas()) === minReplicas);
  };
}

/** Changes the web Deployment, and expects an exit code of `berth rollout status`. */
async function release({ shop }: Scene, expected: number, ...change: readonly string[]): Promise<void> {
  await shop.kubectl.run('set', ...change);
  const { code, stdout, stderr } = await shop.attemptBerth('rollout', 'status', 'deployment/web', '-n', 'shop');
  if (code !== expected)
    throw new Error(`berth rollout status exited with code ${code}; expected ${expected}\n${stdout}${stderr}`);
}

function badCanary(scene: Scene): Run {
  const { shop, observer } = scene;
  return async (note) => {
    let [share, hasEnded] = [0, false];
    const rollout = release(scene, 3, 'env', 'deployment/web', 'BAD_RELEASE=true').finally(() => {
      hasEnded = true;
    });
    const followShare = async (): Promise<boolean> => {
      for (const revision of (await observer.list<ReplicaSet>(replicaSetsPath)) ?? [])
        if (revision.spec.template?.spec?.containers[0]?.env?.some(({ name }) => name === 'BAD_RELEASE'))
          share = Math.max(share, (canaryStateOf(revision)?.percent ?? 0) / 100);
      note({ share });
      return hasEnded;
    };
    await Promise.all([rollout, waitFor('the rollout has ended', followShare, 2 * withinMs)]);
    // The Deployment keeps the failed template, which is a problem until the user removes it.
    await shop.kubectl.run('rollout', 'undo', 'deployment/web');
  };
}

const replicaSetsPath = '/apis/apps/v1/namespaces/shop/replicasets?labelSelector=app%3Dweb';

/** It drains the node of the asynchronous replica. Stopping another member is a failover of the database. */
async function backup(scene: Scene): Promise<Run> {
  const { cluster, shop, log } = scene;
  const { node } = await siteOfMember(scene, 'Replica');
  return async () => {
    log(`backup: draining ${node}`);
    const results = await Promise.allSettled([
      cluster.berth('node', 'drain', node),
      shop.berth('backup', 'create', 'game-day', '-n', 'shop', '--verify'),
    ]);
    await cluster.berth('node', 'uncordon', node);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    const path = 'jsonpath={.status.conditions[?(@.status=="True")].type}';
    const conditions = await shop.kubectl.run('get', 'backup', 'game-day', '-o', path);
    const missing = ['Complete', 'Consistent', 'Verified'].filter((type) => !conditions.split(' ').includes(type));
    if (missing.length > 0) throw new Error(`the backup is not ${missing.join(', ')}`);
  };
}

async function powerFailure(scene: Scene): Promise<Run> {
  const { cluster, load, observer, log } = scene;
  const site = await siteOfMember(scene, 'Leader');
  if ((await cluster.leader()) !== site.server) await cluster.berth('member', 'transfer', site.server);
  await waitFor(`${site.server} is the leader`, async () => (await cluster.leader()) === site.server);
  return async (note) => {
    log(`power failure: ${site.name}, with the database's primary and the leader ${site.server}`);
    await cluster.changeHardware('kill', site.name);
    const lossMs = load.nowMs();
    const hasLeftDns = (): boolean => observer.samples.at(-1)?.sitesInDns.includes(site.name) === false;
    try {
      await waitFor(
        'the site has left DNS, and all requests succeed',
        () => load.nowMs() - lossMs > calmMs && hasLeftDns() && worksFully(load.recent(calmMs)),
      );
    } finally {
      await repair(scene, site, note, () => cluster.changeHardware('start', site.name));
    }
  };
}

/** It cuts off a site that neither has lost power nor has the primary, which would lose power later. */
async function partition(scene: Scene): Promise<Run> {
  const { cluster, load, events, log } = scene;
  const candidates = [await siteOfMember(scene, 'Sync Standby'), await siteOfMember(scene, 'Replica')] as const;
  const site = events.some(({ fault }) => fault?.site === candidates[0].name) ? candidates[1] : candidates[0];
  return async (note) => {
    log(`partition: ${site.name}`);
    await cutOff(cluster, site);
    const cutMs = load.nowMs();
    try {
      await waitFor(
        'the partition has lasted 40 s, and all requests to the other sites succeed',
        () =>
          load.nowMs() - cutMs > 40_000 && worksFully(load.recent(calmMs).filter((each) => each.site !== site.name)),
      );
    } finally {
      await repair(scene, site, note, () => connect(cluster, site));
    }
  };
}

async function repair({ load, log }: Scene, site: Site, note: Parameters<Run>[0], work: () => Promise<unknown>) {
  const fault = { site: site.name, repairMs: load.nowMs() };
  note({ fault });
  await work();
  const repairedMs = load.nowMs();
  note({ fault: { ...fault, repairedMs } });
  log(`the repair of ${site.name} took ${seconds(repairedMs - fault.repairMs)}`);
}

function upgrade({ cluster, upgradePackage }: Scene): Run {
  return async () => {
    await cluster.berth('upgrade', 'apply', upgradePackage, '--detach');
    const { upgrade, machines } = await untilUpgradeEnds(cluster);
    if (upgrade?.phase !== 'completed' || machines.some(({ version }) => version !== upgradeVersion))
      throw new Error(`not all machines were upgraded\n${await cluster.berth('upgrade', 'status')}`);
  };
}

export const upgradeVersion: string = otherVersion('game-day');

/** Returns the shop to its usual state after a stage, as its operator would. */
export async function restore({ cluster, sites, shop, load, observer }: Scene): Promise<void> {
  await shop.untilReplicated();
  // Each call of the command takes a noticeable part of the CPU, so the observer's calls are used.
  const sinceMs = load.nowMs();
  await until({
    what: 'berth status reports no problem',
    withinMs,
    poll: () => observer.statuses.at(-1),
    condition: (status) => status?.isHealthy === true && status.atMs > sinceMs,
  });
  await waitFor('all servers and nodes are ready', async () => (await problemsBesideBackups(cluster)).length === 0);
  await waitFor(`each site has a web pod, and there are ${minReplicas}`, async () => {
    const nodes = observer.webPods.map(({ spec }) => spec.nodeName);
    if (nodes.length !== minReplicas) return false;
    if (sites.every(({ node }) => nodes.includes(node))) return true;
    // Pods that were replaced in other zones do not return by themselves.
    await cluster.berth('rebalance', '--apply', '--interval', '1s');
    return false;
  });
  await waitFor(
    'all sites are in DNS, and all requests succeed',
    () => observer.samples.at(-1)?.sitesInDns.length === sites.length && worksFully(load.recent(5_000)),
  );
}

function worksFully(requests: readonly RequestRecord[]): boolean {
  return requests.some(({ kind }) => kind === 'order') && requests.every(hasSucceeded);
}

/** `role` is a role of Patroni. */
async function siteOfMember({ shop, sites }: Scene, role: 'Leader' | 'Sync Standby' | 'Replica'): Promise<Site> {
  const member = (await shop.untilReplicated()).find((each) => each.role === role);
  const node = await shop.kubectl.run('get', 'pod', `${member?.name}`, '-o', 'jsonpath={.spec.nodeName}');
  const site = sites.find((each) => each.node === node);
  if (site === undefined) throw new Error(`the database's ${role} is on "${node}"; expected the node of a site`);
  return site;
}
