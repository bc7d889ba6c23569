import { afterAll, beforeAll, expect, test } from 'vitest';
import { cgroupTree } from '../../../packages/cli/src/dev/isolated/cgroup-tree.ts';
import { wanPids } from '../../../packages/cli/src/dev/isolated/wan.ts';
import { footprintOf } from '../../../packages/cli/src/dev/machine-footprint.ts';
import { adminCredentials, keepAliveClient, serverUrls } from '../support/api-client.ts';
import type { Cluster } from '../support/cluster.ts';
import { distinctResponses } from '../support/http-get.ts';
import { spreadOver, webDeployment } from '../support/manifests.ts';
import { record } from '../support/measured-times.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { nodesReadySince } from '../support/node-status.ts';
import { untilReady } from '../support/pod-status.ts';
import { newerImage } from '../support/test-image.ts';
import { elapsed, until } from '../support/waiting.ts';

const namespace = 'slow-links';
const withinMs = 60_000;
const pairs = [
  ['dc-1', 'dc-2'],
  ['dc-1', 'dc-3'],
  ['dc-2', 'dc-3'],
] as const;
const oneWayMs = 40;

/**
 * With 40 ms of one-way latency and 1% packet loss between data centers, everything works and no member is considered
 * failed.
 */
export function slowLinks(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const app = 'web';
  let leader = '';
  let readyBefore = '';

  beforeAll(async () => {
    leader = await cluster.leader();
    readyBefore = await nodesReadySince(cluster.kubectl);
    for (const pair of pairs) await cluster.dev('link', ...pair, '--latency', `${oneWayMs}ms`, '--loss', '1%');
  });
  afterAll(async () => {
    for (const pair of pairs) await cluster.dev('link', ...pair, '--heal');
  });

  test('a write is acknowledged and takes at least one round trip', async () => {
    const servers = await cluster.servers();
    const leads = servers.items.findIndex(({ name }) => name === servers.leader);
    using client = keepAliveClient((await serverUrls(cluster))[leads] ?? '', await adminCredentials(cluster));
    const times: number[] = [];
    for (let count = 0; count < 10; count++) {
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `slow-${count}` } };
      const path = `/api/v1/namespaces/${namespace}/configmaps`;
      times.push(
        await elapsed(async () => expect((await client.send(path, { method: 'POST', body })).status).toBe(201)),
      );
    }
    expect(Math.min(...times), 'the latency is in effect').toBeGreaterThanOrEqual(2 * oneWayMs);
    times.sort((a, b) => a - b);
    record({ what: 'write over links of 40 ms and 1 % loss (median)' }, times[5] ?? Number.NaN);
  });

  test('the processes that delay packets have the CPU weight of a host', () => {
    const { controlGroup, runDirectory } = footprintOf(cluster.plan);
    const pids = wanPids(runDirectory);
    expect(pids).toHaveLength(2);
    expect(cgroupTree(controlGroup).processes('wan')).toEqual(expect.arrayContaining([...pids]));
  });

  test('a Deployment starts in all data centers, is updated and is scaled', async () => {
    const topologySpreadConstraints = [spreadOver('topology.kubernetes.io/zone', app)];
    await kubectl.apply(webDeployment({ name: app, replicas: 3, spec: { topologySpreadConstraints } }));
    const pods = await untilReady(kubectl, namespace, { app, count: 3, withinMs });
    expect(new Set(pods.map(({ spec }) => spec.nodeName)).size).toBe(3);
    await kubectl.run('set', 'image', 'deployment/web', `web=${newerImage}`);
    await kubectl.run('rollout', 'status', 'deployment/web', '--timeout=60s');
    await kubectl.run('scale', 'deployment/web', '--replicas=6');
    await untilReady(kubectl, namespace, { app, count: 6, withinMs });
  });

  test('a Service reaches the pods of all data centers from each data center', async () => {
    await kubectl.run('expose', 'deployment', 'web', '--type=NodePort', '--port=80', '--target-port=http');
    const port = await kubectl.run('get', 'service', 'web', '-o', 'jsonpath={.spec.ports[0].nodePort}');
    const pods = await untilReady(kubectl, namespace, { app, count: 6, withinMs });
    const pages = pods.map(({ metadata }) => `${metadata.name} version 2`).sort();
    const seen = new Set<string>();
    for (const { address, name } of await cluster.nodes())
      await until({
        what: `all pods answer at the node port of ${name}`,
        withinMs,
        async poll() {
          for (const page of await distinctResponses(`http://${address}:${port}/`, 10)) seen.add(page);
          return [...seen].sort();
        },
        condition: (answered) => String(answered) === String(pages),
      }).finally(() => seen.clear());
  });

  test('logs are read from the nodes of all data centers', async () => {
    const output = await kubectl.run('logs', '--selector', `app=${app}`, '--prefix');
    expect(output.trimEnd().split('\n')).toHaveLength(6);
    expect(output.match(/serving version 2$/gm)).toHaveLength(6);
  });

  test('the leader does not change, and no node becomes NotReady', async () => {
    expect(await cluster.leader()).toBe(leader);
    expect(await nodesReadySince(cluster.kubectl)).toBe(readyBefore);
  });
}
