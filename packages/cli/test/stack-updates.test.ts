import type { Deployment, Ingress, Job, Pod, Secret, Service } from '@berth/api';
import { targetPortsAnnotation } from '@berth/api/rollout';
import { dnsAliasesAnnotation } from '@berth/api/stack';
import { serviceLabel } from '@berth/compose';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { areLocal } from '../src/stack/local-plan.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { restartStack } from '../src/stack/stack-restart.ts';
import { scaleStack } from '../src/stack/stack-scaling.ts';
import { ClientWithImages } from './client-with-images.ts';
import { fakeNodes, type PodState } from './fake-nodes.ts';
import { type StackCommands, stackCommands } from './stack-commands.ts';

let cluster: VirtualCluster;
let client: ClientWithImages;
let contextOf: StackCommands['contextOf'];
let deployed: StackCommands['deployed'];
let read: StackCommands['read'];
beforeEach(async () => {
  cluster = await VirtualCluster.open();
  const user = cluster.contextOf();
  client = new ClientWithImages(user.client);
  ({ contextOf, deployed, read } = stackCommands(cluster, { ...user, client }));
});
afterEach(() => {
  vi.unstubAllEnvs();
  return cluster[Symbol.asyncDispose]();
});

const waiting = { wait: true, timeoutSeconds: 60 };
const atOnce = { ...waiting, wait: false };
const check = 'healthcheck: {test: "true"}';
const nodes = (namespace: string, stateOf: (pod: Pod) => PodState = () => 'healthy') =>
  fakeNodes(cluster.background, namespace, stateOf, (image) => client.images.get(image)?.id ?? image);

async function listed<T>(namespace: string, plural: string): Promise<readonly T[]> {
  const root =
    {
      deployments: '/apis/apps',
      jobs: '/apis/batch',
      ingresses: '/apis/networking.k8s.io',
      networkpolicies: '/apis/networking.k8s.io',
    }[plural] ?? '/api';
  return (await cluster.client.json<{ items: T[] }>({ path: `${root}/v1/namespaces/${namespace}/${plural}` })).items;
}

const names = async (namespace: string, plural: string) =>
  (await listed<Pod>(namespace, plural)).map(({ metadata }) => metadata.name);
const uids = async (namespace: string, plural: string) =>
  (await listed<Pod>(namespace, plural)).map(({ metadata }) => metadata.uid);

test('objects that have become external survive deploy and rm --volumes', async () => {
  const file = (volume: string, content: string) => `
services: {db: {image: a, volumes: ["rows:/data"], secrets: [word]}}
volumes: {rows: ${volume}}
secrets: {word: ${content}, unused: ${content}}`;
  await deployed('external', file('{}', '{environment: HOME}'), atOnce);
  await deployed('external', file('{external: true}', '{external: true}'), atOnce);
  await removeStack(contextOf('external'), { volumes: true });
  expect([await names('external', 'secrets'), await names('external', 'persistentvolumeclaims')]).toEqual([
    ['unused', 'word'],
    ['rows'],
  ]);
});

test('a deploy keeps the running services of other profiles, with their names, ports and configs', async () => {
  const file = `
services: {web: {image: a}, backup: {image: a, profiles: [nightly], ports: ["8080:80"], container_name: saver, configs: [plan]}}
configs: {plan: {content: daily}}`;
  const all = () => Promise.all(['deployments', 'services'].map((plural) => uids('profiles', plural)));
  const plans = async () => (await names('profiles', 'configmaps')).filter((name) => name?.startsWith('plan'));
  await deployed('profiles', file, { ...atOnce, profile: ['nightly'] });
  const before = [await all(), await plans()];
  await deployed('profiles', file, atOnce);
  expect([await all(), await plans()]).toEqual(before);
  await deployed('profiles', 'services: {web: {image: a}}', atOnce);
  // The first release keeps its version of the config.
  expect([await names('profiles', 'services'), await plans()]).toEqual([['web'], [expect.stringMatching(/^plan-/)]]);
});

test('the controllers keep the start order with --no-wait', async () => {
  let isMigrated = false;
  const file =
    'services: {web: {image: web, depends_on: {migrate: {condition: service_completed_successfully}}}, migrate: {image: migrate}}';
  await deployed('order', file, atOnce);
  const web = async () => (await listed<Pod>('order', 'pods')).find(({ metadata }) => metadata.name?.startsWith('web'));
  await cluster.eventually(async () =>
    expect(JSON.stringify((await web())?.status)).toContain('job/migrate is not complete'),
  );
  using _nodes = nodes('order', ({ metadata }) => {
    if (metadata.name?.startsWith('web')) return isMigrated ? 'healthy' : 'crashing';
    isMigrated = true;
    return 'done';
  });
  await cluster.eventually(async () => expect((await web())?.status?.containerStatuses?.[0]?.ready).toBe(true));
});

test('a rollback restores configs and secrets, also with --no-wait', async () => {
  const file = `
services: {web: {image: a, ${check}, configs: [app], secrets: [key], deploy: {update_config: {failure_action: rollback}}}}
configs: {app: {content: "\${CONTENT}"}}
secrets: {key: {environment: CONTENT}}`;
  let good: string | undefined;
  using _nodes = nodes('back', ({ spec }) => {
    good ??= JSON.stringify(spec.volumes);
    return JSON.stringify(spec.volumes) === good ? 'healthy' : 'crashing';
  });
  const mounted = async () => {
    const pods = await listed<Pod>('back', 'pods');
    const volumes = JSON.stringify(pods.map(({ spec }) => spec.volumes));
    const contents = await listed<Secret>('back', 'secrets');
    return contents.filter(({ metadata }) => volumes.includes(`ame":"${metadata.name}"`)).map(({ data }) => data);
  };
  const working = [{ app: btoa('good') }, { key: btoa('good') }];
  vi.stubEnv('CONTENT', 'good');
  expect((await deployed('back', file)).code).toBe(0);
  expect(await showChanges(contextOf('back'), await read('back', file))).toBe(0);

  vi.stubEnv('CONTENT', 'broken');
  expect((await deployed('back', file)).code).toBe(3);
  expect(await mounted()).toEqual(working);
  expect(
    (await listed<Secret>('back', 'secrets')).find(({ metadata }) => metadata.name === 'app.private')?.data,
  ).toEqual(working[0]);

  const before = await uids('back', 'pods');
  expect((await deployed('back', file, atOnce)).out).toContain(
    'deployment.apps/web is unchanged but was not running: it is started again',
  );
  await cluster.eventually(async () => expect(await uids('back', 'pods')).not.toEqual(before));
  await cluster.eventually(async () => expect(await mounted()).toEqual(working));
});

test('repeating a deploy reruns a failed Job and an exited service, but not a completed Job', async () => {
  const file =
    'services: {migrate: {image: migrate, restart: "no"}, seed: {image: seed, restart: "no"}, api: {image: api, restart: "no", expose: [80]}}';
  let isDatabaseUp = false;
  using _nodes = nodes('again', ({ spec }) =>
    spec.containers[0]?.image === 'migrate' && !isDatabaseUp ? 'crashing' : 'done',
  );
  expect((await deployed('again', file)).code).toBe(1);
  const before = await uids('again', 'jobs');
  isDatabaseUp = true;
  expect((await deployed('again', file)).code).toBe(0);
  const kept = (await listed<Job>('again', 'jobs')).filter(({ metadata }) => before.includes(metadata.uid));
  expect(kept.map(({ metadata }) => metadata.name)).toEqual(['seed']);
});

test('pods are replaced only when their tag points to a different image', async () => {
  const file = `services: {web: {image: "moving:latest", ${check}}}`;
  using _nodes = nodes('tag');
  const running = async (id: string) => {
    client.images.set('moving:latest', { id, digests: [], volumes: [] });
    expect((await deployed('tag', file)).code).toBe(0);
    const [pod] = await listed<Pod>('tag', 'pods');
    expect(pod?.status?.containerStatuses?.[0]?.imageID).toBe(`docker://${id}`);
    return pod?.metadata.uid;
  };
  await running('sha256:1');
  expect(await running('sha256:2')).toBe(await running('sha256:2'));
});

test('a VOLUME of the image becomes a claim, which stays when no node can inspect the image', async () => {
  client.images.set('postgres', { id: 'p', digests: [], volumes: ['/data'] });
  await deployed('volume', 'services: {db: {image: postgres}}', atOnce);
  expect(await names('volume', 'persistentvolumeclaims')).toEqual([expect.stringMatching(/^db-data-/)]);
  const withoutNodes = { ...contextOf('volume'), client: cluster.client };
  expect(await showChanges(withoutNodes, await read('volume', 'services: {db: {image: postgres}}'))).toBe(0);
  await expect(scaleStack(contextOf('volume'), ['db=2'], atOnce)).rejects.toThrow(
    'would share the anonymous volume /data',
  );
});

test('restart replaces pods and runs a named Job again; a deploy afterwards changes nothing', async () => {
  const file = `services: {my_web: {image: web, ${check}}, seed: {image: seed, restart: "no"}}`;
  using _nodes = nodes('restart', ({ spec }) => (spec.containers[0]?.image === 'seed' ? 'done' : 'healthy'));
  await deployed('restart', file);
  const replaced = async (services: readonly string[]) => {
    const before = await uids('restart', 'pods');
    expect(await restartStack(contextOf('restart'), services, waiting)).toBe(0);
    const pods = await listed<Pod>('restart', 'pods');
    return pods.filter(({ metadata }) => !before.includes(metadata.uid)).map(({ spec }) => spec.containers[0]?.image);
  };
  expect([await replaced([]), await replaced(['seed'])]).toEqual([['web'], ['seed']]);
  expect(await showChanges(contextOf('restart'), await read('restart', file))).toBe(0);
  await expect(replaced(['my_web', 'none'])).rejects.toThrow(
    'the stack restart has no service none; it has my-web, seed. A deploy starts a service with `profiles` only with --profile, and otherwise stores it for `berth stack run`',
  );
});

test('scale sets the replicas of some services, or multiplies those of all', async () => {
  await deployed('scale', 'services: {a: {image: a}, b: {image: b, scale: 4}, job: {image: c, restart: "no"}}', atOnce);
  const scaled = async (words: readonly string[], factor?: number) => {
    await scaleStack(contextOf('scale'), words, { ...atOnce, ...(factor !== undefined && { factor }) });
    return (await listed<Deployment>('scale', 'deployments')).map(({ spec }) => spec.replicas);
  };
  expect([await scaled([], 2), await scaled([], 0.2), await scaled(['a=3', 'b=0'])]).toEqual([
    [2, 8],
    [1, 2],
    [3, 0],
  ]);
  await expect(scaled(['a=5', 'job=2'])).rejects.toThrow('job cannot be scaled: it is a Job');
  await expect(scaled(['a'])).rejects.toThrow('expected SERVICE=REPLICAS, such as web=3, got "a"');
  await expect(scaled(['a=1'], 2)).rejects.toThrow('specify either');
  expect(await scaled([], 1)).toEqual([3, 0]);
});

test('a node on another machine counts although it is cordoned or not ready', () => {
  const here = { name: 'n1', address: '127.0.0.1', ready: true, schedulable: true };
  const away = { name: 'n2', address: '192.0.2.200', ready: false, schedulable: false };
  expect([areLocal([here]), areLocal([here, away]), areLocal(undefined)]).toEqual([true, false, false]);
});

test.each([true, false])(
  'the serving revision keeps its services, names and networks until a success (wait: %s)',
  async (wait) => {
    const stack = `kept-${wait}`;
    const file = (image: string, backend: string) => `
services:
  web: {image: ${image}, ${check}, networks: {back: {aliases: [${backend}.test]}}, deploy: {update_config: {failure_action: rollback}}}
  ${backend}: {image: a, ${check}, ports: ["${wait ? 7001 : 7002}:80"], networks: {back: {aliases: [db]}}}
  apart: {image: a, ${check}}
networks: {back: {internal: true}}`;
    using _nodes = nodes(stack, ({ spec }) => (spec.containers[0]?.image === 'bad' ? 'crashing' : 'healthy'));
    const state = async () => {
      const services = new Map((await listed<Service>(stack, 'services')).map((each) => [each.metadata.name, each]));
      const policies = (await listed<Pod>(stack, 'networkpolicies')).filter(({ metadata }) =>
        metadata.name?.startsWith('web'),
      );
      return [
        (await names(stack, 'deployments')).join(),
        services.get('db')?.spec.selector?.[serviceLabel],
        services.get('web')?.metadata.annotations?.[dnsAliasesAnnotation],
        JSON.stringify(policies.map(({ spec }) => spec)).includes('cache'),
      ];
    };
    await deployed(stack, file('v1', 'cache'));
    expect((await deployed(stack, file('bad', 'store'), { wait })).code).toBe(wait ? 3 : 0);
    expect(await state()).toEqual(['apart,cache,store,web', 'cache', 'store.test,cache.test', true]);
    expect((await deployed(stack, file('v2', 'store'), { wait })).code).toBe(0);
    expect(await state()).toEqual(['apart,store,web', 'store', 'store.test', false]);
  },
);

test('a renamed service with a volume replaces the old one before it starts', async () => {
  const file = (name: string) => `{services: {${name}: {image: a, volumes: ["rows:/data"]}}, volumes: {rows: {}}}`;
  await deployed('renamed', file('old'), atOnce);
  expect((await deployed('renamed', file('new'), atOnce)).out.filter((line) => line.startsWith('deployment'))).toEqual([
    'deployment.apps/old deleted: it is no longer in the file',
    'deployment.apps/new created',
  ]);
});

test('a deploy does not prune the services of a later one', async () => {
  using parts = new DisposableStack();
  const later = cluster.whileWaiting(5_000, async () => {
    expect(await names('race', 'deployments')).toEqual(['web']);
    await deployed('race', `services: {web: {image: a, ${check}}, later: {image: a}}`, atOnce);
    parts.use(nodes('race'));
  });
  const first = deployed('race', `services: {web: {image: a, ${check}}}`).catch(String);
  await later;
  expect(await first).toContain('a later release has replaced it');
  expect(await names('race', 'deployments')).toEqual(['later', 'web']);
});

test('hosts and published ports close only after a success, and keep their restrictions until then', async () => {
  const file = (image: string, port: number, more = '') => `
services:
  web: {image: ${image}, ${check}, ports: ["${port}:${port}"], x-berth-host: web${port}.test}
  admin: {image: a, ${check}, labels: ["traefik.http.routers.admin.rule=Host(\`admin${port}.test\`)", ${more}]}`;
  using _nodes = nodes('open', ({ spec }) => (spec.containers[0]?.image === 'bad' ? 'crashing' : 'healthy'));
  const open = async () =>
    [
      ...(await listed<Service>('open', 'services')).flatMap(({ spec }) =>
        spec.type === 'LoadBalancer' ? spec.ports?.map(({ port }) => port) : [],
      ),
      ...(await listed<Ingress>('open', 'ingresses')).flatMap(({ metadata, spec }) =>
        spec?.rules?.map(({ host }) =>
          JSON.stringify(metadata).includes('router.middlewares') ? `${host} restricted` : host,
        ),
      ),
    ].sort();
  await deployed(
    'open',
    file(
      'v1',
      7003,
      'traefik.http.routers.admin.middlewares=lan, traefik.http.middlewares.lan.ipallowlist.sourcerange=192.0.2.0/24',
    ),
  );
  for (const _attempt of [1, 2]) {
    expect((await deployed('open', file('bad', 7004), { accept: ['lost-host'] })).code).toBe(3);
    const published = (await listed<Service>('open', 'services')).find(({ spec }) => spec.type === 'LoadBalancer');
    expect(published?.metadata.annotations?.[targetPortsAnnotation]).toContain('"tcp-7003":[7003,7004]');
    expect(await open()).toEqual([
      7003,
      7004,
      'admin7003.test restricted',
      'admin7004.test',
      'web7003.test',
      'web7004.test',
    ]);
  }
  expect((await deployed('open', file('v2', 7004), { accept: ['lost-host'] })).code).toBe(0);
  expect(await open()).toEqual([7004, 'admin7004.test', 'web7004.test']);
});
