import { resources } from '@berth/api';
import { provenAnnotation, rolledBackAnnotation } from '@berth/api/rollout';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { nodeMaintenanceController } from '../../src/index.ts';
import { CopyingCluster } from '../support/copying-cluster.ts';

const metadata = { name: 'db', namespace: 'default' };
const mounts = (claims: readonly string[]) =>
  claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
const bothClaims = ['data-db-0', 'wal-db-0'];
const standby = { 'standby-interval': '10s', 'failover-after': '30s' };

/** Each creates a workload without pods, whose template mounts the claims. */
const workloads = {
  Deployment(cluster: CopyingCluster, spec: object): void {
    const template = { spec: { containers: [], volumes: mounts(cluster.claims), ...spec } };
    cluster.create('deployments.apps', { kind: 'Deployment', metadata, spec: { replicas: 0, template } });
  },
  StatefulSet(cluster: CopyingCluster, spec: object): void {
    const volumeClaimTemplates = ['data', 'wal'].map((name) => ({ metadata: { name } }));
    const own = { replicas: 0, volumeClaimTemplates, template: { spec: { containers: [], ...spec } } };
    cluster.create('statefulsets.apps', { kind: 'StatefulSet', metadata, spec: own });
  },
  CronJob(cluster: CopyingCluster, spec: object): void {
    const template = { spec: { containers: [], volumes: mounts(cluster.claims), ...spec } };
    cluster.create('cronjobs.batch', { kind: 'CronJob', metadata, spec: { jobTemplate: { spec: { template } } } });
  },
  'rolled back Deployment'(cluster: CopyingCluster, spec: object): void {
    const good = { spec: { containers: [], volumes: mounts(cluster.claims), ...spec } };
    const bad = { spec: { containers: [], nodeSelector: { no: 'node' } } };
    const { uid } = cluster.create('deployments.apps', {
      kind: 'Deployment',
      metadata: { ...metadata, annotations: { 'berth.dev/auto-rollback': 'true' } },
      spec: { replicas: 0, template: bad },
    }).metadata;
    const ownerReferences = [{ kind: 'Deployment', name: 'db', uid, controller: true }];
    for (const [name, template, annotations] of [
      ['good', good, { [provenAnnotation]: 'true' }],
      ['bad', bad, { [rolledBackAnnotation]: 'Unschedulable: its pods fit on no node' }],
    ] as const)
      cluster.create('replicasets.apps', {
        metadata: { ...metadata, name, annotations, ownerReferences },
        spec: { replicas: 0, template },
      });
  },
};
const kinds = Object.keys(workloads) as (keyof typeof workloads)[];

/** Replaces the pod with one that has these fields, or removes it. */
function withPod(podSpec: object | undefined, claims = bothClaims): CopyingCluster {
  const cluster = new CopyingCluster(claims);
  cluster.podSpec = podSpec;
  cluster.delete('pods', 'default/db');
  cluster.run(3);
  return cluster;
}

function drain(cluster: CopyingCluster) {
  const loops = new Loops(cluster, [nodeMaintenanceController]);
  const spec = { nodeName: 'a1', requester: 'User', action: 'Drain', drain: { moveVolumes: true } };
  cluster.create(resources.nodeMaintenances.resource, { metadata: { name: 'drain' }, spec });
  for (let second = 0; second < 25; second++) {
    loops.wakeDue();
    loops.settle();
    cluster.run(1);
  }
  return cluster.of(resources.nodeMaintenances).get('drain')?.status;
}

const nodeTraits = fc.record({ isFast: fc.boolean(), isTainted: fc.boolean(), cpu: fc.constantFrom('1', '4') });
const podFields = fc.record(
  {
    nodeSelector: fc.constant({ disk: 'fast' }),
    tolerations: fc.constant([{ key: 'team', operator: 'Exists' }]),
    containers: fc.constant([{ resources: { requests: { cpu: '2' } } }]),
  },
  { requiredKeys: [] },
);

test.each(kinds)('a drain and the standby copies treat a %s without pods like one with a pod', async (kind) => {
  const cases = fc.record({
    traits: fc.tuple(nodeTraits, nodeTraits, nodeTraits),
    spec: podFields,
    isDrain: fc.boolean(),
  });
  await fc.assert(
    fc.property(cases, ({ isDrain, spec, traits }) => {
      const [running, idle] = [withPod(spec), withPod(undefined)].map((cluster) => {
        workloads[kind](cluster, spec);
        for (const [index, { cpu, isFast, isTainted }] of traits.entries()) {
          const name = ['a2', 'b1', 'c1'][index] ?? '';
          const labels = { 'topology.kubernetes.io/zone': isDrain ? 'b' : name, ...(isFast && { disk: 'fast' }) };
          const taints = isTainted ? [{ key: 'team', effect: 'NoSchedule' }] : [];
          cluster.edit('nodes', name, (node) => ({ metadata: { ...node.metadata, labels }, spec: { taints } }));
          cluster.editStatus('nodes', name, { ...cluster.at('nodes', name).status, allocatable: { cpu } });
        }
        if (isDrain) return [drain(cluster)?.phase, ...bothClaims.map((name) => cluster.nodeOf(name))];
        for (const name of bothClaims) cluster.annotate(standby, name);
        cluster.run(8);
        return bothClaims.map((name) => volumeCopiesOf(cluster.volume(name)).standby?.nodeName);
      });
      // Where no node suits the workload, its data may still get a standby copy.
      if (running?.includes(undefined)) expect(new Set(idle).size).toBe(1);
      else expect(idle).toEqual(running);
    }),
    { numRuns: 25 },
  );
});

test('a drain names the workload for which no node is suitable, and its volumes stay', () => {
  const cluster = withPod(undefined);
  workloads.Deployment(cluster, { nodeSelector: { disk: 'fast' } });
  expect(drain(cluster)?.message).toContain('deployment db cannot run on node a2: its nodeSelector does not match');
  expect(bothClaims.map((name) => cluster.nodeOf(name))).toEqual(['a1', 'a1']);
});

test.each([
  ['a policy adds to its pod', true],
  ['its RuntimeClass has', false],
])('a drain moves the volumes of a workload by the rules for nodes that %s', (_source, hasPod) => {
  const scheduling = { nodeSelector: { team: 'c' }, tolerations: [{ key: 'team', operator: 'Exists' }] };
  const cluster = withPod(hasPod ? scheduling : undefined);
  cluster.create(resources.runtimeClasses.resource, { metadata: { name: 'pool' }, scheduling });
  workloads.StatefulSet(cluster, hasPod ? {} : { runtimeClassName: 'pool' });
  cluster.edit('nodes', 'c1', (node) => ({
    metadata: { ...node.metadata, labels: { ...node.metadata.labels, team: 'c' } },
    spec: { taints: [{ key: 'team', effect: 'NoSchedule' }] },
  }));
  expect([drain(cluster)?.phase, ...bothClaims.map((name) => cluster.nodeOf(name))]).toEqual(['Drained', 'c1', 'c1']);
});

test('the data of a workload that could start nowhere else still gets a standby copy', () => {
  const cluster = withPod(undefined, ['data']);
  workloads.Deployment(cluster, { nodeSelector: { 'kubernetes.io/hostname': 'a1' } });
  cluster.annotate(standby);
  cluster.run(8);
  expect(cluster.condition('Standby')).toMatch(/^Consistent/);
});

test.each([
  ['has a pod, also if both have copies', {}, standby],
  ['has a pod', {}, {}],
  ['has no pod', undefined, {}],
])("a CronJob's other claim does not prevent the failover of a claim that %s", (_state, pod, ofOther) => {
  const cluster = withPod(pod && { volumes: mounts(['data']) }, ['data', 'dumps']);
  workloads.CronJob(cluster, {});
  cluster.annotate(standby);
  cluster.annotate(ofOther, 'dumps');
  cluster.run(10);
  cluster.switchOff('a1');
  cluster.run(40);
  expect(cluster.nodeOf()).toBe('b1');
});

test.each([
  ['joins idle claims, also if another one is missing', [], bothClaims],
  ['does not join claims that have pods of their own', bothClaims, undefined],
])('for standby copies, a template %s', (_rule, used, group) => {
  const cluster = withPod(undefined);
  for (const name of used)
    cluster.create('pods', { metadata: { ...metadata, name }, spec: { containers: [], volumes: mounts([name]) } });
  workloads.CronJob(cluster, { volumes: mounts([...bothClaims, 'missing']) });
  for (const name of bothClaims) cluster.annotate(standby, name);
  cluster.run(8);
  expect(bothClaims.map((name) => volumeCopiesOf(cluster.volume(name)).standby?.group)).toEqual([group, group]);
});
