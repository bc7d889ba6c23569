import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import type { ConfigMap, Node, Pod } from '@berth/api';
import { beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { singlePod } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { exitingOnSigterm } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'add-ons';
const withinMs = 60_000;
const cpuSeries = /^container_cpu_usage_seconds_total\{container="main",.*namespace="add-ons",pod="reader"\} \d/m;

/** What log shippers, Prometheus and nginx expect of a node. */
export function addOns(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const inPod = (script: string): Promise<string> => kubectl.run('exec', 'reader', '--', 'sh', '-c', script);
  let nodeName: string;

  beforeAll(async () => {
    const container = {
      command: [...exitingOnSigterm('echo started; sleep 3600 & wait')],
      volumeMounts: [{ name: 'logs', mountPath: '/var/log', readOnly: true }],
    };
    await kubectl.apply(
      singlePod('reader', container, { volumes: [{ name: 'logs', hostPath: { path: '/var/log' } }] }),
    );
    await kubectl.run('wait', 'pod/reader', '--for=condition=Ready', '--timeout=60s');
    nodeName = (await kubectl.json<Pod>('get', 'pod', 'reader')).spec.nodeName ?? '';
  });

  test('a pod that mounts /var/log reads container output in the CRI format', async () => {
    const poll = () => inPod(`cat /var/log/containers/reader_${namespace}_main-*.log || true`);
    const seen = await until({ what: 'the log file has a line', withinMs, poll, condition: (lines) => lines !== '' });
    expect(seen).toMatch(/^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}Z stdout F started\n$/);
  });

  test('the kube-dns Service answers cluster names', async () => {
    const answer = await inPod(
      'nslookup -type=A kubernetes.default.svc.cluster.local kube-dns.kube-system.svc.cluster.local',
    );
    expect(answer).toContain(
      await kubectl.in('default').run('get', 'service', 'kubernetes', '-o', 'jsonpath={.spec.clusterIP}'),
    );
  });

  test('container metrics and the summary are served through the API proxy', async () => {
    const page = (path: string) => kubectl.run('get', '--raw', `/api/v1/nodes/${nodeName}/proxy/${path}`);
    await until({
      what: 'the pod has a CPU series',
      withinMs,
      poll: () => page('metrics/cadvisor'),
      condition: (seen) => cpuSeries.test(seen),
    });
    expect(await page('stats/summary?only_cpu_and_memory=true')).toContain(
      `"name":"reader","namespace":"${namespace}"`,
    );
    expect(await page('metrics')).toContain(`kubelet_node_name{node="${nodeName}"} 1`);
  });

  test("the kubelet port has a certificate of the cluster's CA, and serves metrics only with a permission", async () => {
    const { status } = await until({
      what: 'the node reports its kubelet port',
      withinMs,
      poll: () => kubectl.json<Node>('get', 'node', nodeName),
      condition: (node) => node.status?.daemonEndpoints?.kubeletEndpoint?.Port === 10_250,
    });
    const host = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
    const ca = (await kubectl.json<ConfigMap>('get', 'configmap', 'kube-root-ca.crt')).data?.['ca.crt'];
    const token = (await kubectl.run('create', 'token', 'default')).trim();
    const send = async (
      path: string,
      headers: Readonly<Record<string, string>> = { authorization: `Bearer ${token}` },
    ) => {
      const [answer] = (await once(get({ host, port: 10_250, path, ca, headers, agent: false }), 'response')) as [
        IncomingMessage,
      ];
      return { code: answer.statusCode, body: await text(answer) };
    };
    await kubectl.run('create', 'clusterrole', namespace, '--verb=get', '--resource=nodes/metrics');
    await kubectl.run(
      'create',
      'clusterrolebinding',
      namespace,
      `--clusterrole=${namespace}`,
      `--serviceaccount=${namespace}:default`,
    );
    try {
      expect((await send('/metrics/cadvisor')).body).toMatch(cpuSeries);
      expect([(await send('/pods')).code, (await send('/metrics', {})).code]).toEqual([403, 401]);
    } finally {
      await kubectl.run('delete', 'clusterrole,clusterrolebinding', namespace);
    }
  });
}
