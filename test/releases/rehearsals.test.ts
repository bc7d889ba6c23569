import { copySourceOf, resources } from '@berth/api';
import { hasVerdict } from '@berth/api/stack';
import { stackReleases } from '@berth/stack';
import { describe, expect, test } from 'vitest';
import { rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import type { VirtualCluster } from '../support/commands/virtual-cluster.ts';
import { deletedOrders, openShop, reportData, shop, waiting } from './copied-shop.ts';

test('a copy runs one replica of each release without ports or routes, and only the new one migrates', async () => {
  const { cluster, copies, list, production, run, untilClean } = await openShop();
  const [before, started, exposed] = [production(), new Set<string>(), new Set<string>()];
  const order: string[] = [];
  cluster.core.cache.onChange(() => {
    for (const { name } of copies().map(({ metadata }) => metadata)) {
      for (const { metadata, spec } of list(resources.pods, name).filter((pod) => pod.spec.nodeName)) {
        if (!started.has(metadata.uid)) order.push(`${spec.containers[0]?.name} ${spec.containers[0]?.image}`);
        started.add(metadata.uid);
        if (spec.containers[0]?.ports?.some(({ hostPort }) => hostPort)) exposed.add(metadata.name);
      }
      const services = list(resources.services, name).filter(({ spec }) => spec.type !== 'ClusterIP');
      for (const { metadata } of [...services, ...list(resources.ingresses, name), ...list(resources.cronJobs, name)])
        exposed.add(metadata.name);
    }
  });
  const { code, output } = await run(shop(2), { rehearse: 'only' });
  expect(output).toMatch(
    /copy +claim data.*release 1 +db, web ready.*migrate +exit code 0.*shop.test\/ 200.*release 1 also runs/s,
  );
  expect([code, order, [...exposed]]).toEqual([
    0,
    ['db db:1', 'web app:1', 'migrate app:2', 'web app:2', 'web app:1'],
    [],
  ]);
  await untilClean();
  expect(production()).toEqual(before);
});

test('a deploy follows only a pass, and a rollback asks about code that has failed on the data', async () => {
  const { cluster, context, printed, production, run } = await openShop();
  const before = production();
  reportData(cluster, (step) => (step === 'mark' ? {} : deletedOrders(5)));
  expect(await run(shop(2), { rehearse: true })).toMatchObject({
    code: 1,
    output: expect.stringContaining('["data-loss:orders"]` to the Compose file. Nothing was deployed.'),
  });
  expect(production()).toEqual(before);
  cluster.responseOf = (_request, namespace) => {
    const phase = cluster.core.cache
      .of(resources.stackCopies)
      .list('shop')
      .find((each) => !hasVerdict(each))?.status?.phase;
    return namespace !== 'shop' && phase === 'RollingBack' ? 500 : 200;
  };
  expect((await run(shop(2), { rehearse: true, acceptLoss: ['orders'] })).code, printed()).toBe(0);
  expect((await stackReleases(context)).map(({ rehearsal }) => rehearsal?.rollback)).toEqual([undefined, 'fails']);
  expect((await run(shop(2), { rehearse: true })).output).toContain('nothing to rehearse');
  await expect(rollBackStack(context, waiting)).rejects.toThrow('--accept migrated-data:2');
  expect(printed()).toContain('in the rehearsal of release 2, the earlier code failed on the migrated data');
});

test.each([
  ['once passes with a warning', 1, 4_000, 0, 'worker only after a restart'],
  ['after each start fails', Infinity, 4_000, 1, '✗ worker'],
  ['after each slow start fails', Infinity, 12_000, 1, '✗ worker'],
])('a worker that crashes %s', async (_title, crashes, firstMs, code, text) => {
  const { cluster, copies, list, run } = await openShop();
  cluster.world.timers.every(250, () => {
    for (const pod of copies().flatMap(({ metadata }) => list(resources.pods, metadata.name))) {
      const { name, restartCount = 0, state } = pod.status?.containerStatuses?.[0] ?? {};
      const ranMs = cluster.world.clock.wallMs() - Date.parse(state?.running?.startedAt ?? '');
      if (name === 'worker' && restartCount < crashes && ranMs >= (restartCount === 0 ? firstMs : 12_000))
        cluster.crash(pod);
    }
  });
  const worker = { image: 'worker:2', restart: 'always' };
  const result = await run(shop(1, { worker }), { rehearse: 'only' });
  expect(result).toMatchObject({ code, output: expect.stringContaining(text) });
});

test('a directory that the release adds is writable and empty in the copy', async () => {
  const { cluster, copies, list, run } = await openShop();
  const claims = new Set<string | undefined>();
  cluster.core.cache.onChange(() => {
    for (const { spec } of copies().flatMap(({ metadata }) => list(resources.pods, metadata.name)))
      for (const { mountPath, name, readOnly } of spec.containers[0]?.volumeMounts ?? [])
        if (mountPath === '/exports' && !readOnly)
          claims.add(spec.volumes?.find((each) => each.name === name)?.persistentVolumeClaim?.claimName);
  });
  const worker = {
    image: 'worker:2',
    restart: 'always',
    volumes: ['/srv/exports:/exports'],
    'x-berth-backup': { '/exports': true },
  };
  const result = await run(shop(1, { worker }), { rehearse: 'only' });
  expect(result).toMatchObject({
    code: 0,
    output: expect.stringContaining('/exports is new, so it started empty'),
  });
  expect([...claims]).toEqual([expect.stringMatching(/^directory-\w+$/)]);
});

describe('without a health check, a rehearsal waits for', () => {
  const api = (version: number) => ({ api: { image: `api:${version}`, restart: 'always', ports: ['9000:9000'] } });
  async function openTimed() {
    const opened = await openShop();
    const { cluster, copies, list } = opened;
    const seenMs = new Map<string, number>();
    /** How long the copy has had a running container of this image. */
    const ageMs = (image: string): number => cluster.world.clock.wallMs() - (seenMs.get(image) ?? Infinity);
    cluster.core.cache.onChange(() => {
      for (const { spec, status } of copies().flatMap(({ metadata }) => list(resources.pods, metadata.name))) {
        const image = spec.containers[0]?.image ?? '';
        if (status?.phase === 'Running' && !seenMs.has(image)) seenMs.set(image, cluster.world.clock.wallMs());
      }
    });
    return { ...opened, ageMs };
  }
  const loss = { code: 1, output: expect.stringContaining('5 rows before, 5 deleted') };
  /** The comparison finds the loss only if it begins when `hasLost` holds. */
  function loseOrders(cluster: VirtualCluster, hasLost: () => boolean): void {
    let found: object | undefined;
    reportData(cluster, (step) => {
      if (step === 'after') found ??= hasLost() ? deletedOrders(5) : {};
      return found ?? {};
    });
  }

  test('a program that migrates before it opens its port', async () => {
    const { ageMs, cluster, run } = await openTimed();
    cluster.responseOf = ({ port }) =>
      port === 9000 && ageMs('api:2') < 40_000 ? { status: 502, isClosed: true } : 200;
    loseOrders(cluster, () => ageMs('api:2') >= 39_000);
    expect(await run(shop(1, api(2)), { rehearse: 'only' })).toMatchObject(loss);
  });

  test('a worker that changes data in its first seconds', async () => {
    const { ageMs, cluster, run } = await openTimed();
    loseOrders(cluster, () => ageMs('worker:2') >= 4_000);
    const worker = { image: 'worker:2', restart: 'always' };
    expect(await run(shop(1, { worker }), { rehearse: 'only' })).toMatchObject(loss);
  });
});

describe('the verdict is "not rehearsed", and nothing is deployed,', () => {
  const refused = (port: number) => async () => ({
    connections: [{ service: 'migrate', host: 'outside.test', port, protocol: 'TCP' }],
    silentNodes: [],
  });
  const cases: readonly (readonly [string, (cluster: VirtualCluster) => unknown, object, string])[] = [
    [
      'without room',
      (each) => Object.assign(each.copyObservers, { missingRoom: async () => 'node-1 is full' }),
      {},
      'node-1 is full',
    ],
    [
      'if the serving release fails on the copy',
      (each) =>
        Object.assign(each, { responseOf: (_: unknown, namespace: string) => (namespace === 'shop' ? 200 : 500) }),
      {},
      'release 1, which serves now, does not run on the copy: shop.test/ answers with the status 500',
    ],
    [
      'if a database is outside',
      (each) => Object.assign(each.copyObservers, { refusals: refused(5432) }),
      {},
      'outside.test:5432',
    ],
    [
      'if a node does not say what it has refused',
      (each) =>
        Object.assign(each.copyObservers, { refusals: async () => ({ connections: [], silentNodes: ['node-2'] }) }),
      {},
      'node-2 has not said',
    ],
    [
      'if a service could leave the seal',
      () => undefined,
      { agent: { image: 'a:1', privileged: true } },
      'x-berth-copy: {run: never}',
    ],
  ];
  test.each(cases)('%s', async (_title, arrange, services, text) => {
    const { cluster, production, run, untilClean } = await openShop();
    const before = production();
    arrange(cluster);
    const { code, output } = await run(shop(2, services), { rehearse: true });
    expect([code, output]).toEqual([6, expect.stringContaining(text)]);
    await untilClean();
    expect(production()).toEqual(before);
  });
});

test('a kept copy stays until the next one is kept, or until it is deleted', async () => {
  const { cluster, copies, imageOf, run, untilClean } = await openShop();
  cluster.responseOf = ({ pod }, namespace) => (imageOf(pod, namespace) === 'app:2' ? 500 : 200);
  const names: (string | undefined)[] = [];
  for (const _attempt of [1, 2]) {
    const { code, output } = await run(shop(2), { rehearse: 'only', keep: true });
    expect(code).toBe(1);
    names.push(/--copy ([\w-]+)/.exec(output)?.[1]);
    await cluster.world.runFor(60_000);
    expect(copies().map((each) => copySourceOf(each)?.name)).toEqual(names.slice(-1));
  }
  await cluster.client.json({
    method: 'DELETE',
    path: `/apis/berth.dev/v1/namespaces/shop/stackcopies/${names[1]}`,
  });
  await untilClean();
});

/** They reach every phase. */
const moments = [1, 5, 12, 20, 37, 65, 100, 145, 200, 260, 330, 400];

test.each(moments)('a new leader after request %i reaches the same verdict, and migrates once', async (moment) => {
  const { cluster, list, run, untilClean } = await openShop();
  const migrations = new Set<string>();
  cluster.core.cache.onChange(() => {
    for (const { metadata, spec } of list(resources.pods))
      if (metadata.namespace !== 'shop' && spec.containers[0]?.name === 'migrate') migrations.add(metadata.uid);
  });
  let requests = 0;
  cluster.afterReleaseRequest = () => void (++requests === moment && cluster.replaceLeader(1_000));
  const { code, output } = await run(shop(2), { rehearse: 'only' });
  expect([code, migrations.size, output.match(/✓ new release/g)?.length, requests > moment]).toEqual([0, 1, 1, true]);
  await untilClean();
});

test.each(moments)(
  'a copy that is deleted after request %i leaves nothing, and its source as it was',
  async (moment) => {
    const { cluster, list, production, run, untilClean } = await openShop();
    const before = production();
    let requests = 0;
    cluster.afterReleaseRequest = () => {
      if (++requests !== moment) return;
      const path = `/apis/berth.dev/v1/namespaces/shop/stackcopies/${list(resources.stackCopies)[0]?.metadata.name}`;
      void cluster.background.client.json({ method: 'DELETE', path });
    };
    expect(await run(shop(2), { rehearse: true })).toMatchObject({
      code: 6,
      output: expect.stringContaining('was deleted'),
    });
    // A plan without an object is deleted after ten minutes.
    await cluster.world.runFor(600_000);
    await untilClean();
    expect(production()).toEqual(before);
  },
);

test('a stack that lacks a service until its next deploy is no release to which a rollback could return', async () => {
  const { cluster, context, run } = await openShop();
  await cluster.client.json({ method: 'DELETE', path: '/apis/apps/v1/namespaces/shop/deployments/web' });
  await cluster.world.runFor(60_000);
  expect((await run(shop(2))).code).toBe(0);
  expect((await stackReleases(context)).map(({ user }) => user)).toEqual(['admin', 'admin']);
});
