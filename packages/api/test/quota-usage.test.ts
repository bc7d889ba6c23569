import { expect, test } from 'vitest';
import { type ApiObject, formatQuantity, type Kind, quotaUsage, resources } from '../src/index.ts';

function usageOf(kind: Kind, fields: object): Readonly<Record<string, string>> {
  const usage = quotaUsage(kind, { metadata: { name: 'web' }, ...fields } as ApiObject);
  return Object.fromEntries([...usage].map(([name, amount]) => [name, formatQuantity(amount)]));
}

test.each([
  [{ type: 'ClusterIP' }, '0', '0'],
  [{ type: 'NodePort' }, '3', '0'],
  [{ type: 'LoadBalancer' }, '3', '1'],
  [{ type: 'LoadBalancer', allocateLoadBalancerNodePorts: false }, '1', '1'],
])(
  'a service with %j and three ports, one with a node port, counts for %s node ports and %s balancers',
  (spec, nodePorts, balancers) => {
    const ports = [{ port: 1, nodePort: 30_001 }, { port: 2, nodePort: 0 }, { port: 3 }];
    expect(usageOf(resources.services, { spec: { ...spec, ports } })).toEqual({
      'count/services': '1',
      services: '1',
      'services.nodeports': nodePorts,
      'services.loadbalancers': balancers,
    });
  },
);

test('a pod counts with its requests under every resource name, and only as an object once it has finished', () => {
  const requests = { cpu: '1', memory: '2Gi', 'ephemeral-storage': '3Gi', 'hugepages-2Mi': '4Mi' };
  const given = { requests: { ...requests, 'example.com/gpu': '5' }, limits: { cpu: '6' } };
  const spec = { containers: [{ name: 'web', resources: given }] };
  expect(usageOf(resources.pods, { spec })).toEqual({
    'count/pods': '1',
    pods: '1',
    ...requests,
    ...Object.fromEntries(Object.entries(given.requests).map(([name, amount]) => [`requests.${name}`, amount])),
    'limits.cpu': '6',
  });
  for (const phase of ['Succeeded', 'Failed'])
    expect(usageOf(resources.pods, { spec, status: { phase } })).toEqual({ 'count/pods': '1' });
});

test('a claim counts towards the total and towards its StorageClass', () => {
  const spec = { storageClassName: 'fast', resources: { requests: { storage: '2Gi' } } };
  expect(usageOf(resources.persistentVolumeClaims, { spec })).toEqual({
    'count/persistentvolumeclaims': '1',
    persistentvolumeclaims: '1',
    'requests.storage': '2Gi',
    'fast.storageclass.storage.k8s.io/persistentvolumeclaims': '1',
    'fast.storageclass.storage.k8s.io/requests.storage': '2Gi',
  });
});
