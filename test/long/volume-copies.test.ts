import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import type { PersistentVolume } from '@berth/api';
import { type VolumeCopies, volumeCopiesOf } from '@berth/api/volume-copy';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { devDirectory } from '../../packages/cli/src/dev/cluster-state.ts';
import { adminCredentials, keepAliveClient, serverUrls } from '../system/support/api-client.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { record } from '../system/support/measured-times.ts';
import { copyTestImages } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';
import { WritingDatabase } from './volumes/writing-database.ts';

const withinMs = 120_000;
const nodes = ['node-1', 'node-2', 'node-3'];
const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '3', '--nodes', '1', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
});
const database = new WritingDatabase(cluster);
const { claim } = database;
const checksums = 'tar --create --sort=name --numeric-owner files | cksum';

beforeAll(async () => {
  await database.create();
  await database.inVolume(
    'mkdir files; cd files; head -c 20M /dev/urandom | split -b 100K; ln xaa hard; ln -s /etc soft; chown 12:34 xab',
  );
});

afterAll(() => database.removeAcknowledgements());

const annotate = (...values: readonly string[]) =>
  cluster.kubectl.run('annotate', '--overwrite', 'pvc', claim, ...values.map((value) => `berth.dev/${value}`));
const otherNode = (node: string): string => nodes[(nodes.indexOf(node) + 1) % nodes.length] ?? '';

async function untilCopies(what: string, condition: (copies: VolumeCopies) => boolean): Promise<VolumeCopies> {
  const poll = async () => volumeCopiesOf(JSON.parse(await cluster.kubectl.run('get', '--raw', database.volumePath)));
  return await until({ what, withinMs, poll, condition });
}

/** Every acknowledged row is in the volume, once and in order. */
async function expectAllRows(since: number): Promise<void> {
  const acknowledged = database.acknowledged().slice(since);
  const first = acknowledged[0]?.number ?? 0;
  expect(acknowledged.map(({ number }) => number)).toEqual(acknowledged.map((_, at) => first + at));
  expect((await database.stored()).slice(first - 1, first - 1 + acknowledged.length)).toEqual(acknowledged);
}

describe('an interrupted move', () => {
  const steps: Readonly<Record<string, (copies: VolumeCopies) => boolean>> = {
    copying: ({ move }) => move?.phase === 'Copying',
    stopping: ({ move }) => move?.phase === 'Stopping',
    verifying: ({ move }) => move?.phase === 'Verifying',
    'removing the source': ({ obsolete }) => obsolete !== undefined,
  };
  const cases = Object.keys(steps).flatMap((step) =>
    ['source', 'target', 'leader'].map((victim) => [victim, step] as const),
  );

  test.each(cases)(
    'the %s is killed while %s: no file or row is lost, and there is one writer',
    async (victim, step) => {
      const [{ node: source }, files, leader, hosts] = await Promise.all([
        database.location(),
        database.inVolume(checksums),
        cluster.leader(),
        cluster.hosts(),
      ]);
      const since = database.acknowledged().length;
      const target = otherNode(source);
      const host = hosts.find(({ name }) => name === { source, target, leader }[victim]);
      using client = keepAliveClient((await serverUrls(cluster))[0] ?? '', await adminCredentials(cluster));
      const reached = new AbortController();
      const watching = client.stream(
        '/api/v1/persistentvolumes?watch=true',
        (line) => {
          if (reached.signal.aborted || !steps[step]?.(volumeCopiesOf(JSON.parse(line).object as PersistentVolume)))
            return;
          process.kill(host?.pid ?? Number.NaN, 'SIGKILL');
          reached.abort();
        },
        AbortSignal.any([reached.signal, AbortSignal.timeout(withinMs)]),
      );
      await Promise.all([annotate(`move-to=${target}`), watching.catch(() => undefined)]);
      expect(reached.signal.aborted).toBe(true);
      await cluster.start(host?.name ?? '');
      await database.untilWriting(target);
      await untilCopies('the source is removed', (copies) => Object.keys(copies).length === 0);
      expect(await database.inVolume(checksums)).toBe(files);
      await expectAllRows(since);
    },
  );
});

describe('commands', () => {
  test('a volume of 1 GiB moves, and its downtime is reported', async () => {
    await database.inVolume(
      'head -c 16M /dev/urandom >block; mkdir large; for n in $(seq 64); do cp --reflink=never block large/$n; done',
    );
    const target = otherNode((await database.location()).node);
    const since = database.acknowledged().length - 1;
    const output = await cluster.berth('volume', 'move', claim, '--to', target);
    expect(output).toContain(`copying to node ${target}`);
    expect(output).toContain(`pod db-0 is ready on node ${target}`);
    await database.untilWriting(target);
    const rows = database.acknowledged().slice(since);
    const at = rows.findIndex(({ node }) => node === target);
    const downMs = ((rows[at]?.seconds ?? 0) - (rows[at - 1]?.seconds ?? 0)) * 1_000;
    record({ what: `downtime of a move of 1 GiB (goal: 10 s; load ${loadavg()[0]?.toFixed(1)})` }, downMs);
    await database.inVolume('for n in $(seq 64); do cmp block large/$n; done; rm -r block large');
    await expectAllRows(since);
  });

  test('a drain moves the volume, and the list shows it', async () => {
    const { node } = await database.location();
    const since = database.acknowledged().length;
    expect(await cluster.berth('node', 'drain', node, '--move-volumes')).toMatch(new RegExp(`${node} is drained\n$`));
    await cluster.kubectl.run('uncordon', node);
    const moved = await database.location();
    expect(moved.node).not.toBe(node);
    await database.untilWriting(moved.node);
    await expectAllRows(since);
    const list = await cluster.berth('volume', 'list');
    expect(list).toMatch(new RegExp(`default/${claim} +${moved.node} +2Gi +\\d+ MiB +never`));
    expect(list).not.toContain('ORPHANED');
  });

  test('only the node with the current task can read a volume', async () => {
    const { node } = await database.location();
    const file = join(devDirectory(cluster.directory).dataOf(otherNode(node)), 'identity', 'identity.json');
    const { caCertificate: ca, certificate, privateKey: key } = JSON.parse(readFileSync(file, 'utf8'));
    const [url = ''] = await serverUrls(cluster);
    const path = `/berth/v1/volume-copies/${database.volumePath.split('/').at(-1)}/first-1`;
    const request = { headers: { connection: 'Upgrade', upgrade: 'berth-stream' } };
    using asNode = keepAliveClient(url, { ca, certificate, key });
    using asUser = keepAliveClient(url, await adminCredentials(cluster));
    expect([(await asNode.send(path, request)).status, (await asUser.send(path, request)).status]).toEqual([403, 401]);
  });

  test('a volume cannot be pointed to another directory by hand', async () => {
    const name = database.volumePath.split('/').at(-1) ?? '';
    const patch = JSON.stringify({ spec: { csi: { volumeHandle: 'other' } } });
    expect(await cluster.kubectl.rejected('patch', 'pv', name, '--type=merge', '-p', patch)).toContain('immutable');
  });
});

describe('a standby copy', () => {
  const intervalSeconds = 20;

  /** Waits for the pod on the standby, and checks that the old pod has not written since. */
  async function expectFailover(since: number, standbyNode: string): Promise<void> {
    await database.untilWriting(standbyNode);
    const rows = database.acknowledged().slice(since);
    const at = rows.findIndex(({ node }) => node === standbyNode);
    expect(rows.slice(at).filter(({ node }) => node !== standbyNode)).toEqual([]);
    await expectAllRows(since + at);
  }

  const zoneOf = (node: string): string => node.replace('node', 'dc');
  const setLinks = async (node: string, quality: string): Promise<void> => {
    for (const other of nodes.filter((each) => each !== node))
      await cluster.dev('link', zoneOf(node), zoneOf(other), quality);
  };

  test('a data center is cut off and its agent is dead: the pod stops there, and then starts on the standby', async () => {
    await annotate(`standby-interval=${intervalSeconds}s`, 'failover-after=40s', 'standby-pause=10s');
    const { standby } = await untilCopies(
      'the node has confirmed its fence',
      (copies) => copies.standby?.fence?.isConfirmed === true,
    );
    expect(standby?.complete?.isConsistent).toBe(true);
    expect((await cluster.attemptBerth(['status'])).stdout).toMatch(new RegExp(`claim default/${claim}: \\d+s old`));
    expect(await cluster.kubectl.run('get', '--raw', '/metrics')).toMatch(
      /berth_volume_standby_age_seconds\{.*"data-db-0".*\} \d+/,
    );
    const old = await database.location();
    const since = database.acknowledged().length;
    await cluster.killProcess(old.node);
    await setLinks(old.node, '--cut');
    await database.untilWriting(old.node);
    await database.untilWriting(standby?.nodeName);
    await setLinks(old.node, '--heal');
    await cluster.start(old.node);
    await cluster.kubectl.run('wait', '--for=condition=Ready', `node/${old.node}`, '--timeout=120s');
    await expectFailover(since, standby?.nodeName ?? '');

    const directory = old.path.split('/').at(-1) ?? '';
    expect(await cluster.berth('volume', 'list')).toMatch(new RegExp(`${directory} +${old.node} .* default/${claim}`));
    await cluster.berth('volume', 'adopt', directory, '--node', old.node, '--claim', 'rescued');
    await cluster.kubectl.run('wait', '--for=jsonpath={.status.phase}=Bound', 'pvc/rescued', '--timeout=60s');
    expect(await cluster.berth('volume', 'list')).not.toContain('ORPHANED');
  });

  test('a data center is lost permanently: the standby serves, and has lost no more than its interval', async () => {
    await annotate(`standby-interval=${intervalSeconds}s`, 'failover-after-');
    const first = await untilCopies('there is a standby copy', (copies) => copies.standby?.complete !== undefined);
    const { standby } = await untilCopies(
      'a later refresh is running',
      ({ standby: now }) => now?.attempt !== undefined && now.spare === first.standby?.complete?.directory,
    );
    const [{ node }, files] = await Promise.all([database.location(), database.inVolume(checksums)]);
    const since = database.acknowledged().length;
    for (const host of [node, node.replace('node', 'server')]) await cluster.dev('kill', host);
    const last = database.acknowledged().at(-1);
    await until({
      what: `${node} is lost`,
      withinMs,
      poll: () => cluster.kubectl.run('get', 'node', node),
      condition: (table) => table.includes('NotReady'),
    });
    expect(await cluster.berth('volume', 'failover', claim, '--from', node, '--yes')).toContain(
      `the volume is on node ${standby?.nodeName}`,
    );
    await expectFailover(since, standby?.nodeName ?? '');
    const lostSeconds =
      (last?.seconds ?? 0) - ((await database.stored()).findLast((row) => row.node === node)?.seconds ?? 0);
    record({ what: `writes lost with a standby interval of ${intervalSeconds} s` }, lostSeconds * 1_000);
    expect(lostSeconds).toBeLessThanOrEqual(intervalSeconds);
    expect(await database.inVolume(checksums)).toBe(files);
  });
});
