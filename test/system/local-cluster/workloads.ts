import type { Deployment, Pod } from '@berth/api';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { webDeployment } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { untilReady } from '../support/pod-status.ts';
import { image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'workloads';
const withinMs = 30_000;

/** The selector and template of the web Deployment, for use in StatefulSets and DaemonSets. */
function webTemplate(name: string): Pick<Deployment['spec'], 'selector' | 'template'> {
  const { selector, template } = (webDeployment({ name, replicas: 1 }) as Deployment).spec;
  return { selector, template };
}

const sum = {
  restartPolicy: 'Never',
  containers: [{ name: 'sum', image, imagePullPolicy: 'Never', command: ['sh', '-c', 'echo $((40 + 2))'] }],
};

export function workloads(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const podsOf = async (app: string): Promise<readonly Pod[]> =>
    (await kubectl.json<{ items: Pod[] }>('get', 'pods', '-l', `app=${app}`)).items;

  test('a Job is complete when the requested number of pods has succeeded', async () => {
    const spec = { completions: 3, parallelism: 2, template: { spec: sum } };
    await kubectl.apply({ apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'sum' }, spec });
    await kubectl.run('wait', 'job/sum', '--for=condition=Complete', '--timeout=60s');
    expect(await kubectl.run('get', 'job', 'sum', '--no-headers')).toMatch(/^sum +Complete +3\/3 /);
    expect(await kubectl.run('logs', '-l', 'job-name=sum')).toBe('42\n42\n42\n');
  });

  test('a Job can be created manually from a CronJob', async () => {
    const spec = { schedule: '0 3 * * *', jobTemplate: { spec: { template: { spec: sum } } } };
    await kubectl.apply({ apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name: 'nightly' }, spec });
    await kubectl.run('create', 'job', 'now', '--from=cronjob/nightly');
    await kubectl.run('wait', 'job/now', '--for=condition=Complete', '--timeout=60s');
  });

  test('the pods of a StatefulSet start in order and have stable DNS names', async () => {
    const service = { clusterIP: 'None', selector: { app: 'db' }, ports: [{ port: 80 }] };
    const spec = { replicas: 2, serviceName: 'db', ...webTemplate('db') };
    await kubectl.apply(
      { apiVersion: 'v1', kind: 'Service', metadata: { name: 'db' }, spec: service },
      { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'db' }, spec },
    );
    await kubectl.run('rollout', 'status', 'statefulset/db', '--timeout=60s');
    expect((await podsOf('db')).map(({ metadata }) => metadata.name)).toEqual(['db-0', 'db-1']);
    const addressOf = async (name: string): Promise<string> =>
      (await kubectl.json<Pod>('get', 'pod', name)).status?.podIP ?? 'none yet';
    const lookUp = ['exec', 'db-0', '--', 'nslookup', `db-1.db.${namespace}.svc.cluster.local`];
    const address = await addressOf('db-1');
    await until({
      what: 'db-1 has a DNS record',
      withinMs,
      poll: async () => (await kubectl.attempt(lookUp)).stdout,
      condition: (answer) => answer.includes(address),
    });
    await kubectl.run('delete', 'pod', 'db-1');
    // The status of the set may still be that of before the deletion.
    await untilReady(kubectl, namespace, { app: 'db', count: 2, withinMs });
    await kubectl.run('rollout', 'status', 'statefulset/db', '--timeout=60s');
    expect((await podsOf('db')).map(({ metadata }) => metadata.name)).toEqual(['db-0', 'db-1']);
  });

  test('a PodDisruptionBudget blocks an eviction', async () => {
    await kubectl.run('create', 'pdb', 'db', '--selector=app=db', '--min-available=2');
    await until({
      what: 'the budget has counted its pods',
      withinMs,
      poll: () => kubectl.run('get', 'pdb', 'db', '-o', 'jsonpath={.status.currentHealthy}'),
      condition: (healthy) => healthy === '2',
    });
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'db-0', namespace } };
    const path = `/api/v1/namespaces/${namespace}/pods/db-0/eviction`;
    const { code, stderr } = await kubectl.attempt(['create', '--raw', path, '-f', '-'], JSON.stringify(eviction));
    expect([code, stderr]).toEqual([1, expect.stringContaining("would violate the pod's disruption budget")]);
  });

  test('a DaemonSet has one pod on each node', async () => {
    const spec = webTemplate('watch');
    await kubectl.apply({ apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'watch' }, spec });
    await kubectl.run('rollout', 'status', 'daemonset/watch', '--timeout=60s');
    const nodes = (await podsOf('watch')).map((pod) => pod.spec.nodeName).sort();
    expect(nodes).toEqual((await cluster.nodes()).map(({ name }) => name).sort());
  });
}
