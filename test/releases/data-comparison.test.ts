// The steps around the comparison of a rehearsal's data. `test/comparison` has the comparison itself.
import { resources } from '@berth/api';
import { type DataLoss, type DataReport, type DataStep, joinedReports } from '@berth/api/databases';
import { describe, expect, test } from 'vitest';
import { claimsIn } from '../../packages/stack/src/releases/pod-claims.ts';
import { podTimes } from '../support/commands/virtual-cluster.ts';
import { type CopiedShop, deletedOrders, openShop, reportData, shop } from './copied-shop.ts';

const changed = { servers: [{ service: 'db', isNeeded: true }] };
const isCompared = (step: DataStep): boolean => ['before', 'scripts', 'control'].includes(step);

/** The pods that have not ended, each with its image and its claims. */
function runningIn({ list }: CopiedShop, namespace: string): string {
  const running = list(resources.pods, namespace).filter(({ status }) => status?.phase !== 'Succeeded');
  return running
    .map((pod) => [pod.spec.containers[0]?.image, ...claimsIn(pod.spec)].join(' on '))
    .toSorted()
    .join(', ');
}

function isIsolating({ copies, list }: CopiedShop): boolean {
  const pods = copies().flatMap(({ metadata }) => list(resources.pods, metadata.name));
  return pods.some((pod) => claimsIn(pod.spec).includes('scripts.data'));
}

async function stepsOf(found: (step: DataStep) => Partial<DataReport>) {
  const opened = await openShop();
  const steps = new Map<DataStep, string>();
  reportData(opened.cluster, (step, namespace) => {
    if (step !== 'reach' && step !== 'survey' && !steps.has(step)) steps.set(step, runningIn(opened, namespace));
    return found(step);
  });
  const { code } = await opened.run(shop(2), { rehearse: 'only' });
  await opened.untilClean();
  return { code, ...Object.fromEntries(steps) };
}

test('nothing runs on the baseline unless a table has changed, and the serving release only after a loss', async () => {
  const [serving, planned] = ['app:1, db:1 on data', 'app:2, db:1 on data'];
  expect(await stepsOf(() => ({}))).toEqual({ code: 0, mark: serving, after: planned, before: serving });
  expect(await stepsOf(() => changed)).toMatchObject({ code: 0, before: 'db:1 on before.data' });
  expect(await stepsOf((step) => ({ ...changed, ...(isCompared(step) && deletedOrders(5)) }))).toEqual({
    ...{ code: 1, mark: serving, after: planned },
    ...{ before: 'db:1 on before.data', scripts: 'db:1 on scripts.data', control: 'app:1, db:1 on before.data' },
  });
});

test('the baseline exists before the first service starts', async () => {
  const { cluster, copies, list, run } = await openShop();
  const states = new Set<string | undefined>();
  cluster.core.cache.onChange(() => {
    for (const { name } of copies().map(({ metadata }) => metadata))
      if (list(resources.pods, name).length > 0 && states.size === 0)
        states.add(cluster.core.cache.of(resources.persistentVolumeClaims).get(`${name}/before.data`)?.status?.phase);
  });
  await run(shop(2), { rehearse: 'only' });
  expect([...states]).toEqual(['Bound']);
});

describe('while the serving release runs on the baseline', () => {
  /** `left` gives the rows that it has not deleted after some seconds. */
  async function rehearseQueue(left: (seconds: number) => number, arrange?: (opened: CopiedShop) => unknown) {
    const opened = await openShop();
    const { clock } = opened.cluster.world;
    let beginMs: number | undefined;
    reportData(opened.cluster, (step) => {
      if (step === 'control') beginMs ??= clock.wallMs();
      const count = beginMs === undefined ? 1_000 : Math.max(0, left((clock.wallMs() - beginMs) / 1_000));
      return { ...changed, ...(isCompared(step) && deletedOrders(Math.ceil(count), 1_000)) };
    });
    arrange?.(opened);
    return await opened.run(shop(2), { rehearse: 'only' });
  }

  test('a slow worker gets the time to take the same rows from its queue', async () => {
    const output = expect.stringContaining('the serving release deletes the same data in orders');
    expect(await rehearseQueue((seconds) => 1_000 - 15 * seconds)).toEqual({ code: 0, output });
  });

  test('a periodic job gets as long as the services of the rehearsal had', async () => {
    expect((await rehearseQueue((seconds) => (seconds < 9 ? 1_000 : 0))).code).toBe(0);
  });

  test('what it leaves fails the release', async () => {
    const output = expect.stringContaining('1,000 rows before, 400 deleted');
    expect(await rehearseQueue((seconds) => Math.max(400, 1_000 - 100 * seconds))).toEqual({ code: 1, output });
  });

  test('a worker that is still busy at the timeout leaves the release not rehearsed', async () => {
    const output = expect.stringContaining('release 1 is still changing the same data itself');
    expect(await rehearseQueue((seconds) => 1_000 - seconds)).toEqual({ code: 6, output });
  });

  test.each([
    ['web', 'release 1 does not run again to show whether it does the same: web'],
    ['db', 'the earlier data cannot be read: db'],
  ])('a crash of %s leaves the release not rehearsed', async (service, text) => {
    const crash = ({ cluster, copies, list }: CopiedShop) =>
      cluster.core.cache.onChange(() => {
        const pods = copies().flatMap(({ metadata }) => list(resources.pods, metadata.name));
        const isOnBaseline = pods.some((pod) => claimsIn(pod.spec).includes('before.data'));
        for (const pod of isOnBaseline ? pods : [])
          if (pod.status?.containerStatuses?.some(({ name, state }) => name === service && state?.running))
            cluster.crash(pod);
      });
    expect(await rehearseQueue(() => 1_000, crash)).toEqual({ code: 6, output: expect.stringContaining(text) });
  });
});

describe('the one-off services run once more without the application', () => {
  const [loss] = deletedOrders(5).losses as [DataLoss];

  /** `left` gives the losses of the scripts and the others after a round on the baseline. */
  async function rehearse(
    left: (excusesScripts: boolean) => readonly [number, number],
    given: object | ((version: number) => object) = {},
    arrange?: (opened: CopiedShop) => unknown,
  ) {
    const opened = await openShop();
    const more = typeof given === 'function' ? given : () => given;
    expect((await opened.run(shop(1, more(1)), { yes: true })).code).toBe(0);
    const { copyObservers } = opened.cluster;
    const [{ readData }, steps] = [copyObservers, new Set<string>()];
    copyObservers.readData = async (request) => {
      const { excusesScripts = false, namespace, step } = request;
      if (step === 'scripts' || step === 'control') steps.add(`${step}: ${runningIn(opened, namespace)}`);
      const isKnown = [...steps].some((each) => each.startsWith('scripts'));
      const [scripted, others] = step === 'control' ? left(excusesScripts) : isKnown ? [2, 3] : [0, 5];
      const losses = isCompared(step) ? [{ ...loss, scripted, count: scripted + others }] : [];
      return joinedReports([await readData(request), { ...changed, losses }]);
    };
    arrange?.(opened);
    return { ...(await opened.run(shop(2, more(2)), { rehearse: 'only' })), steps: [...steps] };
  }

  test('what they lose fails the release, whatever the application does', async () => {
    expect(await rehearse((isQuiet) => [2, isQuiet ? 3 : 0])).toEqual({
      ...{ code: 1, output: expect.stringContaining('5 rows before, 2 deleted') },
      steps: ['scripts: db:1 on scripts.data', 'control: db:1 on before.data', 'control: app:1, db:1 on before.data'],
    });
  });

  test('what the database does by itself is excused', async () => {
    expect(await rehearse(() => [0, 0])).toMatchObject({ code: 0 });
  });

  const services = {
    cache: { restart: 'always', image: 'redis:8' },
    api: { restart: 'always', image: 'api:1', ports: ['127.0.0.1:9000:9000'] },
  };

  test('they keep every database, but no other service that they do not depend on', async () => {
    expect((await rehearse(() => [0, 0], services)).steps[0]).toBe('scripts: db:1 on scripts.data, redis:8');
  });

  test.each([
    [0, 6, 'migrate needs api, which changes orders of shop in db by itself'],
    [1, 1, '1 deleted'],
  ])('a dependency that leaves %i of their losses unexplained gives the exit code %i', async (left, code, text) => {
    const migrate = (version: number) => ({ migrate: { image: `app:${version}`, depends_on: ['db', 'api'] } });
    let opened: CopiedShop | undefined;
    const hasApi = () =>
      opened !== undefined && runningIn(opened, opened.copies()[0]?.metadata.name ?? '').includes('api:1');
    const more = (version: number) => ({ ...services, ...migrate(version) });
    const result = await rehearse(
      () => [hasApi() ? left : 2, 0],
      more,
      (each) => {
        opened = each;
      },
    );
    expect(result).toMatchObject({ code, output: expect.stringContaining(text) });
  });

  test.each([
    [0, 6, 'migrate does not run without it to show its own changes'],
    [1, 1, '1 deleted'],
  ])('if they fail, and %i losses remain, the exit code is %i', async (others, code, text) => {
    const crash = (opened: CopiedShop) => {
      const { cluster, copies, list } = opened;
      cluster.timesOf = () => ({ ...podTimes, runMs: 3_000 });
      cluster.world.timers.every(500, () => {
        const pods = copies().flatMap(({ metadata }) => list(resources.pods, metadata.name));
        for (const pod of isIsolating(opened) ? pods : [])
          if (pod.status?.containerStatuses?.some(({ name, state }) => name === 'migrate' && state?.running))
            cluster.crash(pod);
      });
    };
    expect(await rehearse(() => [0, others], {}, crash)).toMatchObject({ code, output: expect.stringContaining(text) });
  });
});

test('a kept copy has the new release on the migrated data, and does not migrate it again', async () => {
  const opened = await openShop();
  const { cluster, copies, list, run } = opened;
  const migrations = new Set<string>();
  cluster.core.cache.onChange(() => {
    for (const { metadata, spec } of copies().flatMap((each) => list(resources.pods, each.metadata.name)))
      if (spec.containers[0]?.name === 'migrate' && !isIsolating(opened)) migrations.add(metadata.uid);
  });
  reportData(cluster, (step) => ({ ...changed, ...(isCompared(step) && deletedOrders(5)) }));
  expect((await run(shop(2), { rehearse: 'only', keep: true })).code).toBe(1);
  const namespace = copies()[0]?.metadata.name ?? '';
  const claims = list(resources.persistentVolumeClaims, namespace).map(({ metadata }) => metadata.name);
  expect([runningIn(opened, namespace), claims, migrations.size]).toEqual(['app:2, db:1 on data', ['data'], 1]);
});

test('an entry of the file accepts a loss or a lock for one release, and so does --accept', async () => {
  const { cluster, run } = await openShop();
  const locks = [
    {
      claim: 'data',
      kind: 'postgresql',
      service: 'db',
      database: 'shop',
      table: 'orders',
      blocks: 'reads',
      ms: 75_000,
    },
  ] as const;
  reportData(cluster, (step) => (isCompared(step) ? { ...deletedOrders(5), locks } : {}));
  const both = ['data-loss:orders', 'long-lock:orders'];
  const codeOf = async (version: number, entries: readonly string[], options = {}) =>
    (await run({ ...shop(version), 'x-berth-accept': entries }, { rehearse: true, ...options })).code;
  expect([
    await codeOf(2, both.slice(0, 1)),
    await codeOf(2, both.slice(1)),
    await codeOf(2, [], { yes: true }),
  ]).toEqual([1, 1, 1]);
  expect([await codeOf(2, both), await codeOf(3, both), await codeOf(3, both, { accept: both })]).toEqual([0, 1, 0]);
});

describe('a database without a health check', () => {
  const db = { image: 'postgres:17', restart: 'always', volumes: ['data:/data'] };
  const dump = { image: 'postgres:17', restart: 'always', entrypoint: ['sleep', '9'], volumes: ['data:/data:ro'] };

  async function rehearseWith(stateAfter: (seconds: number) => object | undefined) {
    const { cluster, run } = await openShop();
    expect((await run(shop(1, { db, dump }), { yes: true })).code).toBe(0);
    const beginMs = cluster.world.clock.wallMs();
    let markedSeconds = 0;
    reportData(cluster, (step) => {
      const seconds = (cluster.world.clock.wallMs() - beginMs) / 1_000;
      const state = stateAfter(seconds);
      if (step === 'mark') markedSeconds = seconds;
      const volumes = [{ claim: 'data', files: 9, directories: [{ kind: 'postgresql', path: 'pg' }] }];
      return step === 'survey'
        ? { volumes }
        : { servers: step === 'reach' && state ? [{ service: 'db', ...state }] : [] };
    });
    return { ...(await run(shop(2, { db, dump }), { rehearse: 'only' })), markedSeconds };
  }

  test('is awaited through its entry point and its recovery', async () => {
    const result = await rehearseWith((seconds) =>
      seconds < 30 ? undefined : seconds < 70 ? { problem: 'recovering' } : {},
    );
    expect([result.code, result.markedSeconds >= 70]).toEqual([0, true]);
  });

  test('leaves the release not rehearsed if it never answers', async () => {
    const output = expect.stringContaining(
      'the database of db does not answer: recovering. To wait longer, pass --timeout',
    );
    expect(await rehearseWith(() => ({ problem: 'recovering' }))).toMatchObject({ code: 6, output });
  });

  test('is not awaited if it refuses the login', async () => {
    expect((await rehearseWith(() => ({ problem: 'denied', isRefused: true }))).markedSeconds).toSatisfy(
      (each) => each > 0 && each < 30,
    );
  });
});

test.each(['mark', 'after', 'before'])(
  'a node that fails in the step %s leaves the release not rehearsed',
  async (failing) => {
    const { cluster, run } = await openShop();
    reportData(cluster, (step) => {
      if (step === failing) throw new Error('node-1 is gone');
      return {};
    });
    expect(await run(shop(2), { rehearse: true })).toEqual({
      code: 6,
      output: expect.stringContaining('node-1 is gone'),
    });
  },
);
