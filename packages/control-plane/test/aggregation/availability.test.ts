import { resources } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { ExtensionApis } from '../../src/aggregation/extension-apis.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';
import { openServer } from '../http/server-fixture.ts';

test('the availability of an APIService is updated immediately when its Service or endpoints change', async () => {
  await using server = await openServer();
  await using extensions = new ExtensionApis({
    cache: server.cache,
    world: new FakeWorld(),
    kinds: { all: Object.values(resources) },
    outbound: networkOutbound(() => Promise.reject(new Error('this test has no nodes'))),
    frontProxy: { certificate: () => Promise.reject(new Error('this test sends no requests')) } as never,
    onProbe: () => undefined,
  });
  const reason = () => extensions.at('example.com', 'v1')?.availability?.reason;
  const slices = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
  const service = { namespace: 'default', name: 'api' };
  await server.call('POST', '/apis/apiregistration.k8s.io/v1/apiservices', {
    metadata: { name: 'v1.example.com' },
    spec: { group: 'example.com', version: 'v1', service, groupPriorityMinimum: 1, versionPriority: 1 },
  });
  await expect.poll(reason).toBe('ServiceNotFound');
  await server.call('POST', '/api/v1/namespaces/default/services', {
    metadata: service,
    spec: { ports: [{ port: 443 }] },
  });
  await expect.poll(reason).toBe('MissingEndpoints');
  await server.call('POST', slices, {
    metadata: { name: 'api-1', labels: { 'kubernetes.io/service-name': 'api' } },
    addressType: 'IPv4',
    ports: [{ name: '', port: 443 }],
    endpoints: [{ addresses: ['192.0.2.1'] }],
  });
  await expect.poll(reason).toBe('FailedDiscoveryCheck');
  await server.call('DELETE', `${slices}/api-1`);
  await expect.poll(reason).toBe('MissingEndpoints');
});
