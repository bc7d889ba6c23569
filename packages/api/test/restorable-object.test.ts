import { expect, test } from 'vitest';
import { forCreation, withoutAllocations } from '../src/restore/restorable-object.ts';

const metadata = { name: 'web', labels: { app: 'web' }, annotations: { note: 'mine' } };

test('an object is recreated with its desired state and without server-managed fields', () => {
  const life = {
    uid: 'u',
    resourceVersion: '7',
    generation: 2,
    creationTimestamp: '2026-05-02T10:00:00Z',
    deletionTimestamp: '2026-05-02T11:00:00Z',
    deletionGracePeriodSeconds: 30,
    managedFields: [],
    ownerReferences: [{ uid: 'gone' }],
  };
  const past = {
    kind: 'Pod',
    metadata: { ...metadata, ...life },
    spec: { hostname: 'box', nodeName: 'n1' },
    status: {},
  };
  expect(forCreation(past)).toEqual({ kind: 'Pod', metadata, spec: { hostname: 'box' } });
});

test("a Job's generated selector labels are removed, unless it has a manual selector", () => {
  const made = ['controller-uid', 'job-name'].flatMap((name) => [name, `batch.kubernetes.io/${name}`]);
  const labels = { app: 'web', ...Object.fromEntries(made.map((name) => [name, 'old'])) };
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: {} } };
  expect(forCreation({ kind: 'Job', metadata, spec })['spec']).toEqual({
    template: { metadata: { labels: { app: 'web' } }, spec: {} },
  });
  const manual = { ...spec, manualSelector: true };
  expect(forCreation({ kind: 'Job', metadata, spec: manual })['spec']).toEqual(manual);
});

test.each<[object, object]>([
  [{ clusterIP: '10.96.0.7', clusterIPs: ['10.96.0.7'] }, {}],
  [
    { clusterIP: 'None', clusterIPs: ['None'] },
    { clusterIP: 'None', clusterIPs: ['None'] },
  ],
  [
    { type: 'LoadBalancer', healthCheckNodePort: 30_001, ports: [{ port: 80, nodePort: 30_002 }] },
    { type: 'LoadBalancer', ports: [{ port: 80 }] },
  ],
])('a Service with %j drops server-allocated values and keeps requested ones', (spec, wanted) => {
  expect(withoutAllocations({ metadata, spec })['spec']).toEqual(wanted);
});

test('a pod is created without the topology labels of its former node, but with those that a user set', () => {
  const [zone, region] = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region'];
  const owner = (manager: string, ...keys: readonly string[]) => ({
    manager,
    operation: 'Update',
    fieldsV1: { 'f:metadata': { 'f:labels': Object.fromEntries(keys.map((key) => [`f:${key}`, {}])) } },
  });
  const managedFields = [owner('berth-control-plane', zone, 'app'), owner('kubectl', region)];
  const metadata = { name: 'box', labels: { [zone]: 'a', [region]: 'eu', app: 'box' }, managedFields };
  expect(forCreation({ kind: 'Pod', metadata }).metadata['labels']).toEqual({ [region]: 'eu', app: 'box' });
});
