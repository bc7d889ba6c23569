import { type Kind, resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { inspectWorkloads } from '../../api/src/health/workload-health.ts';
import { RollingCluster } from './rolling-cluster.ts';

const annotations = { 'berth.dev/auto-rollback': '5s' };
const recreate = { strategy: { type: 'Recreate' } };
const release = (image: string, container: object) => ({
  spec: { template: { spec: { containers: [{ name: 'web', image, ...container }] } } },
});
const memory = (mebibytes: number) => ({ resources: { requests: { memory: `${mebibytes}Mi` } } });

function problemsOf({ fork: { core, world } }: RollingCluster): readonly string[] {
  const { problems } = inspectWorkloads((kind) => core.cache.of(kind).list(), world.clock.wallMs());
  return problems.map(({ code, message }) => `${code}: ${message}`);
}

describe.each([
  ['Deployment', recreate, 6],
  ['Deployment', { strategy: { rollingUpdate: { maxSurge: 0, maxUnavailable: 2 } } }, 2],
  ['StatefulSet', {}, 1],
  ['DaemonSet', {}, 1],
] as const)('a %s with %j', (kind, spec, stopped) => {
  test('stops no pod for a release that Pod Security refuses, reports why, and rolls it back', async () => {
    await using cluster = await RollingCluster.open({ annotations, kind, spec });
    const labels = { 'pod-security.kubernetes.io/enforce': 'baseline' };
    await cluster.patch({ metadata: { labels } }, resources.namespaces as Kind, 'default');
    const seen = cluster.recordServed();
    await cluster.patch(release('v2', { securityContext: { capabilities: { add: ['NET_ADMIN'] } } }));
    await cluster.pass(5);
    expect(problemsOf(cluster)).toEqual([
      expect.stringMatching(/^ReplicasNotCreated: .*violates PodSecurity.*NET_ADMIN/),
    ]);
    if (kind === 'Deployment')
      expect(cluster.status).toMatchObject({ phase: 'progressing', message: expect.stringContaining('NET_ADMIN') });
    await cluster.pass(605);
    expect(problemsOf(cluster)).toEqual([expect.stringMatching(/^RolledBack: NeverReady: .*NET_ADMIN/)]);
    expect(seen).toEqual(['6 v1']);
  });

  test(`may use the quota of the ${stopped} pods that it stops first, but no more`, async () => {
    await using cluster = await RollingCluster.open({ annotations, kind, spec });
    await cluster.patch(release('v2', memory(10)));
    await cluster.pass(120);
    const hard = { 'requests.memory': '60Mi' };
    await cluster.apply({ apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'team' }, spec: { hard } });
    await cluster.patch(release('v3', memory(10 * stopped + 1)));
    await cluster.pass(30);
    expect([cluster.served(), ...problemsOf(cluster)]).toEqual(['6 v2', expect.stringContaining('exceeded quota')]);
    await cluster.patch(release('v4', memory(10 * stopped)));
    await cluster.until(() => cluster.pods('v4').length > 0);
  });
});
