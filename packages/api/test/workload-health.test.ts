import { expect, test } from 'vitest';
import type { ListObjects } from '../src/health/health-problem.ts';
import { inspectWorkloads } from '../src/health/workload-health.ts';
import { dependencyGate } from '../src/index.ts';

const metadata = { name: 'web', namespace: 'shop', uid: 'web', creationTimestamp: '1970-01-01T00:00:00Z' };
const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', uid: 'web', controller: true }];

test.each([
  [dependencyGate, 4, []],
  [dependencyGate, 6, ['WorkloadUnavailable']],
  ['example.com/queue', 6, []],
])('a workload whose only pod has the gate %s for %i minutes has the problems %j', (name, minutes, codes) => {
  const pod = {
    metadata: { ...metadata, name: 'web-0', uid: 'web-0', ownerReferences },
    spec: { containers: [], schedulingGates: [{ name }] },
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', reason: 'SchedulingGated' }] },
  };
  const objects: Readonly<Record<string, readonly object[]>> = { StatefulSet: [{ metadata, spec: {} }], Pod: [pod] };
  const list = ({ kind }: { readonly kind: string }) => objects[kind] ?? [];
  expect(inspectWorkloads(list as ListObjects, minutes * 60_000).problems.map(({ code }) => code)).toEqual(codes);
});
