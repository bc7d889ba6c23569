import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { singlePod } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { isReady, nodeOf, untilPods } from '../support/pod-status.ts';
import { exitingOnSigterm } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'scheduling';
const withinMs = 20_000;
const idle = { command: exitingOnSigterm('sleep 3600 & wait') as string[] };

export function scheduling(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);

  /** Waits for the scheduler's message that explains why a pod stays Pending. */
  const untilUnschedulable = (pod: string, wanted: RegExp): Promise<string> =>
    until({
      what: `an event says why ${pod} is not scheduled`,
      withinMs,
      poll: () =>
        kubectl.run(
          'get',
          'events',
          '--field-selector',
          `involvedObject.name=${pod},reason=FailedScheduling`,
          '-o',
          'jsonpath={.items[*].message}',
        ),
      condition: (output) => wanted.test(output),
    });

  test('a pod that requests 64 CPUs stays Pending with a message that counts the nodes per reason', async () => {
    await kubectl.apply(singlePod('huge', { ...idle, resources: { requests: { cpu: '64' } } }));
    await untilUnschedulable('huge', /^0\/4 nodes are available: 4 Insufficient cpu\./);
    const described = await kubectl.run('describe', 'pod', 'huge');
    expect(described).toMatch(/^Status: +Pending$/m);
    expect(described).toMatch(/PodScheduled +False/);
    expect(described).toMatch(/Warning +FailedScheduling .+0\/4 nodes are available: 4 Insufficient cpu\./);
    const { status } = await kubectl.json<Pod>('get', 'pod', 'huge');
    expect(status?.conditions?.find(({ type }) => type === 'PodScheduled')).toMatchObject({
      status: 'False',
      reason: 'Unschedulable',
    });
  });

  test('each reason is counted separately, and the pod runs once a node becomes feasible', async () => {
    const selected = { nodeSelector: { 'topology.kubernetes.io/zone': 'dc-1' } };
    await cluster.kubectl.run('cordon', 'node-1');
    await cluster.kubectl.run('taint', 'node', 'node-2', 'reserved=yes:NoSchedule');
    try {
      await kubectl.apply(singlePod('choosy', idle, selected));
      const output = await untilUnschedulable('choosy', /^0\/4 nodes are available: /);
      expect(output).toContain('1 node(s) were unschedulable');
      expect(output).toContain('1 node(s) had untolerated taint {reserved: yes}');
      expect(output).toContain("2 node(s) didn't match Pod's node affinity/selector");
    } finally {
      await cluster.kubectl.run('taint', 'node', 'node-2', 'reserved-');
    }
    const [pod] = await untilPods(kubectl, namespace, {
      app: 'choosy',
      what: 'choosy is Ready',
      withinMs,
      condition: (pods) => pods.every(isReady),
    });
    await cluster.kubectl.run('uncordon', 'node-1');
    expect(pod === undefined ? '' : nodeOf(pod)).toBe('node-2');
  });

  test('a host port is assigned to one pod per node, and the fifth pod waits until a port is free', async () => {
    const ports = [{ containerPort: 8080, hostPort: 31_999 }];
    const names = [1, 2, 3, 4, 5].map((number) => `port-${number}`);
    const labelled = names.map((name) => ({
      ...singlePod(name, { ports }),
      metadata: { name, labels: { app: 'port' } },
    }));
    await kubectl.apply(...labelled);
    const pods = await untilPods(kubectl, namespace, {
      app: 'port',
      what: 'four of five pods are Ready',
      withinMs,
      condition: (all) => all.filter(isReady).length === 4,
    });
    const waiting = pods.find((pod) => !isReady(pod))?.metadata.name ?? '';
    expect(new Set(pods.filter(isReady).map(nodeOf)).size).toBe(4);
    await untilUnschedulable(waiting, /4 node\(s\) didn't have free ports for the requested pod ports/);
    await kubectl.run('delete', 'pod', names.find((name) => name !== waiting) ?? '', '--wait=false');
    await untilPods(kubectl, namespace, {
      app: 'port',
      what: `${waiting} has the free port`,
      withinMs,
      condition: (all) => all.some((pod) => pod.metadata.name === waiting && isReady(pod)),
    });
  });
}
