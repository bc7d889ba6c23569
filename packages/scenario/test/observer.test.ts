import type { ApiObject, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { Observer } from '../src/observer.ts';

test.each([
  ['Job', 0],
  ['StatefulSet', 1],
])('a Service that loses the pods of a %s has %i outages', (kind, count) => {
  const observer = new Observer();
  const put = (resource: string, object: object) =>
    observer.observe({ kind: 'put', resource, object: object as Stored<ApiObject> }, 0);
  const names = { namespace: 'shop', name: 'report' };
  const putPod = (uid: string) =>
    put('pods', {
      metadata: { ...names, uid, ownerReferences: [{ kind, name: 'report', controller: true }] },
      spec: {},
    });
  const putSlice = (...uids: readonly string[]) =>
    put('endpointslices.discovery.k8s.io', {
      metadata: { ...names, labels: { 'kubernetes.io/service-name': 'report' } },
      endpoints: uids.map((uid) => ({ targetRef: { uid } })),
    });
  putSlice('first');
  putPod('first');
  observer.begin(0);
  putPod('second');
  putSlice('second');
  putSlice();
  expect(observer.measurements(1_000).services).toHaveLength(count);
});
