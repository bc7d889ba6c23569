// Each condition under which a copy fails, waits or gives no verdict.
import { type JsonRequest, type Pod, resources, type Stored } from '@berth/api';
import { joinedReports } from '@berth/api/databases';
import { describe, expect, test } from 'vitest';
import { ServerUnreachable } from '../../packages/cli/src/client/api-client.ts';
import type { DeployOptions } from '../../packages/cli/src/stack/deploy.ts';
import { reportOutage, reportUnplanned } from '../../packages/cli/src/stack/rehearsal.ts';
import type { PodTimes } from '../../packages/fork/src/model/pod-times.ts';
import { podTimes } from '../support/commands/virtual-cluster.ts';
import { openShop, shop } from './copied-shop.ts';

const writes = { requester: { user: 'node', groups: ['system:masters'] }, cause: 'test' };
const healthcheck = { test: ['CMD', 'check'], interval: '5s', retries: 3 };
const db = { image: 'postgres:17', restart: 'always', volumes: ['data:/var/lib/postgresql/data'], healthcheck };
const worker = { image: 'worker:1', restart: 'always' };
const api = { image: 'api:2', restart: 'always', healthcheck };
const result = (code: number, text: string) => ({ code, output: expect.stringContaining(text) });

/** A shop with these further services in production. The times of images apply only in copies. */
async function openCopies(services?: object) {
  const opened = await openShop();
  const { cluster, copies, list, run } = opened;
  if (services) expect((await run(shop(1, services), { yes: true })).code, opened.printed()).toBe(0);
  const times = new Map<string | undefined, Partial<PodTimes>>();
  const imageOf = ({ spec }: Pod) => spec.containers[0]?.image;
  const podsOf = (image: string) =>
    copies().flatMap(({ metadata }) => list(resources.pods, metadata.name).filter((pod) => imageOf(pod) === image));
  const runs = ({ status }: Pod) => status?.containerStatuses?.[0]?.state?.running !== undefined;
  const isReady = (image: string) => podsOf(image).some(({ status }) => status?.containerStatuses?.[0]?.ready);
  const state = { answers: () => isReady(db.image), readsAfterEnd: [] as boolean[], script: '' };
  cluster.timesOf = (pod) => ({ ...podTimes, ...(pod.metadata.namespace !== 'shop' && times.get(imageOf(pod))) });
  cluster.copyObservers.readData = async ({ namespace, step }) => {
    if (step === 'after') state.readsAfterEnd.push(!podsOf(state.script).some(runs));
    const volumes = list(resources.persistentVolumeClaims, namespace).map(({ metadata }) => ({
      claim: metadata.name,
      files: 0,
      directories: step === 'survey' ? [{ kind: 'postgresql', path: '' }] : [],
    }));
    const servers = [{ service: 'db', ...(!state.answers() && { problem: 'it is in recovery' }) }];
    return joinedReports([{ volumes, servers: step === 'reach' ? servers : [] }]);
  };
  /** Calls `act` for the running pods of an image, as long as they run. */
  const whileRunning = (image: string, act: (pod: Stored<Pod>) => unknown) =>
    cluster.world.timers.every(250, () => {
      for (const pod of podsOf(image).filter(runs)) act(pod);
    });
  const setStatus = ({ metadata }: Stored<Pod>, change: (status: NonNullable<Pod['status']>) => object) => {
    const changed = (pod: Pod) => ({ ...pod, status: { ...pod.status, ...change(pod.status ?? {}) } });
    void cluster.core.registry.modify(resources.pods, metadata, 'status', changed, writes).catch(() => undefined);
  };
  const setContainer = (pod: Stored<Pod>, fields: object) =>
    setStatus(pod, ({ containerStatuses = [] }) => ({
      containerStatuses: containerStatuses.map((each) => ({ ...each, ...fields })),
    }));
  const rehearse = (project: object, options: Partial<DeployOptions> = {}) =>
    run(project, { rehearse: 'only', timeoutSeconds: 120, ...options });
  return { ...opened, podsOf, rehearse, runs, setContainer, setStatus, state, times, whileRunning };
}

describe('the data is read after a one-off service', () => {
  const script = (more: object = {}) => shop(1, { script: { image: 'script:1', ...more } });

  test('for which nothing waits', async () => {
    const { rehearse, state, times } = await openCopies();
    state.script = 'script:1';
    times.set('script:1', { runMs: 50_000 });
    expect(await rehearse(script({ restart: 'no' }))).toMatchObject(result(0, 'exit code 0 after 50 s'));
    expect(state.readsAfterEnd[0]).toBe(true);
  });

  test('without a restart policy', async () => {
    const { cluster, rehearse, setContainer, state, whileRunning } = await openCopies();
    state.script = 'script:1';
    whileRunning('script:1', (pod) => {
      const ranMs = cluster.world.clock.wallMs() - Date.parse(pod.metadata.creationTimestamp);
      if (ranMs >= 50_000) setContainer(pod, { state: { terminated: { exitCode: 0 } } });
    });
    expect([(await rehearse(script())).code, state.readsAfterEnd[0]]).toEqual([0, true]);
  });

  test.each([
    [{ restart: 'no' }, 'script has not ended after 20 s'],
    [{}, 'script still runs, and may be a script that changes data. Give a worker "restart: always"'],
  ])('and never if one with %j does not end', async (more, text) => {
    const { rehearse, state, times } = await openCopies();
    times.set('script:1', { runMs: 3_600_000 });
    expect(await rehearse(script(more), { timeoutSeconds: 20 })).toMatchObject(result(6, text));
    expect(state.readsAfterEnd).toEqual([]);
  });
});

describe('a worker that cannot start again fails a release that restarts it', () => {
  const dependent = (restart: boolean) => ({
    ...worker,
    depends_on: { web: { condition: 'service_started', restart } },
  });

  test.each([
    ['with depends_on.restart', true, {}, 1],
    ['with --force-recreate', false, { forceRecreate: true }, 1],
    ['and no other release', false, {}, 0],
  ])('%s', async (_title, restart, options, code) => {
    const { cluster, podsOf, rehearse, whileRunning } = await openCopies({ worker: dependent(restart) });
    let first: string | undefined;
    whileRunning('worker:1', (pod) => {
      first ??= pod.metadata.uid;
      const ranMs =
        cluster.world.clock.wallMs() - Date.parse(pod.status?.containerStatuses?.[0]?.state?.running?.startedAt ?? '');
      if (pod.metadata.uid !== first && podsOf('app:2').length > 0 && ranMs >= 8_000) cluster.crash(pod);
    });
    const outcome = await rehearse(shop(2, { worker: dependent(restart) }), options);
    expect(outcome).toMatchObject(result(code, code === 0 ? 'has passed' : '✗ worker'));
    expect(outcome.output).toContain('✓ release 2 ');
  });
});

describe('a health check', () => {
  test.each([
    ['that never passes fails the release', Infinity, 0, result(1, '✗ api')],
    ['waits for a service that works', 100_000, 0.5, result(0, 'has passed')],
    [
      'gives no verdict if the service works until the timeout',
      Infinity,
      0.5,
      result(6, 'api is not ready after 120 s'),
    ],
  ])('%s', async (_title, readyMs, cores, expected) => {
    const { cluster, podsOf, rehearse, times } = await openCopies();
    times.set(api.image, { readyMs });
    cluster.copyObservers.usedCores = () => new Map(podsOf(api.image).map(({ metadata }) => [metadata.name, cores]));
    expect(await rehearse(shop(1, { api }))).toMatchObject(expected);
  });

  test.each([
    [100_000, result(0, 'has passed')],
    [Infinity, result(6, 'db is not ready after 120 s')],
  ])('neither fails nor restarts a database that recovers for %d ms', async (readyMs, expected) => {
    const { rehearse, times, whileRunning } = await openCopies({ db });
    times.set(db.image, { readyMs });
    const restartsAfter = new Set<boolean>();
    whileRunning(db.image, ({ spec }) => {
      const { livenessProbe, startupProbe } = spec.containers[0] ?? {};
      restartsAfter.add(livenessProbe !== undefined || (startupProbe?.failureThreshold ?? 0) * 5 < 3_600);
    });
    expect(await rehearse(shop(2, { db }))).toMatchObject(expected);
    expect([...restartsAfter]).toEqual([false]);
  });

  test('fails a new database that answers', async () => {
    const { rehearse, state, times } = await openCopies({ db });
    state.answers = () => true;
    times.set('postgres:17.1', { readyMs: Infinity });
    expect(await rehearse(shop(1, { db: { ...db, image: 'postgres:17.1' } }))).toMatchObject(result(1, '✗ db'));
  });
});

describe('a migration that fails', () => {
  const project = (more: object = {}) => shop(1, { db, script: { image: 'script:1', restart: 'no' }, ...more });

  test.each([
    ['is the fault of the release', 'nothing', result(1, 'The rehearsal has failed: script: exit code 137')],
    ['after a crash of the unchanged database is not', 'crash', result(6, 'but db has crashed in the copy')],
    ['while the database recovers is not', 'recovery', result(6, 'but the database of db was starting or recovering')],
  ])('%s', async (_title, event, expected) => {
    const { cluster, podsOf, rehearse, state, times, whileRunning } = await openCopies({ db });
    times.set('script:1', { runMs: 60_000 });
    whileRunning('script:1', (pod) => {
      if (event === 'crash') for (const each of podsOf(db.image)) cluster.crash(each);
      if (event === 'recovery') state.answers = () => false;
      cluster.crash(pod);
    });
    expect(await rehearse(project())).toMatchObject(expected);
  });
});

test('an unchanged worker that the migration breaks is the fault of the release', async () => {
  const { cluster, podsOf, rehearse, whileRunning } = await openCopies({ db, worker });
  whileRunning(worker.image, (pod) => podsOf('app:2').length > 0 && cluster.crash(pod));
  expect(await rehearse(shop(2, { db, worker }))).toMatchObject(result(1, '✗ worker'));
});

test('a service that has crashed and is not ready at the timeout fails the release', async () => {
  const { cluster, rehearse, times, whileRunning } = await openCopies();
  times.set(api.image, { readyMs: Infinity });
  whileRunning(api.image, (pod) => pod.status?.containerStatuses?.[0]?.restartCount === 0 && cluster.crash(pod));
  expect(await rehearse(shop(1, { api }), { timeoutSeconds: 20 })).toMatchObject(
    result(1, 'api is not ready after 20 s'),
  );
});

test('a cluster that does not answer, or lacks a node of the stack, has not rehearsed the release', async () => {
  const { context, list } = await openCopies();
  const [fault, options] = [new Error('no plan'), { deploys: true }];
  expect(reportOutage(context.terminal, new ServerUnreachable('no answer'), options)).toBe(6);
  expect(() => reportOutage(context.terminal, fault, options)).toThrow(fault);
  const withDown = (name = '') => {
    const items = [
      { name, ready: false },
      { name: 'spare', ready: true },
    ];
    const json = (request: JsonRequest) =>
      request.path.endsWith('/nodeimages') ? { items } : context.client.json(request);
    return { ...context, client: { json } } as never;
  };
  expect(await reportUnplanned(withDown(list(resources.pods, 'shop')[0]?.spec.nodeName), fault, options)).toBe(6);
  expect(await reportUnplanned(withDown('unused'), undefined, options)).toBe(1);
  await expect(reportUnplanned(withDown('unused'), fault, options)).rejects.toThrow(fault);
});

describe('a limit of the copy gives no verdict:', () => {
  const killed = { lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } } };
  const unpulled = { state: { waiting: { reason: 'ImagePullBackOff', message: 'no route' } } };

  test.each([
    ['its memory', killed, {}, result(6, 'worker needs more memory than the node has for copies')],
    ['not the memory limit of the service', killed, { mem_limit: '64m' }, result(0, 'has passed')],
    ['an image', unpulled, {}, result(6, 'the image of worker cannot be pulled: no route')],
    [
      'a node',
      {},
      { deploy: { placement: { constraints: ['node.labels.a == b'] } } },
      result(6, 'no node can run worker'),
    ],
  ])('%s', async (_title, fields, more, expected) => {
    const { rehearse, setContainer, whileRunning } = await openCopies();
    whileRunning(worker.image, (pod) => setContainer(pod, fields));
    expect(await rehearse(shop(1, { worker: { ...worker, ...more } }))).toMatchObject(expected);
  });

  test('an eviction', async () => {
    const { rehearse, setStatus, whileRunning } = await openCopies();
    whileRunning(worker.image, (pod) => setStatus(pod, () => ({ reason: 'Evicted', message: 'no memory' })));
    expect(await rehearse(shop(1, { worker }))).toMatchObject(result(6, 'the node has stopped worker of the copy'));
  });
});

describe('a preview gets no route and starts no application', () => {
  const scrub = (name: string, more: object = {}) => ({
    [name]: { image: `${name}:1`, profiles: ['copy'], 'x-berth-copy': { run: 'prepare' }, ...more },
  });
  const site = { ...worker, 'x-berth-host': { host: 'www.localhost', port: 80 } };
  const helper = { image: 'helper:1', restart: 'no' };
  const needs = (name: string) => ({ depends_on: { [name]: { condition: 'service_completed_successfully' } } });

  test.each<[string, object, string, string]>([
    ['if its preparing service fails', scrub('scrub'), 'scrub:1', 'scrub: exit code 137'],
    [
      'if the second one fails',
      { ...scrub('scrub'), ...scrub('second', needs('scrub')) },
      'second:1',
      'second: exit code 137',
    ],
    [
      'if a service fails that it needs',
      { ...scrub('scrub', needs('helper')), helper },
      'helper:1',
      'helper: exit code 137',
    ],
    ['if it does not end', scrub('scrub'), '', 'scrub has not ended after 90 s'],
    ['if it has none', {}, '', 'it would show the real data'],
    [
      'if a service could leave the seal',
      { ...scrub('scrub'), agent: { ...worker, privileged: true } },
      '',
      'agent cannot run in a copy',
    ],
  ])('%s', async (_title, services, failing, text) => {
    const { cluster, copies, list, podsOf, preview, times, whileRunning } = await openCopies();
    times.set(failing || 'scrub:1', { runMs: 3_600_000 });
    whileRunning(failing, (pod) => cluster.crash(pod));
    const { code, output } = await preview('pr', shop(2, services), { realData: false });
    const routes = copies().flatMap(({ metadata }) => list(resources.ingresses, metadata.name));
    expect([code === 0, output, routes, podsOf('app:2')]).toEqual([false, expect.stringContaining(text), [], []]);
  });

  test.each([
    ['without room', 'pr', 'localhost', 'node-1 is full'],
    ['under a host of the stack', 'www', 'localhost', 'www.localhost is a host of the stack itself'],
    ['without certificates', 'pr', 'example.com', 'a preview needs HTTPS'],
  ])('%s', async (_title, name, domain, text) => {
    const { cluster, podsOf, preview } = await openCopies();
    cluster.copyObservers.missingRoom = async () => 'node-1 is full';
    const { code, output } = await preview(name, shop(2, { ...scrub('scrub'), site }), { domain });
    expect([code === 0, output, podsOf('app:2')]).toEqual([false, expect.stringContaining(text), []]);
  });
});
