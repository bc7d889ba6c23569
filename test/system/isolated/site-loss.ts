import type { Pod } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { podsOn, untilLost, untilReadyNode } from '../scenarios/node-loss.ts';
import { untilEnginesAgree, untilServersAgree } from '../support/agreement.ts';
import { type ApiClient, adminCredentials, keepAliveClient, serverUrls } from '../support/api-client.ts';
import type { Cluster } from '../support/cluster.ts';
import { containerRuns } from '../support/docker.ts';
import { answeringPods } from '../support/host-requests.ts';
import { spreadOver, webDeployment } from '../support/manifests.ts';
import { record } from '../support/measured-times.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { containerIds, isActive, isReady, nodeOf, untilPods, untilReady } from '../support/pod-status.ts';
import { type RejectedWrites, untilWriteAcknowledged, untilWritesRejected } from '../support/rejected-writes.ts';

const namespace = 'site-loss';
const withinMs = 60_000;
const node = 'node-3';
const server = 'server-3';
const ways = [
  ['dc-1', 'dc-3'],
  ['dc-2', 'dc-3'],
] as const;

/** dc-3, with a server and a node in it, loses both of its links. */
export function siteLoss(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const app = 'web';
  const engine = cluster.engineOf.bind(cluster, node);
  const runs = async (): Promise<readonly string[]> => containerRuns(await engine().runningOf({ namespace }));
  let cutServer: ApiClient;
  let cutServerUrl = '';
  let cutPods: readonly Pod[] = [];
  let runsBefore: readonly string[] = [];
  let clusterIp = '';
  let rejected: RejectedWrites;
  /** The pods that answer a client in dc-3 through the ingress, and those that answer at the cluster IP. */
  const served = (count: number) =>
    Promise.all(
      ['127.0.0.1', clusterIp].map((to) => answeringPods(cluster, { from: node, to, hostHeader: 'site.test', count })),
    );
  const untilAllServe = (pods: number) =>
    expect
      .poll(async () => (await served(80)).map(({ length }) => length), { timeout: withinMs })
      .toEqual([pods, pods]);
  const setLinks = async (quality: '--cut' | '--heal'): Promise<void> => {
    for (const way of ways) await cluster.dev('link', ...way, quality);
  };

  beforeAll(async () => {
    const topologySpreadConstraints = [spreadOver('topology.kubernetes.io/zone', app)];
    await kubectl.apply(webDeployment({ name: app, replicas: 6, spec: { topologySpreadConstraints } }));
    clusterIp = await kubectl.run(
      'expose',
      'deployment',
      app,
      '--port=80',
      '--target-port=http',
      '-o',
      'jsonpath={.spec.clusterIP}',
    );
    await kubectl.run('create', 'ingress', app, `--rule=site.test/*=${app}:80`);
    await untilReady(kubectl, namespace, { app, count: 6, withinMs });
    cutPods = await podsOn(kubectl, app, node);
    runsBefore = await runs();
    const index = (await cluster.servers()).items.findIndex(({ name }) => name === server);
    cutServerUrl = (await serverUrls(cluster))[index] ?? '';
    cutServer = keepAliveClient(cutServerUrl, await adminCredentials(cluster));
  });
  afterAll(async () => {
    cutServer[Symbol.dispose]();
    await setLinks('--heal');
  });

  test('the majority keeps serving requests and scheduling pods', async () => {
    expect(cutPods).toHaveLength(2);
    await untilAllServe(6);
    await setLinks('--cut');
    const begin = performance.now();
    await untilWriteAcknowledged(kubectl, 'while-cut', withinMs);
    record({ what: 'data center cut off -> write acknowledged by the others' }, performance.now() - begin);
    await untilLost(cluster.kubectl, node, withinMs);
    await kubectl.run('scale', 'deployment/web', '--replicas=8');
    await untilPods(kubectl, namespace, {
      app,
      what: `eight pods are Ready on other nodes than ${node}`,
      withinMs,
      condition: (pods) => pods.filter((pod) => isReady(pod) && isActive(pod) && nodeOf(pod) !== node).length === 8,
    });
    expect(await cluster.leader()).not.toBe(server);
  });

  test('the minority rejects writes with a Status that gives the reason', async () => {
    rejected = await untilWritesRejected(cutServer, namespace, withinMs);
    expect(rejected.status).toMatchObject({ kind: 'Status', status: 'Failure', reason: 'ServiceUnavailable' });
    expect(rejected.status.message).toMatch(/^no quorum: .*server-1 .*does not answer.*nothing was applied$/);
    const onCutSide = kubectl.with({}, '--server', cutServerUrl);
    expect(await onCutSide.rejected('create', 'configmap', 'refused-by-hand')).toMatch(
      /no quorum: .*nothing was applied/,
    );
    expect(await onCutSide.rejected('get', 'pods')).toContain('?consistency=stale');
    expect((await cutServer.get('/livez')).status).toBe(200);
  });

  test('the containers on the minority side keep serving', async () => {
    expect(await runs()).toEqual(runsBefore);
    for (const { metadata, status } of cutPods) {
      const id = (status?.containerStatuses?.[0]?.containerID ?? '').replace('docker://', '');
      const page = await engine().run('exec', id, 'wget', '-q', '-O', '-', 'http://127.0.0.1:8080/');
      expect(page).toBe(`${metadata.name} version 1\n`);
    }
  });

  test('the ingress and the cluster IP on the minority side use only the pods there', async () => {
    const names = cutPods.map(({ metadata }) => metadata.name).sort();
    await expect.poll(() => served(20), { timeout: withinMs }).toEqual([names, names]);
    expect(await served(200)).toEqual([names, names]);
  });

  test('after the partition heals, the containers are kept, no pod runs twice, and all servers agree', async () => {
    await setLinks('--heal');
    await untilReadyNode(cluster.kubectl, node, withinMs);
    const pods = await untilReady(kubectl, namespace, { app, count: 8, withinMs });
    await untilEnginesAgree(cluster, namespace, withinMs);
    expect(containerIds(pods)).toEqual(expect.arrayContaining([...containerIds(cutPods)]));
    expect(await runs()).toEqual(expect.arrayContaining([...runsBefore]));
    await untilServersAgree(cluster, namespace, withinMs);
    await untilAllServe(8);
  });

  test('the server that was partitioned has the acknowledged writes and none of the rejected ones', async () => {
    const onCutSide = kubectl.with({}, '--server', cutServerUrl);
    const names = await onCutSide.run('get', 'configmaps', '-o', 'name');
    expect(names).toContain('configmap/while-cut\n');
    for (const name of [...rejected.names, 'refused-by-hand']) expect(names).not.toContain(name);
    expect(await onCutSide.run('create', 'configmap', 'after-healing')).toContain('created');
  });
}
