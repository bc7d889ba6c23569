import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { apply } from '../src/commands/apply.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

// These tests use processes and sockets, and the machine may be busy.

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

interface Applied {
  readonly code: number;
  readonly out: readonly string[];
  readonly err: readonly string[];
}

async function applied(
  name: string,
  content: string,
  options: { readonly dryRun?: boolean; readonly namespace?: string } = {},
): Promise<Applied> {
  const terminal = recordingTerminal();
  const file = await cluster.file(name, content);
  const code = await apply(cluster.client, terminal, realWorld, { filename: [file], dryRun: false, ...options });
  const { err, out } = terminal.take();
  return { code, out, err: err.map((line) => line.replaceAll(file, name)) };
}

interface Live {
  readonly metadata: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly resourceVersion: string;
  };
  // biome-ignore lint/suspicious/noExplicitAny: the tests read arbitrary paths.
  readonly spec: any;
  readonly data?: Readonly<Record<string, string>>;
}

const live = (path: string): Promise<Live> => cluster.client.json<Live>({ path });
const deployments = '/apis/apps/v1/namespaces/default/deployments';

const deployment = (name: string, lines: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${name}
spec:
  selector: { matchLabels: { app: ${name} } }
${lines}
`;
const template = (name: string, containers: string): string => `  template:
    metadata: { labels: { app: ${name} } }
    spec:
      containers:
${containers}`;

test('created, unchanged, configured, and unchanged again', async () => {
  const web = (image: string): string =>
    deployment('web', `  replicas: 2\n${template('web', `        - { name: web, image: "${image}" }`)}`);
  expect(await applied('web.yaml', web('web:1'))).toEqual({ code: 0, out: ['deployment.apps/web created'], err: [] });
  expect((await applied('web.yaml', web('web:1'))).out).toEqual(['deployment.apps/web unchanged']);
  expect((await applied('web.yaml', web('web:2'))).out).toEqual(['deployment.apps/web configured']);
  expect((await live(`${deployments}/web`)).spec.template.spec.containers[0].image).toBe('web:2');
  expect((await applied('web.yaml', web('web:2'))).out).toEqual(['deployment.apps/web unchanged']);
});

test('fields set by others are kept, and fields removed from the file are deleted', async () => {
  const settings = (lines: string): string =>
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, labels: {a: "1"}}, data: {${lines}}}`;
  await applied('settings.yaml', settings('mine: x, dropped: w'));
  await cluster.client.json({
    method: 'PATCH',
    path: '/api/v1/namespaces/default/configmaps/settings',
    contentType: 'application/merge-patch+json',
    body: { data: { others: 'z' } },
  });
  expect((await applied('settings.yaml', settings('mine: x'))).out).toEqual(['configmap/settings configured']);
  expect((await live('/api/v1/namespaces/default/configmaps/settings')).data).toEqual({ mine: 'x', others: 'z' });
});

test('an environment variable removed from the file is deleted, and another container is kept', async () => {
  const two = (env: string): string =>
    deployment(
      'two',
      template('two', `        - { name: a, image: "a:1", env: [${env}] }\n        - { name: b, image: "b:1" }`),
    );
  await applied('two.yaml', two('{name: A, value: "1"}, {name: B, value: "2"}'));
  expect((await applied('two.yaml', two('{name: A, value: "1"}'))).out).toEqual(['deployment.apps/two configured']);
  const { containers } = (await live(`${deployments}/two`)).spec.template.spec;
  expect(containers).toMatchObject([{ name: 'a', env: [{ name: 'A', value: '1' }] }, { name: 'b' }]);
  expect(containers[0].env).toHaveLength(1);
});

test('a union field such as the strategy switches to another member', async () => {
  const recreated = (strategy: string): string =>
    deployment('union', `  strategy: ${strategy}\n${template('union', '        - { name: a, image: "a:1" }')}`);
  await applied('union.yaml', recreated('{ type: RollingUpdate, rollingUpdate: { maxSurge: 2 } }'));
  expect((await applied('union.yaml', recreated('{ type: Recreate }'))).out).toEqual([
    'deployment.apps/union configured',
  ]);
  expect((await live(`${deployments}/union`)).spec.strategy).toEqual({ type: 'Recreate' });
});

test('a list without a merge key is replaced whole, and is unchanged if it is equal', async () => {
  const dns = `
apiVersion: v1
kind: Service
metadata: { name: dns }
spec:
  ports:
    - { name: dns, port: 53, protocol: UDP }
    - { name: dns-tcp, port: 53, protocol: TCP }
`;
  expect((await applied('dns.yaml', dns)).out).toEqual(['service/dns created']);
  expect((await applied('dns.yaml', dns)).out).toEqual(['service/dns unchanged']);
  const { ports } = (await live('/api/v1/namespaces/default/services/dns')).spec;
  expect(ports.map(({ protocol }: { protocol: string }) => protocol)).toEqual(['UDP', 'TCP']);
});

test('a dry run prints what would happen and stores nothing', async () => {
  const dry = (value: string): string =>
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: dry}, data: {a: "${value}"}}`;
  expect((await applied('dry.yaml', dry('1'), { dryRun: true })).out).toEqual([
    'configmap/dry created (server dry run)',
  ]);
  await expect(live('/api/v1/namespaces/default/configmaps/dry')).rejects.toThrow('not found');
  await applied('dry.yaml', dry('1'));
  expect((await applied('dry.yaml', dry('2'), { dryRun: true })).out).toEqual([
    'configmap/dry configured (server dry run)',
  ]);
  expect((await applied('dry.yaml', dry('1'), { dryRun: true })).out).toEqual([
    'configmap/dry unchanged (server dry run)',
  ]);
  expect((await live('/api/v1/namespaces/default/configmaps/dry')).data).toEqual({ a: '1' });
});

test('an object that was not created by apply is adopted with a one-time warning', async () => {
  await cluster.client.json({
    method: 'POST',
    path: '/api/v1/namespaces/default/configmaps',
    body: { metadata: { name: 'found' }, data: { kept: '1' } },
  });
  const file = '{apiVersion: v1, kind: ConfigMap, metadata: {name: found}, data: {added: "2"}}';
  const first = await applied('found.yaml', file);
  expect(first.out).toEqual(['configmap/found configured']);
  expect(first.err).toEqual([expect.stringContaining('configmap/found was not created by apply')]);
  expect((await applied('found.yaml', file)).err).toEqual([]);
  expect((await live('/api/v1/namespaces/default/configmaps/found')).data).toEqual({ kept: '1', added: '2' });
});

test('a rejection names the positions in the file and does not stop the other objects', async () => {
  const file = `apiVersion: v1
kind: Pod
metadata:
  name: wrong
spec:
  containers:
    - name: web
      image: web:1
      resources:
        requests:
          cpu: much
---
apiVersion: v1
kind: ConfigMap
metadata: { name: right }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: unknown-field }
dada: { a: b }
`;
  const { code, err, out } = await applied('mixed.yaml', file);
  expect(code).toBe(1);
  expect(out).toEqual(['configmap/right created']);
  expect(err).toEqual([
    expect.stringMatching(/^mixed\.yaml: Error from server \(.*much/),
    '  mixed.yaml:11:11: spec.containers[0].resources.requests[cpu]',
    expect.stringMatching(/^mixed\.yaml: Error from server \(BadRequest\): .*unknown field "dada"/),
    '  mixed.yaml:20:1: dada',
    '3 objects: 2 failed, 1 created',
  ]);
});

test('each server warning is printed once', async () => {
  const warnings: string[] = [];
  using client = new ApiClient(loadKubeconfig(cluster.kubeconfig), { warn: (message) => warnings.push(message) });
  const pod = (name: string): string =>
    `{apiVersion: v1, kind: Pod, metadata: {name: ${name}}, spec: {nodeSelector: {beta.kubernetes.io/os: linux}, containers: [{name: a, image: a}]}}`;
  const filename = [await cluster.file('warned.yaml', `${pod('warned-1')}\n---\n${pod('warned-2')}\n`)];
  expect(await apply(client, recordingTerminal(), realWorld, { filename, dryRun: false })).toBe(0);
  expect(warnings).toEqual([expect.stringContaining('beta.kubernetes.io/os')]);
});

test('a namespace on the command line must not contradict the file', async () => {
  const file = '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}}';
  const { code, err } = await applied('ns.yaml', file, { namespace: 'other' });
  expect(err).toEqual(['ns.yaml:1:1: ConfigMap "a" has namespace "default", but --namespace is "other"']);
  expect(code).toBe(1);
});

test('an unknown kind and a broken file do not stop other objects, and the summary counts them', async () => {
  const kinds = `
apiVersion: v1
kind: ConfigMap
metadata: { name: before }
---
apiVersion: example.com/v1
kind: Dream
metadata: { name: unserved }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: after }
`;
  const terminal = recordingTerminal();
  const filename = [await cluster.file('broken.yaml', 'a: [\n'), await cluster.file('kinds.yaml', kinds)];
  expect(await apply(cluster.client, terminal, realWorld, { filename, dryRun: false })).toBe(1);
  const { err, out } = terminal.take();
  expect(out).toEqual(['configmap/before created', 'configmap/after created']);
  expect(err).toEqual([
    expect.stringMatching(/broken\.yaml:1:4: the closing \] is missing$/),
    expect.stringMatching(/kinds\.yaml:6:1: the server has no kind "Dream" in "example\.com\/v1"$/),
    '3 objects: 2 created, 1 failed, 1 file not read',
  ]);
});

test('an API version that Kubernetes removed is rejected with the version to use', async () => {
  const { err } = await applied('old.yaml', '{apiVersion: extensions/v1beta1, kind: Deployment, metadata: {name: a}}');
  expect(err).toEqual(['old.yaml:1:1: the server has no kind "Deployment" in "extensions/v1beta1"; use "apps/v1"']);
});

test('the last-applied annotation is the same as kubectl writes', async () => {
  const file = '{kind: ConfigMap, apiVersion: v1, metadata: {name: record}, data: {b: "<&>", a: "1"}}';
  await applied('record.yaml', file);
  const { annotations } = (await live('/api/v1/namespaces/default/configmaps/record')).metadata;
  expect(annotations?.['kubectl.kubernetes.io/last-applied-configuration']).toBe(
    '{"apiVersion":"v1","data":{"a":"1","b":"\\u003c\\u0026\\u003e"},"kind":"ConfigMap","metadata":{"annotations":{},"name":"record","namespace":"default"}}\n',
  );
});

test('two concurrent applies both succeed by retrying on conflict', async () => {
  const file = (key: string): string =>
    `{apiVersion: v1, kind: ConfigMap, metadata: {name: race, labels: {${key}: "1"}}}`;
  await applied('race.yaml', file('a'));
  const outcomes = await Promise.all(['b', 'c', 'd', 'e'].map((key) => applied(`race-${key}.yaml`, file(key))));
  expect(outcomes.map(({ code, out }) => [code, ...out])).toEqual(outcomes.map(() => [0, 'configmap/race configured']));
});

test('a 64-bit integer is applied exactly, and a change of its last digit is noticed', async () => {
  const slow = (seconds: bigint): string =>
    deployment(
      'slow',
      `${template('slow', '        - { name: slow, image: slow }')}\n      terminationGracePeriodSeconds: ${seconds}`,
    );
  await applied('slow.yaml', slow(9223372036854775807n));
  expect((await applied('slow.yaml', slow(9223372036854775807n))).out).toEqual(['deployment.apps/slow unchanged']);
  expect((await applied('slow.yaml', slow(9223372036854775806n))).out).toEqual(['deployment.apps/slow configured']);
  const { spec } = await live(`${deployments}/slow`);
  expect(spec.template.spec.terminationGracePeriodSeconds).toBe(9223372036854775806n);
});
