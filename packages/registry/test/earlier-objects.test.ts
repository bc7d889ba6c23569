import { type ApiObject, type Kind, podTemplateHash, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, at, type Fixture, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';
import type { WriteContext } from '../src/index.ts';
import { storageKey } from '../src/stored/resource-key.ts';

/** Objects as version 0647f38 stored them: with its defaults, and with values that its validation accepted. */

const client: WriteContext = { ...admin, fieldValidation: 'Warn' };
const name = { namespace: 'default', name: 'old' };
const uid = '7e6ed800-c35e-4aa7-87e0-232bca72db12';
const labels = { app: 'a' };
const container = {
  name: 'c',
  image: 'web:1',
  resources: {},
  terminationMessagePath: '/dev/termination-log',
  imagePullPolicy: 'IfNotPresent',
  terminationMessagePolicy: 'File',
};
const podSpec = (fields: object) => ({
  containers: [container],
  restartPolicy: 'Always',
  terminationGracePeriodSeconds: 30,
  dnsPolicy: 'ClusterFirst',
  securityContext: {},
  schedulerName: 'default-scheduler',
  ...fields,
});
const claim = {
  accessModes: ['ReadWriteOnce'],
  resources: { requests: { storage: '1Mi' } },
  storageClassName: 'standard',
};
const ephemeral = { name: 'e', ephemeral: { volumeClaimTemplate: { spec: claim } } };
const relativeNfs = { name: 'n', nfs: { server: 's', path: 'exports' } };
const workload = (volume: object) => ({
  replicas: 1,
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: podSpec({ volumes: [volume] }) },
});
const jobWithoutSelector = {
  parallelism: 1,
  completions: 1,
  manualSelector: true,
  backoffLimit: 6,
  completionMode: 'NonIndexed',
  suspend: true,
  podReplacementPolicy: 'TerminatingOrFailed',
  template: { metadata: {}, spec: podSpec({ restartPolicy: 'Never' }) },
};
const statefulSet = {
  ...workload(ephemeral),
  volumeClaimTemplates: [
    {
      kind: 'PersistentVolumeClaim',
      apiVersion: 'v1',
      metadata: { name: 'v' },
      spec: claim,
      status: { phase: 'Pending' },
    },
  ],
  podManagementPolicy: 'OrderedReady',
  updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
  revisionHistoryLimit: 10,
  persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
};

async function storedAsIs(kind: Kind, fields: object): Promise<Fixture> {
  const engine = await openTestRegistry();
  const metadata = {
    ...name,
    uid,
    generation: 1,
    creationTimestamp: '2026-01-01T00:00:00Z',
    finalizers: ['example.com/kept'],
  };
  const value = new TextEncoder().encode(
    JSON.stringify({ kind: kind.kind, apiVersion: kind.apiVersion, metadata, ...fields }),
  );
  await engine.store.txn({
    compare: [],
    success: [{ kind: 'put', key: storageKey(kind, name), value }],
    cause: 'test',
  });
  return engine;
}

const patch = ({ registry }: Fixture, kind: Kind, value: object, part: 'object' | 'status-and-labels' = 'object') =>
  registry.typed.patch<ApiObject>(kind, name, part, { type: 'merge', value }, client);

test.each<[string, Kind, object]>([
  ['a Job without a selector', resources.jobs, { spec: jobWithoutSelector, status: { ready: 2 } }],
  [
    'a claim with a misspelled access mode',
    resources.persistentVolumeClaims,
    { spec: { ...claim, accessModes: ['ReadWriteOnly'] }, status: { phase: 'Pending' } },
  ],
  [
    'a ReplicationController without a template',
    resources.replicationControllers,
    { spec: { replicas: 1 }, status: { replicas: 0 } },
  ],
  [
    'a ReplicaSet with a relative NFS path',
    resources.replicaSets,
    { spec: workload(relativeNfs), status: { replicas: 0 } },
  ],
  [
    'a pod without the default of its ephemeral claim',
    resources.pods,
    { spec: podSpec({ volumes: [ephemeral, relativeNfs], enableServiceLinks: true }), status: {} },
  ],
  [
    'a StatefulSet without the default of its claim template',
    resources.statefulSets,
    { spec: statefulSet, status: { replicas: 0, availableReplicas: 0 } },
  ],
  ['a budget of 150%', resources.podDisruptionBudgets, { spec: { minAvailable: '150%' } }],
  ['an Ingress with a placeholder as its host', resources.ingresses, { spec: { rules: [{ host: '<your domain>' }] } }],
])('%s can be labelled, get a status, and be deleted', async (_title, kind, fields) => {
  await using engine = await storedAsIs(kind, fields);
  const { written } = await patch(engine, kind, { metadata: { labels: { team: 'b' } } });
  expect(written.object().metadata).toMatchObject({ labels: { team: 'b' }, generation: 1 });
  expect((await patch(engine, kind, { metadata: { annotations: { seen: 'yes' } } }, 'status-and-labels')).kind).toBe(
    'stored',
  );
  await engine.registry.typed.delete(kind, name, { propagation: 'Background' }, client);
  expect((await patch(engine, kind, { metadata: { finalizers: null } })).kind).toBe('deleted');
});

test('an invalid value may move within its list, but not change or repeat', async () => {
  const kind = resources.replicaSets;
  await using engine = await storedAsIs(kind, { spec: workload(relativeNfs), status: { replicas: 0 } });
  const withVolumes = (...volumes: object[]) => patch(engine, kind, { spec: { template: { spec: { volumes } } } });
  await withVolumes(ephemeral, relativeNfs);
  await expect(withVolumes(relativeNfs, { ...relativeNfs, name: 'm' })).rejects.toThrow('volumes[1].nfs.path');
  await expect(withVolumes({ name: 'n', nfs: { server: 's', path: 'other' } })).rejects.toThrow(
    'must be an absolute path',
  );
});

test('an update keeps the hash of a pod template, so no pod restarts', async () => {
  await using engine = await storedAsIs(resources.statefulSets, { spec: statefulSet });
  await patch(engine, resources.statefulSets, { spec: { replicas: 2 } });
  const stored = await engine.registry.get({ resource: 'statefulsets.apps', ...name }, { kind: 'linearizable' });
  expect(podTemplateHash(at(stored, 'spec', 'template'))).toBe(podTemplateHash(statefulSet.template));
});

test('a claim may begin to spell out the default volumeMode, but not change it', async () => {
  const kind = resources.persistentVolumeClaims;
  await using engine = await storedAsIs(kind, { spec: claim, status: { phase: 'Bound' } });
  await expect(patch(engine, kind, { spec: { volumeMode: 'Block' } })).rejects.toThrow('immutable');
  await patch(engine, kind, { spec: { volumeMode: 'Filesystem' } });
});

test('an immutable Secret with a line break in its base64 can be labelled, and its data stays as it is', async () => {
  const data = { key: 'YWJj\nYWJj' };
  await using engine = await storedAsIs(resources.secrets, { data, type: 'Opaque', immutable: true });
  const { written } = await patch(engine, resources.secrets, { metadata: { labels } });
  expect(written.object()).toMatchObject({ data });
});

test('only a controller can create pods from a stored invalid template', async () => {
  await using engine = await storedAsIs(resources.replicaSets, {
    spec: workload(relativeNfs),
    status: { replicas: 0 },
  });
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: name.name, uid, controller: true }];
  const create = (volume: object, context: WriteContext) =>
    engine.registry.create(
      'pods',
      'default',
      { metadata: { generateName: 'old-', ownerReferences }, spec: podSpec({ volumes: [volume] }) },
      context,
    );
  await create(relativeNfs, admin);
  await expect(create(relativeNfs, client)).rejects.toThrow('must be an absolute path');
  await expect(create({ name: 'h', hostPath: { path: '/a/../b' } }, admin)).rejects.toThrow("must not contain '..'");
});
