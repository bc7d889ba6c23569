import type { PersistentVolume, Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { Docker } from '../support/docker.ts';
import { storyNamespace } from '../support/namespace.ts';
import { isActive, isReady, nodeOf, untilPods, untilReady } from '../support/pod-facts.ts';
import { endingOnRequest, image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'volumes';
const withinMs = 60_000;
const labels = { app: 'db' };

/** Each copy writes its name into its volume once, and a line for every start. */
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
            command: endingOnRequest(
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
  const kubectl = storyNamespace(cluster, namespace);
  const docker = new Docker();
  const ready = (): Promise<readonly Pod[]> => untilReady(kubectl, namespace, { app: 'db', count: 3, withinMs });
  /** Name, node, what its volume says, and how often it was started there. */
  const copies = async (pods: readonly Pod[]): Promise<readonly string[]> => {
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
  /** A copy is Ready as soon as it runs, which is before it has written anything. */
  const untilStarted = (pods: readonly Pod[], starts: number): Promise<readonly string[]> =>
    until({
      what: `the copies say ${after(starts).join('; ')}`,
      withinMs,
      look: () => copies(pods),
      isSo: (said) => String(said) === String(after(starts)),
    });

  test('each copy of a StatefulSet has a volume of its own', async () => {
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
    if (victim === undefined) throw new Error('a pod was wanted');
    const node = nodeOf(victim);
    const pod = victim.metadata.name ?? '';
    await cluster.killProcess(node);
    const gone = await docker.containersOf({ namespace, pod });
    await docker.run('rm', '--force', ...gone.map(({ Id }) => Id));
    await cluster.start(node);
    await until({
      what: `${pod} was started a third time, on the same data`,
      withinMs,
      look: async () => (await kubectl.attempt(['exec', pod, '--', 'cat', '/data/name', '/data/starts'])).stdout,
      isSo: (data) => data === [pod, 'started', 'started', 'started', ''].join('\n'),
    });
  });

  test('a pod waits for the node of its data, and says so', async () => {
    const [victim] = await ready();
    const [node, pod] = [nodeOf(victim as Pod), victim?.metadata.name ?? ''];
    await kubectl.run('cordon', node);
    await kubectl.run('delete', 'pod', pod);
    await until({
      what: `${pod} says where its volume is`,
      withinMs,
      look: () =>
        kubectl.run('get', 'pod', pod, '--ignore-not-found', '-o', 'jsonpath={.status.conditions[*].message}'),
      isSo: (message) => message.includes(`claim "data-${pod}" lies on node ${node}`),
    });
    await kubectl.run('uncordon', node);
    await ready();
  });

  test('a deleted claim goes when its pod does, and its data with it', async () => {
    const volume = await kubectl.run('get', 'pvc', 'data-db-2', '-o', 'jsonpath={.spec.volumeName}');
    await kubectl.run('delete', 'pvc', 'data-db-2', '--wait=false');
    expect(await kubectl.run('get', 'pvc', 'data-db-2', '--no-headers')).toMatch(/^data-db-2 +Terminating /);
    await kubectl.run('delete', 'pod', 'db-2');
    await kubectl.run('wait', `pv/${volume}`, '--for=delete', '--timeout=60s');
    const [fresh] = await untilPods(kubectl, namespace, {
      app: 'db',
      what: 'db-2 runs on a new claim',
      withinMs,
      isSo: (pods) => pods.length === 3 && pods.every((pod) => isActive(pod) && isReady(pod)),
    });
    expect(fresh).toBeDefined();
    const starts = await until({
      what: 'db-2 has noted its start',
      withinMs,
      look: () => kubectl.run('exec', 'db-2', '--', 'cat', '/data/starts'),
      isSo: (seen) => seen !== '',
    });
    expect(starts).toBe('started\n');
    const { items } = await kubectl.json<{ items: PersistentVolume[] }>('get', 'pv');
    expect(items.map(({ metadata }) => metadata.name)).not.toContain(volume);
  });
}
