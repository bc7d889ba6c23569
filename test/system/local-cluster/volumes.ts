import type { PersistentVolume, Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { Docker } from '../support/docker.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { isActive, isReady, nodeOf, untilPods, untilReady } from '../support/pod-status.ts';
import { exitingOnSigterm, image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'volumes';
const withinMs = 60_000;
const labels = { app: 'db' };

/** Each replica writes its name into its volume once, and appends a line on every start. */
const database = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db' },
  spec: {
    replicas: 3,
    serviceName: 'db',
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: {
        containers: [
          {
            name: 'db',
            image,
            imagePullPolicy: 'Never',
            command: exitingOnSigterm(
              'test -e /data/name || hostname > /data/name; echo started >> /data/starts; while :; do sleep 1; done',
            ),
            volumeMounts: [{ name: 'data', mountPath: '/data' }],
          },
        ],
      },
    },
    volumeClaimTemplates: [
      {
        metadata: { name: 'data' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Mi' } } },
      },
    ],
  },
};

export function volumes(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const docker = new Docker();
  const ready = (): Promise<readonly Pod[]> => untilReady(kubectl, namespace, { app: 'db', count: 3, withinMs });
  /** For each pod: its name, its node, the name stored in its volume, and one word for each start. */
  const replicas = async (pods: readonly Pod[]): Promise<readonly string[]> => {
    const shown = pods.map(async (pod) => {
      const name = pod.metadata.name ?? '';
      const data = await kubectl.run('exec', name, '--', 'cat', '/data/name', '/data/starts');
      return [name, nodeOf(pod), ...data.trim().split('\n')].join(' ');
    });
    return (await Promise.all(shown)).sort();
  };
  let places: readonly string[] = [];
  const after = (starts: number): readonly string[] =>
    places.map((place) => [place, ...Array.from({ length: starts }, () => 'started')].join(' '));
  /** A replica is Ready as soon as it runs, which is before it has written anything. */
  const untilStarted = (pods: readonly Pod[], starts: number): Promise<readonly string[]> =>
    until({
      what: `the replicas report ${after(starts).join('; ')}`,
      withinMs,
      poll: () => replicas(pods),
      condition: (output) => String(output) === String(after(starts)),
    });

  test('each replica of a StatefulSet has its own volume', async () => {
    await kubectl.apply(database);
    const pods = await ready();
    places = pods.map((pod) => [pod.metadata.name, nodeOf(pod), pod.metadata.name].join(' ')).sort();
    await untilStarted(pods, 1);
    expect(await kubectl.run('get', 'pvc', 'data-db-0', '--no-headers')).toMatch(
      /^data-db-0 +Bound +pvc-\S+ +10Mi +RWO +standard /,
    );
  });

  test('all pods are deleted: the new ones have the same names, nodes and data', async () => {
    await kubectl.run('delete', 'pod', '-l', 'app=db');
    await untilStarted(await ready(), 2);
  });

  test('the agent is killed and the containers are removed: they come back with their data', async () => {
    const [victim] = await ready();
    if (victim === undefined) throw new Error('expected a pod');
    const node = nodeOf(victim);
    const pod = victim.metadata.name ?? '';
    await cluster.killProcess(node);
    const gone = await docker.containersOf({ namespace, pod });
    await docker.run('rm', '--force', ...gone.map(({ Id }) => Id));
    await cluster.start(node);
    await until({
      what: `${pod} was started a third time, on the same data`,
      withinMs,
      poll: async () => (await kubectl.attempt(['exec', pod, '--', 'cat', '/data/name', '/data/starts'])).stdout,
      condition: (data) => data === [pod, 'started', 'started', 'started', ''].join('\n'),
    });
  });

  test('a pod waits for the node that holds its volume, and reports why', async () => {
    const [victim] = await ready();
    const [node, pod] = [nodeOf(victim as Pod), victim?.metadata.name ?? ''];
    await kubectl.run('cordon', node);
    await kubectl.run('delete', 'pod', pod);
    await until({
      what: `${pod} reports where its volume is`,
      withinMs,
      poll: () =>
        kubectl.run('get', 'pod', pod, '--ignore-not-found', '-o', 'jsonpath={.status.conditions[*].message}'),
      condition: (message) => message.includes(`claim "data-${pod}" is stored on node ${node}`),
    });
    await kubectl.run('uncordon', node);
    await ready();
  });

  test('a deleted claim and its volume are removed when its pod is deleted', async () => {
    const volume = await kubectl.run('get', 'pvc', 'data-db-2', '-o', 'jsonpath={.spec.volumeName}');
    await kubectl.run('delete', 'pvc', 'data-db-2', '--wait=false');
    expect(await kubectl.run('get', 'pvc', 'data-db-2', '--no-headers')).toMatch(/^data-db-2 +Terminating /);
    await kubectl.run('delete', 'pod', 'db-2');
    await kubectl.run('wait', `pv/${volume}`, '--for=delete', '--timeout=60s');
    const [fresh] = await untilPods(kubectl, namespace, {
      app: 'db',
      what: 'db-2 runs on a new claim',
      withinMs,
      condition: (pods) => pods.length === 3 && pods.every((pod) => isActive(pod) && isReady(pod)),
    });
    expect(fresh).toBeDefined();
    const starts = await until({
      what: 'db-2 has recorded its start',
      withinMs,
      poll: () => kubectl.run('exec', 'db-2', '--', 'cat', '/data/starts'),
      condition: (seen) => seen !== '',
    });
    expect(starts).toBe('started\n');
    const { items } = await kubectl.json<{ items: PersistentVolume[] }>('get', 'pv');
    expect(items.map(({ metadata }) => metadata.name)).not.toContain(volume);
  });

  test("berth restore switches the StatefulSet's new claim to the deleted data", async () => {
    await cluster.berth('restore', 'pvc/data-db-2', '-n', namespace, '--yes');
    await ready();
    await until({
      what: 'db-2 has its earlier starts',
      withinMs,
      poll: () => kubectl.run('exec', 'db-2', '--', 'cat', '/data/starts'),
      condition: (seen) => seen === 'started\n'.repeat(3),
    });
  });
}
