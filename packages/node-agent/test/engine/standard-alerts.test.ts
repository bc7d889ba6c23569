// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { freePort } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { certificateRequest, newPrivateKey } from '../../src/identity/certificate-request.ts';
import { EngineNode, untilTerminated } from '../support/engine-node.ts';
import { EngineRelay } from '../support/engine-relay.ts';
import { json } from '../support/scripted-server.ts';

// The paths that kube-prometheus and kube-prometheus-stack scrape, with the series that their alerts select. A series is
// a name followed by labels, with or without a value.

const serverSeries = {
  '/metrics': [
    'aggregator_unavailable_apiservice name',
    'aggregator_unavailable_apiservice_total name reason',
    'apiserver_client_certificate_expiration_seconds_bucket le=86400',
    'apiserver_client_certificate_expiration_seconds_bucket le=604800',
    'apiserver_client_certificate_expiration_seconds_count',
    'apiserver_request_sli_duration_seconds_bucket verb=GET subresource scope=resource le=1',
    'apiserver_request_sli_duration_seconds_bucket verb=LIST subresource scope=namespace le=5',
    'apiserver_request_sli_duration_seconds_bucket verb=LIST subresource scope=cluster le=30',
    'apiserver_request_sli_duration_seconds_count verb=POST subresource',
    'apiserver_request_terminations_total',
    'apiserver_request_total verb code',
    'kubernetes_build_info git_version',
  ],
  '/metrics/slis': ['kubernetes_healthcheck name type'],
};

const nodeSeries = {
  '/metrics': [
    'kubelet_certificate_manager_client_expiration_renew_errors',
    'kubelet_certificate_manager_client_ttl_seconds',
    'kubelet_evictions eviction_signal',
    'kubelet_node_name node',
    'kubelet_pleg_relist_duration_seconds_bucket le',
    'kubelet_pod_worker_duration_seconds_bucket operation_type le',
    'kubelet_running_pods',
    'kubelet_server_expiration_renew_errors',
    ...['available_bytes', 'capacity_bytes', 'used_bytes', 'inodes', 'inodes_free', 'inodes_used'].map(
      (name) => `kubelet_volume_stats_${name} namespace persistentvolumeclaim`,
    ),
    'kubernetes_build_info git_version',
  ],
  '/metrics/cadvisor': [
    'container_cpu_cfs_periods_total namespace pod container=web',
    'container_cpu_cfs_throttled_periods_total namespace pod container=web',
  ],
  '/metrics/probes': [],
  '/metrics/slis': ['kubernetes_healthcheck name type'],
};

function valuesIn(page: string, series: string): readonly number[] {
  const [name, ...labels] = series.split(' ');
  const patterns = labels
    .map((label) => label.split('='))
    .map(([key, value = '[^"]*']) => new RegExp(`[{,]${key}="${value}"`));
  return [...page.matchAll(new RegExp(`^${name}(\\{.*\\})? (\\S+)`, 'gm'))]
    .filter(([, found = '']) => patterns.every((pattern) => pattern.test(found)))
    .map(([, , value]) => Number(value));
}

function scraperOf(client: ApiClient, headers = {}) {
  const page = async (path: string): Promise<string> => {
    const { body, status } = await client.send(path, { headers });
    expect(status, path).toBe(200);
    return String(body);
  };
  return {
    values: async (series: string, path = '/metrics') => valuesIn(await page(path), series),
    async missing(wanted: Readonly<Record<string, readonly string[]>>): Promise<readonly string[]> {
      const missing = Object.entries(wanted).map(async ([path, list]) => {
        const text = await page(path);
        return list.filter((series) => valuesIn(text, series).length === 0);
      });
      return (await Promise.all(missing)).flat();
    },
  };
}

test('a server reports an unavailable APIService, an expiring certificate and rejected requests', async () => {
  await using directory = await temporaryDirectory();
  const ports = await freePorts(3);
  await using server = await startTestServer({
    name: 's1',
    dataDir: directory.path,
    ports,
    openStore: inMemory().openStore,
  });
  await server.ready();
  const admin = await ApiClient.admin(server);
  const { missing, values } = scraperOf(admin);
  const post = (path: string, body: object) => admin.send(path, { method: 'POST', body });
  for (const path of ['pods', 'namespaces/default/pods', 'namespaces/default/pods/a'])
    await admin.get(`/api/v1/${path}`);

  const apiServices = '/apis/apiregistration.k8s.io/v1/apiservices';
  const service = { namespace: 'default', name: 'api' };
  await post(apiServices, {
    metadata: { name: 'v1.example.com' },
    spec: { group: 'example.com', version: 'v1', service, groupPriorityMinimum: 1, versionPriority: 1 },
  });
  await expect.poll(() => values('aggregator_unavailable_apiservice name=v1.example.com')).toEqual([1]);
  await post('/api/v1/namespaces/default/services', { metadata: service, spec: { ports: [{ port: 443 }] } });
  await admin.until(
    `${apiServices}/v1.example.com`,
    ({ body }) => body.status?.conditions?.[0]?.reason === 'MissingEndpoints',
  );
  expect(await values('aggregator_unavailable_apiservice_total')).toEqual([1]);

  const privateKey = newPrivateKey();
  const user = { name: 'ann', ttlSeconds: 3 * 86_400, certificateRequest: certificateRequest(privateKey, 'ann') };
  const { body } = await post('/berth/v1/users', user);
  const ann = new ApiClient(server.url, { certificate: String(body['certificate']), privateKey });
  await ann.get('/api');
  expect(await values('apiserver_client_certificate_expiration_seconds_bucket le=86400')).toEqual([0]);
  expect(await values('apiserver_client_certificate_expiration_seconds_bucket le=604800')).toEqual([1]);

  const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1';
  const metadata = { name: 'no-seats' };
  const limited = { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } };
  const rules = [
    {
      subjects: [{ kind: 'User', user: { name: 'ann' } }],
      nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
    },
  ];
  await post(`${flowControl}/prioritylevelconfigurations`, { metadata, spec: { type: 'Limited', limited } });
  await post(`${flowControl}/flowschemas`, { metadata, spec: { priorityLevelConfiguration: metadata, rules } });
  await ann.until('/api', ({ status }) => status === 429);
  await expect.poll(() => values('apiserver_request_terminations_total')).toEqual([1]);

  expect(await missing(serverSeries)).toEqual([]);
  await admin.send(`${apiServices}/v1.example.com`, { method: 'DELETE' });
  await expect.poll(() => values('aggregator_unavailable_apiservice')).toEqual([]);
});

test('a node serves every path with nodes/metrics, and reports an eviction and a lost session', async () => {
  const kubeletPort = await freePort();
  await using node = await EngineNode.open({ kubeletPort });
  const client = new ApiClient(`https://127.0.0.1:${kubeletPort}`, {});
  const { missing, values } = scraperOf(client, { authorization: 'Bearer token' });
  node.server.synced();
  const claimRef = { namespace: 'default', name: 'data', uid: 'claim-1' };
  const csi = { driver: 'folder.berth.dev', volumeHandle: 'pvc-1', volumeAttributes: { node: node.name } };
  for (const object of [
    { kind: 'PersistentVolume', metadata: { name: 'v', uid: 'volume-1' }, spec: { csi, claimRef } },
    { kind: 'PersistentVolumeClaim', metadata: claimRef, spec: { volumeName: 'v' }, status: { phase: 'Bound' } },
  ] as const)
    node.server.config(object.kind, { apiVersion: 'v1', ...object });
  const container = {
    command: untilTerminated(),
    resources: { limits: { cpu: '1', 'ephemeral-storage': '2Mi' } },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  await node.run(
    node.pod('web', container, { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] }),
  );
  await expect.poll(() => missing(nodeSeries)).toEqual([]);
  await expect.poll(() => values('kubernetes_healthcheck', '/metrics/slis')).toEqual([1, 1, 1]);

  const evictions = () => values('kubelet_evictions eviction_signal=ephemeralcontainerfs.limit');
  expect(await evictions()).toEqual([0]);
  node.server.assign(
    node.pod('full', {
      command: untilTerminated('dd if=/dev/zero of=/big bs=1M count=3;'),
      resources: container.resources,
    }),
  );
  await node.server.until('the pod is evicted', () => node.server.statusOf('full')?.reason === 'Evicted');
  expect(await evictions()).toEqual([1]);

  // The permission of a new token is cached for the next 30 s, also without a session.
  const cached = scraperOf(client, { authorization: 'Bearer new' });
  await cached.values('kubelet_node_name');
  node.server.rejectAll({ code: status.UNAVAILABLE });
  await expect.poll(() => cached.values('kubernetes_healthcheck name=session', '/metrics/slis')).toEqual([0]);
});

test('a node reports a slow engine, a lack of memory and certificates that it cannot renew', async () => {
  const shiftMs = { monotonic: 0, wall: 0 };
  const { clock, timers } = realWorld;
  const world: World = {
    ...realWorld,
    clock: { monotonicMs: () => clock.monotonicMs() + shiftMs.monotonic, wallMs: () => clock.wallMs() + shiftMs.wall },
    // The renewals look at the clock after each pause.
    timers: { ...timers, sleep: (delayMs, signal) => timers.sleep(Math.min(delayMs, 1_000), signal) },
  };
  await using relay = await EngineRelay.open();
  const delay = (slow: RegExp, delayMs: number): void => {
    relay.onRequest = (path) => {
      if (slow.test(path)) shiftMs.monotonic += delayMs;
    };
  };
  delay(/\/containers\/json/, 11_000);
  const kubeletPort = await freePort();
  await using node = await EngineNode.open({
    world,
    kubeletPort,
    engineSocket: relay.socketPath,
    metricsListen: '127.0.0.1:0',
    evictionMemoryBytes: Number.MAX_SAFE_INTEGER,
    logLevel: 'silent',
  });
  const page = async () => (await fetch(`http://127.0.0.1:${node.agent.metricsPort}/metrics`)).text();
  const count = async (series: string) => valuesIn(await page(), series)[0];
  const slowerThan = async (seconds: number, name: string): Promise<number> => {
    const text = await page();
    const [fast = 0, all = 0] = [seconds, 600].flatMap((le) => valuesIn(text, `${name}_bucket le=${le}`));
    return all - fast;
  };
  expect(await slowerThan(10, 'kubelet_pleg_relist_duration_seconds')).toBeGreaterThan(0);

  delay(/\/containers\/create.*slow/, 61_000);
  // A critical pod is not evicted.
  const pods = [
    node.pod('slow', { command: untilTerminated() }, { priority: 2_000_000_000 }),
    node.pod('evicted', { command: untilTerminated() }),
  ];
  // A jump of the clock can end the session, so every session gets the pods.
  node.server.opening.push(...pods.map((pod) => ({ $case: 'pod', value: { pod: json(pod) } }) as const), {
    $case: 'synced',
    value: { revision: 1 },
  });
  for (const message of node.server.opening) node.server.send(message);
  await expect.poll(() => slowerThan(60, 'kubelet_pod_worker_duration_seconds')).toBeGreaterThan(0);
  await expect.poll(() => count('kubelet_evictions eviction_signal=memory.available')).toBe(1);

  await expect
    .poll(() => new ApiClient(`https://127.0.0.1:${kubeletPort}`, {}).get('/'))
    .toMatchObject({ status: 401 });
  const errors = [
    'kubelet_certificate_manager_client_expiration_renew_errors',
    'kubelet_server_expiration_renew_errors',
  ];
  expect(await Promise.all(errors.map(count))).toEqual([0, 0]);
  await node.server[Symbol.asyncDispose]();
  shiftMs.wall = 80 * 86_400_000;
  for (const name of errors) await expect.poll(() => count(name)).toBeGreaterThan(0);
});
