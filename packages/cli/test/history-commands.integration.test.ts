import { until, untilResult } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { describe as describeObjects } from '../src/commands/describe.ts';
import { diff, diffFiles } from '../src/commands/diff.ts';
import { get } from '../src/commands/get.ts';
import { type HistoryOptions, history } from '../src/commands/history.ts';
import { scale } from '../src/commands/scale.ts';
import { why } from '../src/commands/why.ts';
import { restore } from '../src/restore/restore.ts';
import type { Terminal } from '../src/terminal/terminal.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

interface Named {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

let cluster: ClusterFixture;
/** The revision of the first version of `web`. */
let first: string;
beforeAll(async () => {
  cluster = await openCluster();
  const deployment = await cluster.client.json<Named>({
    method: 'POST',
    path: '/apis/apps/v1/namespaces/default/deployments',
    query: { fieldManager: 'kubectl-create' },
    body: {
      metadata: { name: 'web' },
      spec: {
        replicas: 1,
        selector: { matchLabels: { app: 'web' } },
        template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'web:1' }] } },
      },
    },
  });
  first = deployment.metadata.resourceVersion;
  await pods(1);
  await scale(cluster.client, recordingTerminal(), ['deployment/web'], { replicas: 2 });
  await pods(2);
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

async function pods(count: number): Promise<readonly Named[]> {
  const list = () => cluster.client.json<{ items: readonly Named[] }>({ path: '/api/v1/namespaces/default/pods' });
  return (await untilResult(list, ({ items }) => items.length === count)).items;
}

async function printed(run: (terminal: Terminal) => Promise<number>) {
  const terminal = recordingTerminal();
  const code = await run(terminal);
  return { code, ...terminal.take() };
}

const historyOutput = (words: readonly string[], options: Partial<HistoryOptions> = {}) =>
  printed((terminal) => history(cluster.client, terminal, words, { limit: 100, ...options }));

test('get and describe show objects as they were', async () => {
  const { client } = cluster;
  const row = async (at?: string) =>
    (await printed((terminal) => get(client, terminal, ['deploy/web'], at === undefined ? {} : { at }))).out[1];
  expect(await row()).toMatch(/^web +0\/2 /);
  expect(await row(first)).toMatch(/^web +0\/1 /);
  const described = await printed((terminal) =>
    describeObjects(client, terminal, realWorld, ['deploy/web'], { at: first }),
  );
  expect(described.out).toContain('  replicas: 1');
  expect(described.out).toContain('Events: <none>');
  await expect(get(client, recordingTerminal(), ['pods'], { at: first, watch: true })).rejects.toThrow(
    'cannot be combined with --at',
  );
});

test('history lists each version with its time, author and changes', async () => {
  const { code, out } = await historyOutput(['deployment/web']);
  expect(code).toBe(0);
  expect(out[0]).toMatch(/^REVISION +WHEN +WHO +WHAT$/);
  expect(out.at(-1)).toMatch(new RegExp(`^${first} .*berth-admin@server-1 \\(kubectl-create\\) +created$`));
  expect(out.some((line) => /berth-admin.*spec\.replicas 1 → 2$/.test(line))).toBe(true);
  expect(out.some((line) => /deployment controller +\S/.test(line))).toBe(true);
});

test('history without arguments names the objects; an empty result says where the history starts', async () => {
  const everything = await historyOutput([], { limit: 500 });
  expect(everything.out[0]).toMatch(/^REVISION +WHEN +OBJECT +WHO +WHAT$/);
  expect(everything.out.some((line) => /pod\/web-\S+ +replica-set controller +created$/.test(line))).toBe(true);
  const nothing = await historyOutput(['cm/nothing']);
  expect(nothing).toMatchObject({ code: 1, out: [] });
  expect(nothing.err[0]).toMatch(
    /^No changes found for configmap\/nothing in namespace default; the history starts at 20/,
  );
  expect((await historyOutput(['deploy/web'], { limit: 1 })).err[0]).toMatch(
    /^More changes exist: use --limit 2, or --until \d+\.$/,
  );
});

test('history names the missing permission to a user who may list nothing in the namespace', async () => {
  const post = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });
  const accounts = '/api/v1/namespaces/default/serviceaccounts';
  await post(accounts, { metadata: { name: 'guest' } });
  const { status } = await post<{ status: { token: string } }>(`${accounts}/guest/token`, { spec: {} });
  const access = { ...loadKubeconfig(cluster.kubeconfig), clientCertificate: undefined, clientKey: undefined };
  using guest = new ApiClient({ ...access, token: status.token });
  const asGuest = (options: Partial<HistoryOptions> = {}) =>
    printed((terminal) => history(guest, terminal, [], { limit: 100, namespace: 'default', ...options }));
  const err = [expect.stringMatching(/^You may not list any resource in namespace default/)];
  expect(await asGuest()).toEqual({ code: 1, out: [], err });
  expect(await asGuest({ output: 'json' })).toEqual({ code: 1, out: ['[]'], err });

  const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
  const metadata = { name: 'guest' };
  await post(`${rbac}/roles`, {
    metadata,
    rules: [{ apiGroups: ['batch'], resources: ['cronjobs'], verbs: ['list'] }],
  });
  const subjects = [{ kind: 'ServiceAccount', name: 'guest', namespace: 'default' }];
  await post(`${rbac}/rolebindings`, { metadata, roleRef: { kind: 'Role', name: 'guest' }, subjects });
  expect((await asGuest()).err).toEqual([expect.stringMatching(/^No changes found for namespace default/)]);
});

test('a deletion that waits for finalizers is shown as marked for deletion', async () => {
  const path = '/api/v1/namespaces/default/configmaps';
  const body = { metadata: { name: 'held', finalizers: ['example.com/held'] } };
  await cluster.client.json({ method: 'POST', path, body });
  await cluster.client.json({ method: 'DELETE', path: `${path}/held` });
  const { out } = await historyOutput(['configmap/held']);
  expect(out[1]).toMatch(/berth-admin\S* +marked for deletion$/);
});

test('why traces a pod back to the user who caused it', async () => {
  for (const { metadata } of await pods(2)) {
    const { out } = await printed((terminal) => why(cluster.client, terminal, [`pod/${metadata.name}`], { all: true }));
    expect(out.at(-1)).toMatch(/^Origin: berth-admin/);
    expect(out.some((line) => /replica-set controller: pod\/web-\S+ created$/.test(line))).toBe(true);
    expect(out.some((line) => /because .*deployment controller: replicaset\/web-/.test(line))).toBe(true);
    expect(out.at(-2)).toMatch(/because .*berth-admin.*: deployment\/web (?:created|spec\.replicas 1 → 2)$/);
  }
});

test('if the last change came from a timer, why also shows the last change by a user', async () => {
  const selector = { matchLabels: { app: 'slow' } };
  const template = { metadata: { labels: { app: 'slow' } }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };
  // Long enough that the timer's write comes last, even on a busy machine.
  const body = { metadata: { name: 'slow' }, spec: { progressDeadlineSeconds: 5, selector, template } };
  const path = '/apis/apps/v1/namespaces/default/deployments';
  await cluster.client.json({ method: 'POST', path, body });
  onTestFinished(async () => {
    await cluster.client.json({ method: 'DELETE', path: `${path}/slow` });
  });
  const lines = async () =>
    (await printed((terminal) => why(cluster.client, terminal, ['deployment/slow'], {}))).out.slice(-2);
  await expect
    .poll(lines)
    .toEqual([
      'Origin: a timer of the deployment controller',
      expect.stringMatching(/^Last user change: .*berth-admin.*: created$/),
    ]);
});

test('diff shows the changes since a given time and reports them in its exit code', async () => {
  const since = await printed((terminal) => diff(cluster.client, terminal, ['deploy/web'], { at: first }));
  expect(since.code).toBe(1);
  expect(since.out).toContain('-  replicas: 1');
  expect(since.out).toContain('+  replicas: 2');
  const same = await printed((terminal) => diff(cluster.client, terminal, ['deploy/web'], { at: first, to: first }));
  expect(same).toEqual({ code: 0, out: [], err: [] });
});

test('restore reverts changes and deletions, and shows the diff first', async () => {
  const { client } = cluster;
  const path = '/api/v1/namespaces/default/configmaps';
  const body = { metadata: { name: 'settings', labels: { tier: 'web' } }, data: { colour: 'red' } };
  const { metadata } = await client.json<Named>({ method: 'POST', path, body });
  const at = metadata.resourceVersion;
  const back = (yes: boolean) => printed((terminal) => restore(client, terminal, ['cm/settings'], { at, yes }));
  await client.json({ method: 'PUT', path: `${path}/settings`, body: { ...body, data: { colour: 'blue' } } });
  await expect(back(false)).rejects.toThrow('nothing was changed: pass --yes');
  const changed = await back(true);
  expect(changed.out).toContain('-  colour: blue');
  expect(changed.out).toContain('+  colour: red');
  expect(changed.out.at(-1)).toBe('configmap/settings restored');
  expect((await back(true)).out).toEqual(['configmap/settings is unchanged']);
  await client.json({ method: 'DELETE', path: `${path}/settings` });
  expect((await back(true)).out.at(-1)).toBe('configmap/settings created again');
  expect(await client.json({ path: `${path}/settings` })).toMatchObject(body);
});

test('an object that a controller manages is not restored', async () => {
  const [pod] = await pods(2);
  const at = pod?.metadata.resourceVersion ?? '';
  await expect(
    restore(cluster.client, recordingTerminal(), [`pod/${pod?.metadata.name}`], { at, yes: true }),
  ).rejects.toThrow(/is managed by replicaset\/web-\S+, which would change it back: restore that instead/);
});

test('a Secret shows which keys differ, not what is in them', async () => {
  const path = '/api/v1/namespaces/default/secrets';
  const secret = (password: string) => ({ metadata: { name: 'key' }, data: { password, user: 'bWU=' } });
  const { metadata } = await cluster.client.json<Named>({ method: 'POST', path, body: secret('b2xk') });
  await cluster.client.json({ method: 'PUT', path: `${path}/key`, body: secret('bmV3ZXI=') });
  const { out } = await printed((terminal) =>
    diff(cluster.client, terminal, ['secret/key'], { at: metadata.resourceVersion }),
  );
  expect(out).toContain('-  password: "*** (before)"');
  const line = (await historyOutput(['secret/key'])).out[1];
  expect(line).toContain('data.password (3 bytes) → (5 bytes)');
  expect([...out, line].join()).not.toMatch(/b2xk|bmV3ZXI/);
});

test('a deleted namespace is restored with the objects that users created in it', async () => {
  const { client } = cluster;
  const create = (path: string, body: object) => client.json<Named>({ method: 'POST', path, body });
  const shop = '/namespaces/shop';
  await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
  await create(`/api/v1${shop}/configmaps`, { metadata: { name: 'prices' }, data: { apple: '2' } });
  const template = { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };
  const spec = { replicas: 1, selector: { matchLabels: { app: 'web' } }, template };
  const { metadata } = await create(`/apis/apps/v1${shop}/deployments`, { metadata: { name: 'web' }, spec });
  await client.json({ method: 'DELETE', path: `/api/v1${shop}` });
  const isGone = () =>
    client.json({ path: `/api/v1${shop}` }).then(
      () => false,
      () => true,
    );
  await until(isGone, 20);
  const options = { at: metadata.resourceVersion, content: true, yes: true };
  const { code, out } = await printed((terminal) => restore(client, terminal, ['ns/shop'], options));
  expect(
    out.filter((line) => /(?:will be created|created again)$/.test(line) && !line.includes('serviceaccount')),
  ).toEqual([
    'namespace/shop will be created',
    'configmap/prices will be created',
    'deployment.apps/web will be created',
    'namespace/shop created again',
    'configmap/prices created again',
    'deployment.apps/web created again',
  ]);
  expect(code).toBe(0);
  expect(await client.json({ path: `/api/v1${shop}/configmaps/prices` })).toMatchObject({ data: { apple: '2' } });
});

test('diff of a file shows what applying it would change, and changes nothing', async () => {
  const manifest = (size: string) =>
    `{ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "sizes" }, "data": { "size": "${size}" } }`;
  const planned = async (size: string) => {
    const filename = [await cluster.file('sizes.json', manifest(size))];
    return printed((terminal) => diffFiles(cluster.client, terminal, realWorld, { filename }));
  };
  const made = await planned('small');
  expect(made.code).toBe(1);
  expect(made.out).toContain('+  size: small');
  const path = '/api/v1/namespaces/default/configmaps';
  await cluster.client.json({ method: 'POST', path, body: JSON.parse(manifest('small')) });
  expect(await planned('small')).toMatchObject({ code: 0, out: [] });
  const changed = await planned('large');
  expect(changed.out.slice(-2)).toEqual(['-  size: small', '+  size: large']);
  expect(await planned('"')).toMatchObject({ code: 2 });
  expect(await cluster.client.json({ path: `${path}/sizes` })).toMatchObject({ data: { size: 'small' } });
});
