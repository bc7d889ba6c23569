// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { loseLeader } from './scenarios/leader-loss.ts';
import { untilEnginesAgree } from './support/agreement.ts';
import {
  type ApiClient,
  adminCredentials,
  type Credentials,
  keepAliveClient,
  serverUrls,
} from './support/api-client.ts';
import { suiteWithCluster } from './support/cluster-suite.ts';
import { containerRuns, Docker } from './support/docker.ts';
import { guarantees, testTimeoutMs } from './support/guarantees.ts';
import { httpGet } from './support/http-get.ts';
import { webDeployment } from './support/manifests.ts';
import { record } from './support/measured-times.ts';
import { nodesReadySince } from './support/node-status.ts';
import { untilReady } from './support/pod-status.ts';
import { type RejectedWrites, untilWritesRejected } from './support/rejected-writes.ts';
import { until } from './support/waiting.ts';
import { WatchRecorder } from './support/watch-recorder.ts';
import type { AcknowledgedWrite, CountedObject } from './support/write-stream.ts';

const cluster = suiteWithCluster((each) => each.dev('up', '--dcs', '2', '--nodes', '1', '--port', '0'));
/** Namespace of the pods that must not be affected by the failures. */
const podNamespace = 'control-plane-loss';
const kubectl = cluster.kubectl.in(podNamespace);
const docker = new Docker();
const serverNames = ['server-1', 'server-2', 'server-3'];
let credentials: Credentials;
let urls: readonly string[] = [];
let serviceUrl = '';

beforeAll(async () => {
  credentials = await adminCredentials(cluster);
  urls = await serverUrls(cluster);
  await kubectl.run('create', 'namespace', podNamespace);
  await kubectl.apply(webDeployment({ name: 'web', replicas: 4 }));
  await kubectl.run('expose', 'deployment', 'web', '--port=80', '--target-port=http');
  await untilReady(kubectl, podNamespace, { app: 'web', count: 4, withinMs: 60_000 });
  serviceUrl = `http://${await kubectl.run('get', 'service', 'web', '-o', 'jsonpath={.spec.clusterIP}')}/`;
});

/** Waits until all servers respond and know the leader. */
async function untilAllReady(): Promise<void> {
  for (const url of urls) {
    using client = keepAliveClient(url, credentials);
    await until({
      what: `${url} is ready`,
      withinMs: 30_000,
      poll: () => client.get('/readyz'),
      condition: ({ status }) => status === 200,
    });
  }
}

/** Starts every server that is down; does nothing when all run. */
async function startServers(): Promise<void> {
  for (const { name, pid, role } of await cluster.hosts())
    if (role === 'server' && pid === undefined) await cluster.start(name);
  await untilAllReady();
}

describe('SIGKILL for the leader under a stream of writes', () => {
  afterAll(startServers);
  const namespace = 'stream';
  let writes: readonly AcknowledgedWrite[] = [];
  let stored: readonly CountedObject[] = [];
  let records: readonly WatchRecorder[] = [];
  let killed = '';
  let uidsBefore = '';
  let readyBefore = '';
  const podUids = (): Promise<string> =>
    kubectl.run('get', 'pods', '-l', 'app=web', '-o', 'jsonpath={.items[*].metadata.uid}');

  test('the next write is acknowledged in time, and clients of all servers continue', async () => {
    await untilReady(kubectl, podNamespace, { app: 'web', count: 4, withinMs: 60_000 });
    [uidsBefore, readyBefore] = [await podUids(), await nodesReadySince(kubectl)];
    await kubectl.run('create', 'namespace', namespace);
    const resourceVersion = await kubectl.run(
      'get',
      'namespace',
      namespace,
      '-o',
      'jsonpath={.metadata.resourceVersion}',
    );
    records = urls.map(
      (_, first) =>
        new WatchRecorder({
          servers: [...urls.slice(first), ...urls.slice(0, first)],
          credentials,
          namespace,
          resourceVersion,
        }),
    );
    const limitMs = testTimeoutMs(guarantees.leaderLost);
    const { leader, nextWriteMs, stream } = await loseLeader({ cluster, credentials, namespace, limitMs });
    killed = leader;
    writes = stream.acknowledged;
    record(guarantees.leaderLost, nextWriteMs);
    expect(nextWriteMs, stream.failures.slice(0, 5).join('\n')).toBeLessThan(limitMs);
    expect(await cluster.leader()).not.toBe(leader);
  });

  test('every acknowledged write is stored', async () => {
    stored = (await kubectl.in(namespace).json<{ items: CountedObject[] }>('get', 'configmaps', '-l', '!absent')).items;
    const present = new Map(stored.map((object) => [object.metadata.name, object]));
    for (const { name, count, resourceVersion } of writes) {
      const object = present.get(name);
      expect(object, `${name} was acknowledged`).toBeDefined();
      expect(Number(object?.data?.count)).toBeGreaterThanOrEqual(Number(count));
      expect(Number(object?.metadata.resourceVersion)).toBeGreaterThanOrEqual(Number(resourceVersion));
    }
  });

  test('watchers at all servers have seen every change once and in order, across the election', async () => {
    const last = Math.max(...stored.map(({ metadata }) => Number(metadata.resourceVersion)));
    for (const watcher of records) {
      await until({
        what: `a watcher has seen version ${last}`,
        withinMs: 15_000,
        poll: () => watcher.version,
        condition: (seen) => seen >= last,
      });
      await watcher[Symbol.asyncDispose]();
      const versions = watcher.changes.map(({ object }) => Number(object.metadata.resourceVersion));
      expect(versions, 'in order, without duplicates').toEqual([...new Set(versions)].sort((a, b) => a - b));
      const seen = new Set(watcher.lines.map((line) => line.replace(/^\S+ /, '')));
      const missed = writes.filter(
        ({ name, count, resourceVersion }) => !seen.has(`${name} =${count} @${resourceVersion}`),
      );
      expect(missed, 'acknowledged writes that a watcher did not see').toEqual([]);
      expect(watcher.lines, 'all watchers saw the same events').toEqual(records[0]?.lines);
    }
    expect(
      records.some(({ opened }) => opened > 1),
      'the watch on the killed server was resumed on another server',
    ).toBe(true);
  });

  test('the killed server restarts, catches up and serves the same objects', async () => {
    await startServers();
    const [url] = urls.filter((_, index) => serverNames[index] === killed);
    const fromKilled = kubectl.with({}, '--server', url ?? '', '--namespace', namespace);
    const { items } = await fromKilled.json<{ items: CountedObject[] }>('get', 'configmaps', '-l', '!absent');
    expect(items).toEqual(stored);
    await kubectl.run('delete', 'namespace', namespace, '--wait=false');
  });

  test('no node became NotReady and no pod was replaced during the failover', async () => {
    expect(await nodesReadySince(kubectl)).toBe(readyBefore);
    expect(await podUids()).toBe(uidsBefore);
  });
});

describe('two of three servers lost', () => {
  afterAll(startServers);
  let survivor: ApiClient;
  const map = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
  const configMaps = `/api/v1/namespaces/${podNamespace}/configmaps`;
  let rejected: RejectedWrites;

  test('writes and consistent reads are rejected with a Status that gives the reason', async () => {
    survivor = keepAliveClient(urls[2] ?? '', credentials);
    // The leader goes last. A survivor that sees a new leader, and loses it before it has read the revocations, accepts
    // no client until a quorum is back.
    const order = (await cluster.leader()) === 'server-1' ? ['server-2', 'server-1'] : ['server-1', 'server-2'];
    for (const name of order) await cluster.killProcess(name);
    rejected = await untilWritesRejected(survivor, podNamespace, 30_000);
    expect(rejected.status).toMatchObject({ kind: 'Status', status: 'Failure', reason: 'ServiceUnavailable' });
    expect(rejected.status.message).toMatch(/no quorum: .*nothing was applied/);
    const read = await survivor.send(`/api/v1/namespaces/${podNamespace}/pods`, { timeoutMs: 15_000 });
    expect(read.body).toMatchObject({ kind: 'Status', code: 503 });
    expect(read.body.message).toContain('?consistency=stale');
    expect((await survivor.get('/readyz')).status).toBe(500);
    expect((await survivor.get('/livez')).status).toBe(200);
  });

  test('the surviving server serves stale reads on request, and the pods keep serving', async () => {
    const stale = await survivor.get(`/api/v1/namespaces/${podNamespace}/pods?consistency=stale`);
    expect(stale.body.items).toHaveLength(4);
    const anyVersion = await survivor.get(`/api/v1/namespaces/${podNamespace}/pods?resourceVersion=0`);
    expect(anyVersion.body.items).toHaveLength(4);
    expect((await httpGet(serviceUrl, 30_000)).status).toBe(200);
  });

  test('with a second server back, writes are accepted again, and no rejected write is stored', async () => {
    await cluster.start('server-1');
    await until({
      what: 'a write is acknowledged',
      withinMs: 30_000,
      poll: () => survivor.send(configMaps, { method: 'POST', body: map('found') }),
      condition: ({ status }) => status === 201 || status === 409,
    });
    survivor[Symbol.dispose]();
    const names = await kubectl.run('get', 'configmaps', '-o', 'name');
    expect(names).toContain('configmap/found\n');
    for (const name of rejected.names) expect(names).not.toContain(name);
  });
});

interface StoredObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly resourceVersion?: string; readonly generation?: number };
}

describe('SIGKILL for all servers', () => {
  afterAll(startServers);
  /**
   * All stored objects, except kinds that change with time alone. The endpoints of the Service "kubernetes" follow the
   * readiness of the servers, so they are read once all servers are ready, and without the counters of their changes.
   */
  const everything = async (): Promise<readonly StoredObject[]> => {
    const kinds =
      'namespaces,nodes,pods,replicasets,deployments,services,endpoints,endpointslices,configmaps,secrets,serviceaccounts';
    const readyServers = 'jsonpath={.subsets[*].addresses[*].ip}';
    await until({
      what: 'all servers are ready endpoints of the Service "kubernetes"',
      withinMs: 30_000,
      poll: () => kubectl.in('default').run('get', 'endpoints', 'kubernetes', '-o', readyServers),
      condition: (addresses) => addresses.split(' ').length === serverNames.length,
    });
    const { items } = await kubectl.json<{ items: StoredObject[] }>('get', kinds, '-A');
    return items.map((object) => {
      const { resourceVersion, generation, ...metadata } = object.metadata;
      return object.kind.startsWith('Endpoint') && metadata.name === 'kubernetes' ? { ...object, metadata } : object;
    });
  };

  test('running containers keep serving during the outage, and all objects are unchanged afterwards', async () => {
    await untilReady(kubectl, podNamespace, { app: 'web', count: 4, withinMs: 30_000 });
    await until({
      what: 'the namespace "stream" is deleted (the quorum loss may have delayed its deletion)',
      withinMs: 60_000,
      poll: () => kubectl.run('get', 'namespace', 'stream', '--ignore-not-found', '-o', 'name'),
      condition: (name) => name === '',
    });
    const before = {
      objects: await everything(),
      containers: containerRuns(await docker.runningOf({ namespace: podNamespace })),
    };
    await Promise.all(serverNames.map((name) => cluster.killProcess(name)));
    expect((await httpGet(serviceUrl, 30_000)).status).toBe(200);
    const begin = performance.now();
    await startServers();
    record({ what: 'all servers killed and started -> all ready' }, performance.now() - begin);
    expect(await everything()).toEqual(before.objects);
    expect(containerRuns(await docker.runningOf({ namespace: podNamespace }))).toEqual(before.containers);
  });

  test('agents reconnect, and a Deployment can be scaled', async () => {
    await kubectl.run('scale', 'deployment/web', '--replicas=6');
    await untilReady(kubectl, podNamespace, { app: 'web', count: 6, withinMs: 60_000 });
  });
});

describe('berth dev down --keep-data', () => {
  test('the next berth dev up restores the same objects and nodes, and runs the same number of pods', async () => {
    const uids = (): Promise<string> =>
      kubectl.run('get', 'nodes,deployments,services,namespaces', '-A', '-o', 'jsonpath={.items[*].metadata.uid}');
    const before = await uids();
    await cluster.dev('down', '--keep-data');
    expect(await docker.withLabels({ 'berth.dev/namespace': podNamespace })).toEqual([]);
    await cluster.dev('up', '--port', '0');
    expect(await uids()).toBe(before);
    // Until the agents report, the pods still have their old status.
    await until({
      what: 'six containers run',
      withinMs: 60_000,
      poll: async () => (await docker.runningOf({ namespace: podNamespace })).length,
      condition: (count) => count === 6,
    });
    await untilEnginesAgree(cluster, podNamespace, 60_000);
    await untilReady(kubectl, podNamespace, { app: 'web', count: 6, withinMs: 60_000 });
    await until({
      what: 'the service answers again',
      withinMs: 15_000,
      poll: () => httpGet(serviceUrl),
      condition: ({ status }) => status === 200,
    });
  });
});
