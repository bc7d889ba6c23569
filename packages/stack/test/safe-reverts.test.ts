import { type Pod, withLastApplied } from '@berth/api';
import { imageIdAnnotation } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { templateOf } from '../../compose/src/convert/workload-template.ts';
import { type Workload, withPodAnnotations } from '../../compose/src/convert/workloads.ts';
import type { LiveService } from '../src/cluster/stack-view.ts';
import type { StackPlan } from '../src/planning/stack-plan.ts';
import type { ReleaseRequest } from '../src/releases/release-request.ts';
import { isStartedBy, revertObstacles, usedServices, withReverted } from '../src/releases/safe-reverts.ts';
import { converted } from './reviewed.ts';

type Services = Readonly<Record<string, object | undefined>>;

const counts = { replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1 };
const ofDaemons = {
  desiredNumberScheduled: 1,
  currentNumberScheduled: 1,
  updatedNumberScheduled: 1,
  numberAvailable: 1,
};
const complete = { succeeded: 1, conditions: [{ type: 'Complete', status: 'True' }] };

function liveOf(workload: Workload, status: object = {}, pods: readonly Pod[] = []): LiveService {
  const own = {
    observedGeneration: 1,
    ...(workload.kind === 'Job' ? complete : { ...counts, ...ofDaemons }),
    ...status,
  };
  const { metadata, ...rest } = withLastApplied(workload, undefined);
  return {
    workload: { ...rest, metadata: { ...metadata, generation: 1 }, status: own } as Workload,
    pods,
    allPods: pods,
  };
}

function requestOf(before: Services, after: Services): ReleaseRequest {
  const [earlier, stack] = [before, after].map((services) => converted({ services }).stack) as [StackPlan, StackPlan];
  const live = new Map(earlier.services.map(({ name, workload }) => [name, liveOf(workload)]));
  const members = [
    ...earlier.shared.map((each) => withLastApplied(each, undefined)),
    ...[...live.values()].map(({ workload }) => workload),
  ];
  const unchanged = Object.keys(after).filter((name) => JSON.stringify(before[name]) === JSON.stringify(after[name]));
  return {
    plan: { ...stack, live, members, forceRecreate: false } as unknown as StackPlan,
    unchanged: new Set(unchanged),
    displaced: [],
    wait: true,
  };
}

interface Situation {
  readonly failed?: readonly string[];
  plan?(plan: StackPlan): Partial<StackPlan>;
  now?(workload: Workload): LiveService | undefined;
}

/** For each failed service: `returns`, the obstacle, or nothing if it is no candidate. */
function verdicts(before: Services, after: Services, { failed = ['web'], now, plan: change }: Situation = {}): string {
  const given = requestOf(before, after);
  const plan = { ...given.plan, ...change?.(given.plan) };
  const live = new Map(plan.services.map(({ name, workload }) => [name, now?.(workload) ?? liveOf(workload)]));
  const services = plan.services.filter(({ name }) => failed.includes(name));
  return [...revertObstacles({ ...given, plan }, services, live).values()].map((each) => each ?? 'returns').join('; ');
}

const program = (image: string, more: object = {}) => ({ image, restart: 'always', ...more });
const site = (tag: number, more: object = {}, host = 'shop.test') =>
  program(`web:${tag}`, { 'x-berth-host': { host, port: 80 }, ...more });
const action = (failure_action: string) => ({ deploy: { update_config: { failure_action } } });
const job = (tag: number, more: object = {}) => ({ image: `migrate:${tag}`, restart: 'no', ...more });
const data = { volumes: ['old:/data'] };
const usesCache = { depends_on: ['cache'] };
const cacheChanged = 'it uses cache, which this release has changed too';
const migrated = 'migrate may have migrated its data';

test.each<[string, (tag: number) => Services, string]>([
  ['a site', (tag) => ({ web: site(tag) }), 'returns'],
  ['a service without a host name', (tag) => ({ web: program(`web:${tag}`), other: site(1) }), ''],
  ['a site that loses its host name', (tag) => ({ web: tag === 1 ? site(1) : program('web:2') }), 'returns'],
  ['a site that gets its host name', (tag) => ({ web: tag === 2 ? site(2) : program('web:1') }), 'returns'],
  ['a site beside another one', (tag) => ({ web: site(tag), other: site(tag, {}, 'other.test') }), 'returns'],
  ['a new site', (tag) => ({ web: tag === 1 ? undefined : site(2), other: program('a') }), ''],
  ['an unchanged site', () => ({ web: site(1) }), ''],
  ['a site in another mode', (tag) => ({ web: site(tag, tag === 2 ? { deploy: { mode: 'global' } } : {}) }), ''],
  ['a Job', (tag) => ({ web: site(tag, { deploy: { mode: 'replicated-job' } }) }), ''],
  ['a site with `pause`', (tag) => ({ web: site(tag, action('pause')) }), ''],
  ['a site after a migration', (tag) => ({ web: site(tag), migrate: job(tag) }), migrated],
  [
    'a site after a migration, with `rollback`',
    (tag) => ({ web: site(tag, action('rollback')), migrate: job(tag) }),
    'returns',
  ],
  ['a site with an unchanged migration', (tag) => ({ web: site(tag), migrate: job(1) }), 'returns'],
  [
    'a site with a migration that runs again',
    (tag) => ({ web: site(tag), migrate: job(1, { expose: [80] }) }),
    migrated,
  ],
  ['a site with a new image and data', (tag) => ({ web: site(tag, data) }), 'its new image may have changed its data'],
  ['a site with a new variable and data', (tag) => ({ web: site(1, { ...data, environment: { A: tag } }) }), 'returns'],
  ['a site with an unchanged cache', (tag) => ({ web: site(tag, usesCache), cache: program('cache:1') }), 'returns'],
  [
    'a site with a changed cache',
    (tag) => ({ web: site(tag, usesCache), cache: program(`cache:${tag}`) }),
    cacheChanged,
  ],
  [
    'a site with a new cache',
    (tag) => (tag === 1 ? { web: site(1) } : { web: site(2, usesCache), cache: program('c') }),
    'returns',
  ],
  [
    'a site with a changed worker',
    (tag) => ({ web: site(tag), worker: program(`web:${tag}`, { depends_on: ['web'] }) }),
    'returns',
  ],
])('%s that fails', (_case, file, expected) => {
  expect(verdicts(file(1), file(2))).toBe(expected);
});

const plain = [{ web: site(1) }, { web: site(2) }] as const;

test('nothing returns in a rollback, or to a version that was not ready', () => {
  const unready = ({ live }: StackPlan) => ({
    live: new Map([['web', liveOf(live.get('web')?.workload as Workload, { availableReplicas: 0 })]]),
  });
  expect(verdicts(...plain, { plan: () => ({ returnsTo: { number: 1 } as never }) })).toBe('');
  expect(verdicts(...plain, { plan: unready })).toBe('');
});

test('a script that has completed counts as a migration', () => {
  const file = (tag: number) => ({ web: site(tag), migrate: { image: `migrate:${tag}` } });
  const exited = { status: { containerStatuses: [{ ready: true, state: { terminated: { exitCode: 0 } } }] } };
  const pods = [{ metadata: {}, spec: { containers: [] }, ...exited } as unknown as Pod];
  const now = (workload: Workload) => (workload.metadata.name === 'migrate' ? liveOf(workload, {}, pods) : undefined);
  expect([verdicts(file(1), file(2)), verdicts(file(1), file(2), { now })]).toEqual(['returns', migrated]);
});

test('a Job that still runs counts as a migration', () => {
  const now = (workload: Workload) => liveOf(workload, { succeeded: 0, conditions: [] });
  expect(verdicts({ web: site(1) }, { web: site(2), migrate: job(2) }, { now })).toBe(migrated);
});

test('the Job of a profile that is not enabled is no migration', () => {
  const idle = (workload: Workload) => ({
    ...workload,
    metadata: { ...workload.metadata, labels: { 'berth.dev/idle': '' } },
  });
  const plan = ({ services }: StackPlan) => ({
    services: services.map((each) => (each.name === 'web' ? each : { ...each, workload: idle(each.workload) })),
  });
  expect(verdicts({ web: site(1) }, { web: site(2), migrate: job(2) }, { plan })).toBe('returns');
});

test('a tag that names another image is a new image', () => {
  const plan = ({ services }: StackPlan) => ({
    services: services.map((each) => ({
      ...each,
      workload: withPodAnnotations(each.workload, { [imageIdAnnotation]: 'b' }),
    })),
  });
  expect(verdicts({ web: site(1, data) }, { web: site(1, data) }, { plan })).toContain('its new image');
});

test('a service returns together with the one that it uses, or after that has been rolled back', () => {
  const file = (tag: number, more = {}) => ({ web: site(tag, usesCache), cache: site(tag, more, 'cache.test') });
  const failed = ['web', 'cache'];
  expect(verdicts(file(1), file(2), { failed })).toBe('returns; returns');
  expect(verdicts(file(1, data), file(2, data), { failed })).toBe(
    `${cacheChanged}; its new image may have changed its data`,
  );
  const conditions = [{ type: 'RolledBack', status: 'True', reason: 'CrashLoop', message: 'it crashed' }];
  const now = (workload: Workload) =>
    workload.metadata.name === 'cache' ? liveOf(workload, { conditions }) : undefined;
  expect(verdicts(file(1), file(2), { now })).toBe('returns');
});

test.each<[string, object, object, readonly string[]]>([
  ['a dependency', {}, { depends_on: ['api', 'migrate'] }, ['api', 'db']],
  ['a variable', {}, { environment: { URL: 'redis://:secret@cache:6379/0' } }, ['cache']],
  ['an earlier variable', { environment: { HOST: 'cache' } }, {}, ['cache']],
  ['a command', {}, { entrypoint: ['wait-for', 'db:5432'], command: ['--cache=cache'] }, ['cache', 'db']],
  ['other words', {}, { environment: { A: 'cache.example.com', B: 'my-db', C: 'web' } }, []],
])('the services that a service uses, from %s', (_case, before, after, expected) => {
  const others = {
    api: program('a', { links: ['db'] }),
    cache: program('c', { deploy: { mode: 'global' } }),
    db: program('d'),
    migrate: job(1),
  };
  const { plan } = requestOf({ web: site(1, before), ...others }, { web: site(2, after), ...others });
  const web = plan.services.find(({ name }) => name === 'web');
  expect(
    web &&
      usedServices(plan, web)
        .map(({ name }) => name)
        .sort(),
  ).toEqual(expected);
});

test('the schedules return with a service, and nothing else does', () => {
  const schedule = (tag: number) => ({ image: `report:${tag}`, 'x-berth-schedule': '0 0 * * *' });
  const file = (tag: number) => ({ web: site(tag), worker: program(`worker:${tag}`), report: schedule(tag) });
  const [before, after] = [file(1), { ...file(2), added: schedule(2) }];
  const images = (names?: readonly string[]) =>
    withReverted(requestOf(before, after).plan, names)
      .services.map(({ workload }) => templateOf(workload).spec?.containers[0]?.image)
      .join();
  expect(verdicts(before, after)).toBe('returns');
  expect([images(['web']), images()]).toEqual(['web:1,worker:2,report:1,report:2', 'web:2,worker:2,report:2,report:2']);
});

test('a schedule starts nothing, and a workload that is gone is still a changed one', () => {
  const file = (tag: number) => ({
    web: site(tag, usesCache),
    cache: program(`cache:${tag}`),
    report: { image: `report:${tag}`, 'x-berth-schedule': '0 0 * * *' },
  });
  const request = requestOf(file(1), file(2));
  const { services } = request.plan;
  expect(services.filter((each) => isStartedBy(request, each)).map(({ name }) => name)).toEqual(['web', 'cache']);
  expect([...revertObstacles(request, services.slice(0, 1), new Map()).values()]).toEqual([cacheChanged]);
});
