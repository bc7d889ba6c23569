import { chmod } from 'node:fs/promises';
import type { PersistentVolumeClaim, Pod, Service } from '@berth/api';
import { imageRecordKey } from '@berth/api/images';
import { found } from '@berth/client';
import { templateOf, type Workload } from '@berth/compose';
import { applyObject, liveServices } from '@berth/stack';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import type { DeployOptions } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { ClientWithImages } from './client-with-images.ts';
import type { RecordingTerminal } from './cluster-fixture.ts';
import { fakeNodes } from './fake-nodes.ts';
import { type StackCommands, stackCommands } from './stack-commands.ts';

const stack = 'shop';
let cluster: VirtualCluster;
let terminal: RecordingTerminal;
let client: ClientWithImages;
let commands: StackCommands;
beforeEach(async () => {
  cluster = await VirtualCluster.open();
  const user = cluster.contextOf();
  terminal = user.terminal;
  client = new ClientWithImages(user.client);
  commands = stackCommands(cluster, { ...user, client });
  client.unpublished.add('typo').add('local');
  client.images.set('db', { id: 'db', digests: [], volumes: ['/data'] });
  client.nodes = { n1: { state: 'ready', present: new Set() }, n2: { state: 'ready', present: new Set() } };
});
afterEach(() => cluster[Symbol.asyncDispose]());

const context = () => commands.contextOf(stack);
const read = (text: string) => commands.read(stack, text);
const nodeOf = (name: string) => client.nodes[name] ?? expect.unreachable();
const pathOf = (rest: string) => `/api/v1/namespaces/${stack}${rest}`;
const list = async <T>(path: string) => (await cluster.client.json<{ items: T[] }>({ path })).items;
const patch = (path: string, body: object) =>
  cluster.client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });

async function deployed(text: string, options: Partial<DeployOptions> = {}) {
  const { code, err, out } = await commands.deployed(stack, text, { wait: false, ...options });
  expect(code).toBe(0);
  // Without nodes, the previous release never ends.
  return { out, err: err.filter((line) => !/^(?:waiting: )?release \d/.test(line)) };
}

/** Deploys a file, and waits until its pods exist. */
async function running(text: string): Promise<void> {
  await deployed(text);
  const arePresent = async () => [...(await liveServices(context())).values()].every(({ pods }) => pods.length > 0);
  await cluster.eventually(async () => expect(await arePresent()).toBe(true));
}

/** Returns the message of a deploy that fails, after checking that it has written nothing. */
async function refused(text: string, options: Partial<DeployOptions> = {}): Promise<string> {
  const requests = vi.spyOn(client, 'text');
  const error = await deployed(text, options).then(() => expect.unreachable(), String);
  const writes = requests.mock.calls.flatMap(([{ method = 'GET', path, query }]) =>
    method === 'GET' || query?.['dryRun'] || /inspect$|reviews$/.test(path) ? [] : [`${method} ${path}`],
  );
  requests.mockRestore();
  expect([writes, error]).toEqual([[], expect.stringContaining('nothing was changed')]);
  return error;
}

const web = (keys: string, more = '') => `services:\n  web: {restart: always, ${keys}}\n${more}`;

test('a failed pull ends the deploy before it changes anything', async () => {
  const volumes = (keys: string) => `volumes: {data: {${keys}}}`;
  await running(web('image: a, volumes: ["data:/data"]', volumes('')));
  expect(await refused(web('image: typo, volumes: ["data:/data"]', volumes('external: true')))).toMatch(
    /shop\.yaml:2:\d+: services\.web\.image: the image typo cannot be pulled on n1, n2: manifest unknown\. Check the name/,
  );
});

test.each(['app:', 'app:feature/login', 'App:1', 'app:1@'])(
  'the remedy for the image %s is another name',
  async (name) => {
    await deployed(web('image: a'));
    client.unpublished.add(name);
    const message = await refused(web(`image: "${name}"`));
    expect(message).toContain('Correct the name and the variables in it: expected NAME[:TAG][@DIGEST]');
    expect(message).not.toContain('image load');
  },
);

test('a failed first deploy leaves no namespace behind', async () => {
  await expect(deployed(web('image: typo'))).rejects.toThrow('manifest unknown');
  expect(await refused(web('image: a, secrets: [key]', 'secrets: {key: {external: true}}'))).toContain(
    `kubectl create namespace ${stack}`,
  );
  expect(await found(client, pathOf(''))).toBeUndefined();
  await deployed(web('image: a'));
});

test('pull_policy decides whether a missing or unreachable image is an error', async () => {
  nodeOf('n1').present?.add('local');
  await running(web('image: a, pull_policy: always'));
  expect(await refused(web('image: b, pull_policy: never'))).toContain('b is not on n1, n2. Correct the name');
  expect(await refused(web('image: b, pull_policy: never'), { dryRun: true })).toContain('b is not on n1, n2');
  expect(await showChanges(context(), await read(web('image: b, pull_policy: never')))).toBe(1);
  expect(terminal.take().err).toEqual([expect.stringContaining('Warning: deploy would fail: ')]);
  for (const name of ['n1', 'n2']) nodeOf(name).state = 'offline';
  expect(await refused(web('image: a, pull_policy: always'))).toContain('no route to host');
  nodeOf('n2').present?.add('a');
  await deployed(web('image: a'));
});

test('every node that may get the new pod needs the image, unless the cluster copies it there', async () => {
  const withData = (image: string) => `  db: {image: ${image}, volumes: [/data]}`;
  await running(web('image: a', withData('a')));
  nodeOf('n2').state = 'offline';
  expect(await refused(web('image: b', withData('a')))).toContain('b cannot be pulled on n2: no route to host');
  await deployed(web('image: b, deploy: {placement: {constraints: [node.hostname != n2]}}', withData('a')));
  await deployed(web('image: a', withData('b')));
  nodeOf('n2').state = 'ready';
  nodeOf('n1').present?.add('local');
  expect(await refused(web('image: local', withData('b')))).toContain('`berth image load local`');
  const [namespace, name] = imageRecordKey({ image: 'local:latest', architecture: 'amd64' }).split('/');
  client.records.add(`/apis/berth.dev/v1/namespaces/${namespace}/loadedimages/${name}`);
  await deployed(web('image: local', withData('b')));
});

test('a node that is down blocks only the services that change', async () => {
  const file = (db: string, image: string) => web(`image: ${image}`, `  db: {image: db, ${db}}`);
  await running(file('', 'a'));
  client.unpublished.add('db');
  nodeOf('n1').state = 'unreachable';
  expect(await refused(file('', 'b'))).toContain('b cannot be checked on n1: error trying to reach the agent');
  nodeOf('n1').state = 'not ready';
  const { out } = await deployed(file('', 'b'));
  expect(out).toEqual(expect.arrayContaining(['deployment.apps/web configured', 'deployment.apps/db unchanged']));
  expect(await refused(file('init: true', 'b'))).toContain('services.db.image');
  nodeOf('n2').state = 'not ready';
  expect(await refused(file('', 'c'))).toContain('c cannot be checked on n1, n2: not ready');
});

test('an image that cannot be inspected keeps the mounts, health check and port of its predecessor', async () => {
  const healthcheck = { test: ['CMD', 'ok'], interval: 1, timeout: 1, startPeriod: 0, startInterval: 0, retries: 1 };
  client.images.set('full:1', { id: '1', digests: [], volumes: ['/data'], healthcheck, ports: [3000] });
  const file = (tag: number) =>
    web(`image: "full:${tag}", healthcheck: {retries: 2}, labels: ["traefik.http.routers.a.rule=Host(\`a.test\`)"]`);
  const changes = async (tag: number) => {
    await showChanges(context(), await read(file(tag)));
    return terminal.take().out.filter((line) => /^[-+] /.test(line) && !line.includes('image-facts'));
  };
  await running(file(1));
  expect(await changes(2)).toEqual(['-          image: full:1', '+          image: full:2']);
  client.nodes = {};
  expect((await deployed(file(2))).err).toEqual([expect.stringContaining('no node can be asked about full:2')]);
  expect(await changes(3)).toEqual(['-          image: full:2', '+          image: full:3']);
});

test('the replacement of a Job, and the pods of an update, are validated first', async () => {
  const file = (keys: string, job: string) => web(`image: a, ${keys}`, `  job: {image: a, restart: "no", ${job}}`);
  await running(file('', ''));
  await patch(pathOf(''), { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } } });
  expect(await refused(file('cap_add: [NET_ADMIN]', ''))).toMatch(
    /yaml:2:\d+: services\.web: the server rejects the pods of deployment\.apps\/web: .*NET_ADMIN/,
  );
  expect(await refused(file('', 'privileged: true'))).toContain('services.job: the server rejects the pods of job');
});

test('a config that becomes external replaces the pods once', async () => {
  const file = (source: string) => web('image: a, configs: [app]', `configs: {app: {${source}}}`);
  await deployed(file('content: one'));
  await deployed(file('external: true'));
  expect((await deployed(file('external: true'))).out).toEqual(['deployment.apps/web unchanged']);
});

test('a checkout with another umask replaces no pod, except with --force-recreate', async () => {
  const file = web('image: a, configs: [app]', 'configs: {app: {file: app.conf}}');
  const path = await cluster.file('app.conf', 'one');
  await chmod(path, 0o644);
  await deployed(file);
  await chmod(path, 0o664);
  expect((await deployed(file)).out).toEqual(['deployment.apps/web unchanged']);
  expect((await deployed(file, { forceRecreate: true })).out).toContain('deployment.apps/web configured');
});

/** Binds the claims of the stack to volumes of their size. */
async function bindClaims(): Promise<void> {
  for (const { metadata, spec } of await list<PersistentVolumeClaim>(pathOf('/persistentvolumeclaims'))) {
    const path = pathOf(`/persistentvolumeclaims/${metadata.name}`);
    const volume = { accessModes: spec?.accessModes, capacity: spec?.resources?.requests, hostPath: { path: '/none' } };
    const body = {
      metadata: { name: `${stack}-${metadata.name}` },
      spec: {
        ...volume,
        storageClassName: spec?.storageClassName,
        claimRef: { namespace: stack, name: metadata.name },
      },
    };
    await cluster.client.json({ method: 'POST', path: '/api/v1/persistentvolumes', body });
    const phase = async () => (await cluster.client.json<PersistentVolumeClaim>({ path })).status?.phase;
    await cluster.eventually(async () => expect(await phase()).toBe('Bound'));
  }
}

test('defaults apply only at creation, and a bound claim is never replaced', async () => {
  const file = (size: string, port: number) =>
    web(`image: a, volumes: ["data:/data"], ports: ["80", "${port}"]`, `volumes: {data: {driver_opts: {${size}}}}`);
  const path = pathOf('/persistentvolumeclaims/data');
  const state = async () => [
    (await cluster.client.json<PersistentVolumeClaim>({ path })).spec?.resources?.requests?.['storage'],
    (await cluster.client.json<Service>({ path: pathOf('/services/web-anywhere') })).spec.ports?.[0]?.nodePort,
  ];
  await deployed(file('', 81));
  await bindClaims();
  await patch(path, { spec: { resources: { requests: { storage: '50Gi' } } } });
  await patch(`${path}/status`, { status: { capacity: { storage: '50Gi' } } });
  const [, nodePort] = await state();
  for (const [size, expected] of [
    ['', '50Gi'],
    ['size: 20g', '50Gi'],
    ['size: 60g', '60Gi'],
  ] as const) {
    await deployed(file(size, 82));
    expect(await state()).toEqual([expected, nodePort]);
  }
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' } };
  const spec = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '60Gi' } } };
  await expect(applyObject(context(), { ...claim, spec } as typeof claim, { dryRun: false })).rejects.toThrow(
    'immutable',
  );
});

test('a claim of 0.3.0 that is marked as external under its Docker name stays mounted', async () => {
  const file = (key: string, keys: string) =>
    web(`image: a, volumes: ["${key}:/data"]`, `volumes: {${key}: {${keys}}}`);
  await deployed(file('pg_data', ''));
  await patch(pathOf('/persistentvolumeclaims/pg-data'), { metadata: { annotations: null } });
  for (const _attempt of [1, 2]) await deployed(file('rows', `external: true, name: ${stack}_pg_data`));
  const { spec } = templateOf((await liveServices(context())).get('web')?.workload as Workload);
  expect(spec?.volumes?.map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName)).toEqual(['pg-data']);
  expect(await refused(file('rows', 'external: true, name: other'))).toContain('other does not exist');
});

test('a script without `restart` that has succeeded runs again if it has bind mounts', async () => {
  const file = 'services: {fetch: {image: a, volumes: ["./downloads:/d"]}, once: {image: a}}';
  using _nodes = fakeNodes(cluster.background, stack, () => 'exited');
  await deployed(file, { wait: true });
  expect((await deployed(file)).out.filter((line) => line.includes('runs again'))).toEqual([
    '  ~ service fetch runs again, because the files in its bind mounts may have changed',
    'deployment.apps/fetch runs again, because the files in its bind mounts may have changed',
  ]);
});

test('a service that has exited with code 0 is started again if its image exposes a port', async () => {
  client.images.set('redis', { id: 'redis', digests: [], volumes: [], ports: [6379] });
  const file = 'services: {cache: {image: redis}, once: {image: a}, seed: {image: redis, restart: "no"}}';
  using _nodes = fakeNodes(cluster.background, stack, ({ spec }) =>
    spec.restartPolicy === 'Never' ? 'done' : 'exited',
  );
  await deployed(file, { wait: true });
  expect((await deployed(file)).out.filter((line) => line.includes('again'))).toEqual([
    '  ~ service cache is unchanged but was not running: it is started again',
    'deployment.apps/cache is unchanged but was not running: it is started again',
  ]);
});

test('a network that a service leaves stays among its names until the update has succeeded', async () => {
  const file = (network: string) => `{services: {web: {image: a, networks: [${network}]}}, networks: {a: {}, b: {}}}`;
  await running(file('a'));
  using _nodes = fakeNodes(cluster.background, stack, () => 'crashing');
  expect((await commands.deployed(stack, file('b').replace('image: a', 'image: b'))).code).toBe(1);
  const { metadata } = await cluster.client.json<Service>({ path: pathOf('/services/web') });
  expect(metadata.annotations?.['docker.berth.dev/networks']).toBe(`${stack}_b,${stack}_a`);
});

test('a completed Job runs again at each deploy only if it has bind mounts', async () => {
  const job = (volume: string) => `{image: a, restart: "no", volumes: ["${volume}"]}`;
  const file = `services: {migrate: ${job('./migrations:/m:ro')}, seed: ${job('/etc/localtime:/etc/localtime:ro')}}`;
  using _nodes = fakeNodes(cluster.background, stack, () => 'done');
  const pods = async () => (await list<Pod>(pathOf('/pods'))).map(({ metadata }) => metadata.name);
  await deployed(file, { wait: true });
  const before = await pods();
  const line = 'job.batch/migrate runs again, because the files in its bind mounts may have changed';
  expect((await deployed(file, { dryRun: true })).out).toContain(`${line} (dry run)`);
  expect((await deployed(file, { wait: true })).out).toContain(line);
  expect((await pods()).filter((name) => before.includes(name))).toEqual([expect.stringMatching(/^seed-/)]);
});

test('a deploy names the writable mounts that backups leave out, until x-berth-backup excludes them', async () => {
  const omitted = async (keys: string) => {
    const said = await deployed(
      `services: { app: { image: app, restart: always, volumes: ["./data:/d", "/srv/media:/m"], ${keys} } }`,
    );
    return Object.values(said)
      .flat()
      .filter((line) => line.includes('is not backed up'));
  };
  expect(await omitted('x-berth-pin: false, x-berth-backup: { /d: false }')).toEqual([
    expect.stringContaining(`/srv/media (service app of the stack ${stack})`),
  ]);
  expect(await omitted('x-berth-pin: false, x-berth-backup: { /d: false, /m: false }')).toEqual([]);
  expect(await omitted('')).toEqual([]);
});
