// Requires: root, restic, rsync, pebble

import { rm } from 'node:fs/promises';
import { type Backup, isBackupFinished } from '@berth/api/backup';
import { patchForRestore } from '@berth/client';
import { type Dice, dice, randomCases, until } from '@berth/testing';
import { expect, test, vi } from 'vitest';
import { annotatedIngresses, annotatedObjects, annotationValues, writerAnnotations } from './annotation-cases.ts';
import { growingCases, kindCases } from './kind-cases.ts';
import { nodeAddress } from './observing-node.ts';
import { SharedCluster } from './shared-cluster.ts';
import {
  additionOf,
  balancer,
  first,
  gateway,
  ingress,
  listener,
  nodePort,
  object,
  second,
  siteOf,
  type TeamObject,
} from './team-objects.ts';
import { backupView, teamView } from './team-view.ts';

// The first team does the same in two clusters. Only in one of them is the second team active.

const firstSeed = Number(process.env['PROPERTY_SEED'] ?? 1);
const seeds = Array.from({ length: randomCases(1) }, (_, at) => firstSeed + at);
/** A short run has all kinds, a tenth of the annotations and growing objects, and no backups. */
const hasBackups = randomCases(10) >= 10;
const timeoutMs = 240_000;
const polling = { interval: 200, timeout: 60_000 };

test('every annotation that a team can set has a value in annotation-cases.ts', () => {
  expect(writerAnnotations.filter((key) => !(key in annotationValues))).toEqual([]);
});

test.each(seeds)(
  "a second team changes none of the first team's routes, certificates, rules and backups (seed %i)",
  async (seed) => {
    const roll = dice(seed);
    await using alone = await SharedCluster.open({ hasBackups });
    await using shared = await SharedCluster.open({ hasBackups });
    const some = <T>(items: readonly T[]) => shuffled(roll, items).slice(0, randomCases(items.length));
    const inBoth = <T>(action: (cluster: SharedCluster) => Promise<T>) => Promise.all([alone, shared].map(action));
    /** The first team's new objects are served only after the controllers have seen everything before them. */
    const compare = async (round: number): Promise<void> => {
      await inBoth((cluster) => putAll(cluster, first, additionOf(round)));
      await expectServed(alone, round);
      await vi.waitFor(async () => expect(await teamView(shared)).toEqual(await teamView(alone)), polling);
    };
    await expect
      .poll(() => shared.editableKinds(), { message: 'each kind needs an entry in kind-cases.ts' })
      .toEqual(new Set(Object.keys(kindCases)));

    const fixed = object('Service', 'fixed', { spec: { type: 'NodePort', ports: [{ port: 80, nodePort }] } });
    await inBoth((cluster) => cluster.put(first, fixed));
    await putAll(shared, second, olderObjects);
    await inBoth(deploySite);
    await compare(0);
    if (hasBackups) await inBoth((cluster) => backUp(cluster, first, 'nightly'));

    await putAll(
      shared,
      second,
      shuffled(roll, [
        ...siteOf(second),
        ...Object.values(kindCases).flat(),
        ...some(annotatedObjects(roll)),
        ...some(annotatedIngresses()),
      ]),
    );
    await shared.runPod(second);
    await rm(await shared.volumes.claimWithData(shared.admin, second, 'data', 'lost'), { recursive: true });
    await compare(1);

    for (const make of some(growingCases)) await growToLimit(shared, make, 8 + roll(8));
    await restartDuringOutage(shared);
    await compare(2);

    if (!hasBackups) return;
    await inBoth((cluster) => backUp(cluster, 'kube-system', 'cluster'));
    for (const name of ['nightly', 'cluster']) {
      const [expected, found] = await inBoth((cluster) => backupView(cluster, name));
      expect(expected).toMatchObject({ volumes: [['data', 4]] });
      expect(found).toEqual(expected);
    }
  },
  timeoutMs,
);

/** They ask for nothing of the first team's until `siteOf` and the cases replace them. */
const olderObjects = [
  ...['www', 'acme', 'plain', 'hosts'].map((name) => ingress(name, [`${name}.rival.test`])),
  ...['db', 'pooled', 'berth-ingress', 'patient'].map((name, at) => balancer(name, [9000 + at])),
  gateway('edge', [listener(9100)]),
];

function shuffled<T>(roll: Dice, items: readonly T[]): readonly T[] {
  const left = [...items];
  return items.flatMap(() => left.splice(roll(left.length), 1));
}

/** A case that the server rejects would test nothing. */
async function putAll(cluster: SharedCluster, namespace: string, objects: readonly TeamObject[]): Promise<void> {
  const rejections: string[] = [];
  for (let at = 0; at < objects.length; at += 16)
    await Promise.all(
      objects
        .slice(at, at + 16)
        .map((each) => cluster.put(namespace, each).catch(({ message }) => rejections.push(message))),
    );
  expect(rejections).toEqual([]);
}

async function deploySite(cluster: SharedCluster): Promise<void> {
  await putAll(cluster, first, siteOf(first));
  await cluster.runPod(first);
  await cluster.volumes.claimWithData(cluster.admin, first, 'data', 'rows');
}

async function expectServed(cluster: SharedCluster, round: number): Promise<void> {
  const served = expect.stringMatching(/^Served/);
  const held = [6000 + round, 7000 + round, 5432, 8443].map((port) => `${nodeAddress}:${port} ${first}`);
  const certified = ['acme', `late-${round}`].map((name) => [
    `tlsHost frontend ingress 443 ${name}.shop.test`,
    { certificate: { chainPem: expect.stringContaining(name) } },
  ]);
  await expect
    .poll(() => teamView(cluster), polling)
    .toMatchObject({
      statuses: { 'Ingress www': served, 'Ingress plain': served, [`Ingress late-${round}`]: served },
      routes: Object.fromEntries(certified),
      policies: [{ mode: 'enforce' }, [{ length: round + 2 }, []]],
      holders: expect.arrayContaining([...held, `${nodeAddress}:80 kube-system`]),
    });
}

/** Stores the largest size that the server accepts, within a factor of two. */
async function growToLimit(cluster: SharedCluster, make: (size: number) => TeamObject, start: number): Promise<void> {
  for (let size = start; size < 50_000; size *= 2) {
    const code = await cluster.put(second, make(size * 2), { dryRun: 'All' }).catch((error) => error.code);
    if (code === undefined) continue;
    // The limits of a request body count too.
    expect([400, 413, 422]).toContain(code);
    return await cluster.put(second, make(size));
  }
  expect.fail(`${make(1).metadata.name} has no limit`);
}

/** While no node serves load balancers, no status shows who holds a port. */
async function restartDuringOutage(cluster: SharedCluster): Promise<void> {
  const exclude = (value: string | null) =>
    patchForRestore(cluster.admin, '/api/v1/nodes/n1', {
      metadata: { labels: { 'node.kubernetes.io/exclude-from-external-load-balancers': value } },
    });
  await exclude('');
  await until(async () => !(await teamView(cluster)).holders.join().includes(nodeAddress), 100);
  await putAll(cluster, second, [balancer('patient', [5432, 8443])]);
  await cluster.restart();
  await exclude(null);
  await cluster.runPod(first);
}

async function backUp(cluster: SharedCluster, namespace: string, name: string): Promise<void> {
  await cluster.put(
    namespace,
    object('Backup', name, { spec: { scope: namespace === first ? 'Namespace' : 'Cluster' } }),
  );
  await until(async () => (await cluster.list<Backup>('Backup', namespace)).every(isBackupFinished), 100);
}
