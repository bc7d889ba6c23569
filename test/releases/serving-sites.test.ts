import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { StackUser } from './stack-user.ts';

const patient = { timeoutSeconds: 900 };
const site = (image: string, more: object = {}) => ({
  image,
  restart: 'always',
  'x-berth-host': { host: 'shop.test', port: 80 },
  ...more,
});
const checked = { healthcheck: { test: 'true' } };

/** The fewest ready replicas of `web` from now on. */
function watchReplicas(user: StackUser): () => number {
  let fewest = Infinity;
  user.cluster.core.cache.onChange(() => {
    fewest = Math.min(fewest, user.running.filter((image) => image?.startsWith('web')).length);
  });
  return () => fewest;
}

test('a release that crashes after its migration leaves the site serving, and so does the next one', async () => {
  const user = await StackUser.open();
  const depends_on = { migrate: { condition: 'service_completed_successfully' } };
  const file = (tag: string) => ({
    services: { migrate: { image: `migrate:${tag[0]}` }, web: site(`web:${tag}`, { depends_on }) },
  });
  await user.deploy(file('1'));
  const fewest = watchReplicas(user);
  expect([await user.deploy(file('2-crash'), patient), user.running]).toEqual([1, ['web:1']]);
  expect(user.output).toContain('the last version of web keeps serving');
  expect([await user.deploy(file('3')), user.running, fewest()]).toEqual([0, ['web:3'], 1]);
});

test('the old replica stops first if that makes room, but not for one that can never fit', async () => {
  const user = await StackUser.open();
  const [node] = user.cluster.core.cache.of(resources.nodes).list();
  const cpus = Number.parseInt(node?.status?.allocatable?.['cpu'] ?? '', 10);
  const file = (image: string, share: number) => {
    const deploy = {
      resources: { reservations: { cpus: cpus * share } },
      placement: { constraints: [`node.hostname == ${node?.metadata.name}`] },
    };
    return { services: { web: site(image, { deploy }) } };
  };
  await user.deploy(file('web:1', 0.6));
  expect([await user.deploy(file('web:2', 0.6)), user.running]).toEqual([0, ['web:2']]);
  expect(user.output).toContain('no node has capacity for a further replica of web');
  const fewest = watchReplicas(user);
  expect([await user.deploy(file('web:3', 2), patient), user.running, fewest()]).toEqual([3, ['web:2'], 1]);
});

test('the old replica stops first if a quota allows no second one', async () => {
  const user = await StackUser.open();
  const quota = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'team' }, spec: { hard: { pods: '1' } } };
  await user.deploy({ services: { web: site('web:1') } });
  await user.cluster.client.json({ method: 'POST', path: '/api/v1/namespaces/shop/resourcequotas', body: quota });
  await user.cluster.world.runFor(2_000);
  expect([await user.deploy({ services: { web: site('web:2') } }), user.running]).toEqual([0, ['web:2']]);
});

test('an unchanged service of 0.5.0 keeps its replica, and gets the check of its port with its next update', async () => {
  const user = await StackUser.open();
  const ports = () =>
    user.cluster.get(resources.deployments, 'web')?.spec.template.metadata?.annotations?.[
      'docker.berth.dev/routed-ports'
    ];
  const asEarlier = { deploy: { update_config: { order: 'stop-first', failure_action: 'continue' } } };
  await user.deploy({ services: { web: site('web:1', { ...checked, ...asEarlier }) } });
  expect([await user.deploy({ services: { web: site('web:1', checked) } }), user.started, ports()]).toEqual([
    0,
    [],
    undefined,
  ]);
  const fewest = watchReplicas(user);
  expect([await user.deploy({ services: { web: site('web:2', checked) } }), fewest(), ports()]).toEqual([
    0,
    1,
    'web=80',
  ]);
});

test('a site does not return alone if the release has changed its cache', async () => {
  const user = await StackUser.open();
  const file = (tag: string) => ({
    services: { cache: { image: `cache:${tag[0]}` }, web: site(`web:${tag}`, { depends_on: ['cache'] }) },
  });
  await user.deploy(file('1'));
  expect([await user.deploy(file('2-500')), user.running]).toEqual([1, ['cache:2', 'web:2-500']]);
  expect(user.output).toContain('it uses cache, which this release has changed too');
});

test('a login page that is gone fails the release, and each repetition', async () => {
  const user = await StackUser.open();
  const { cluster } = user;
  cluster.responseOf = ({ path, pod }) => {
    if (path === '/') return { status: 302, location: '/login' };
    return cluster.get(resources.pods, pod)?.spec.containers[0]?.image === 'web:1' ? 200 : 404;
  };
  const file = (tag: number, failure_action = 'pause') => ({
    services: { web: site(`web:${tag}`, { deploy: { update_config: { failure_action } } }) },
  });
  expect([await user.deploy(file(1)), await user.deploy(file(2)), await user.deploy(file(2))]).toEqual([0, 1, 1]);
  expect(user.output).toContain('shop.test/ redirects to /login, which answers with the status 404');
  expect([await user.deploy(file(2, 'continue')), await user.deploy(file(3))]).toEqual([0, 0]);
});

test.each(['web', 'app'])('a host may give errors for the start period of %s', async (slow) => {
  const user = await StackUser.open();
  const { cluster } = user;
  const start = (name: string) => (name === slow ? { healthcheck: { test: 'true', start_period: '10m' } } : {});
  const file = (tag: number) => ({
    services: {
      app: { image: `app:${tag}`, ...start('app') },
      web: site(`web:${tag}`, { depends_on: ['app'], ...start('web') }),
    },
  });
  await user.deploy(file(1));
  const readyMs = cluster.world.nowMs + 100_000;
  cluster.responseOf = () => (user.started.length > 0 && cluster.world.nowMs < readyMs ? 502 : 200);
  expect([await user.deploy(file(2), patient), cluster.world.nowMs >= readyMs]).toEqual([0, true]);
});

test('a first deploy fails if its host gives only errors, and so does its repetition', async () => {
  const user = await StackUser.open();
  const deploys = (image: string) => user.deploy({ services: { web: site(image) } }, patient);
  expect([await deploys('web:1-500'), await deploys('web:1-500')]).toEqual([1, 1]);
  expect(user.output).toContain('shop.test/ answers with the status 500');
  expect(await deploys('web:2')).toBe(0);
});

test('a release waits for a one-off service on which nothing depends, but not again for a worker', async () => {
  const user = await StackUser.open();
  const file = (image: string, restart = 'no') => ({ services: { web: site('web:1'), task: { image, restart } } });
  const task = () => user.cluster.get(resources.jobs, 'task')?.status?.succeeded;
  for (const image of ['task:1', 'task:2']) user.cluster.runTimesMs.set(image, 60_000);
  expect([await user.deploy(file('task:1')), task()]).toEqual([0, 1]);
  expect([await user.deploy(file('task:2', 'on-failure')), task()]).toEqual([0, 1]);
  for (const image of ['task:3', 'task:4']) user.cluster.hangingImages.add(image);
  expect(await user.deploy(file('task:3'))).toBe(4);
  expect(user.output).toContain('The release waits for the end of task. If a service is meant to keep running');
  expect(await user.deploy(file('task:4'))).toBe(0);
});

test('a new service is watched if only it lacks `restart: always`, and a worker only once', async () => {
  const user = await StackUser.open();
  const file = (name: string, image: string) => ({
    services: { web: site('web:1'), [name]: { image, restart: 'on-failure' } },
  });
  user.cluster.runTimesMs.set('task:1', 20_000);
  const code = await user.deploy(file('task', 'task:1'));
  expect([code, user.cluster.get(resources.jobs, 'task')?.status?.succeeded]).toEqual([0, 1]);
  for (const image of ['worker:1', 'worker:2']) user.cluster.hangingImages.add(image);
  expect([await user.deploy(file('worker', 'worker:1')), user.output]).toEqual([
    0,
    expect.stringContaining('watching'),
  ]);
  expect(await user.deploy(file('worker', 'worker:2'))).toBe(0);
  expect(user.output).not.toContain('watching');
});

test('a release waits for a script whose command has changed, but not for one that has become a server', async () => {
  const user = await StackUser.open();
  const file = (task: object) => ({ services: { task: { restart: 'on-failure', ...task } } });
  user.cluster.runTimesMs.set('task:2', 60_000);
  await user.deploy(file({ image: 'task:1' }));
  const code = await user.deploy(file({ image: 'task:2', command: 'migrate' }));
  expect([code, user.cluster.get(resources.jobs, 'task')?.status?.succeeded]).toEqual([0, 1]);
  expect(await user.deploy(file({ image: 'task:2', command: 'migrate', restart: 'always' }))).toBe(0);
});
