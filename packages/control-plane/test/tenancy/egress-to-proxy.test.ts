import { type Kind, type NetworkPolicySpec, networkSettingsKey, resources } from '@berth/api';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import { reachResultText } from '@berth/api/network-policy';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { expect, test } from 'vitest';
import { ObjectIndex } from '../../../registry/src/cache/object-index.ts';
import { canReach, type PolicyRequest } from '../../src/policy/can-reach.ts';
import { ConnectionEnds } from '../../src/policy/connection-ends.ts';
import { PolicyProvider } from '../../src/policy/policy-provider.ts';

const proxyLabels = { 'app.kubernetes.io/name': 'berth-ingress' };

/** Two nodes with proxies, and a pod on the first one. The proxy's Service is created after the first section. */
function clusterWith(egress: NetworkPolicySpec['egress']): { cache: ObjectCache; provider: PolicyProvider } {
  const indexes = new Map(Object.values(resources).map(({ resource }) => [resource, new ObjectIndex(resource)]));
  const cache = { of: ({ resource }: Kind) => indexes.get(resource) } as unknown as ObjectCache;
  const provider = new PolicyProvider(cache);
  const put = ({ resource }: Pick<Kind, 'resource'>, key: string, content: object, metadata = {}): void => {
    const [name, namespace] = key.split('/').reverse();
    const after = { ...content, metadata: { name, namespace, uid: key, ...metadata } } as never;
    indexes.get(resource)?.put(key, after);
    provider.concerns({ resource, key, after } as unknown as ObjectChange);
    provider.build()('n1');
  };
  const annotations = { [proxyStatusAnnotation]: '{"state":"ready","ports":[10000],"challenges":[]}' };
  for (const at of [1, 2]) {
    const status = { addresses: [{ type: 'InternalIP', address: `192.0.2.${at}` }] };
    put(resources.nodes, `n${at}`, { spec: { podCIDR: `10.244.${at}.0/24` }, status }, { annotations });
  }
  put(resources.configMaps, networkSettingsKey, { data: { policies: 'enforce' } });
  put(resources.pods, 'a/web', { spec: { nodeName: 'n1', containers: [] }, status: { podIP: '10.244.1.2' } });
  put(resources.networkPolicies, 'a/out', { spec: { podSelector: {}, policyTypes: ['Egress'], egress } });
  const ingress = [1, 2].map((at) => ({ ip: `192.0.2.${at}`, ports: [{ port: 80, protocol: 'TCP' }] }));
  const spec = { type: 'LoadBalancer', externalTrafficPolicy: 'Local', ports: [{ port: 80, targetPort: 10_000 }] };
  const labels = { ...proxyLabels, 'app.kubernetes.io/managed-by': 'berth' };
  put(resources.services, 'kube-system/proxy', { spec, status: { loadBalancer: { ingress } } }, { labels });
  const slice = {
    ports: [{ port: 10_000 }],
    endpoints: [1, 2].map((at) => ({ addresses: [`10.244.${at}.254`], nodeName: `n${at}` })),
  };
  put(resources.endpointSlices, 'kube-system/proxy', slice, { labels: { 'kubernetes.io/service-name': 'proxy' } });
  return { cache, provider };
}

async function resultAt(cache: ObjectCache, to: string): Promise<string> {
  const viewer = {
    read: () => cache.of(resources.pods).get('a/web'),
    mayGet: () => false,
    seesPoliciesOf: () => true,
    describe: () => ({}),
  };
  const agents = { stateOf: () => ({ deniedIn: () => [] }) };
  const request = { ends: new ConnectionEnds(cache), viewer, agents } as unknown as PolicyRequest;
  return reachResultText(
    await canReach(request, { from: 'pod/a/web', to, port: '80', protocol: 'TCP', connects: false }),
  );
}

const ports = [{ port: 80 }, { port: 443 }];

test.each([
  [{ ports }, 'allowed', 'allowed'],
  [{ ports: [{ port: 443 }, { port: 80, protocol: 'UDP' }] }, 'denied', 'denied'],
  [{ ports, to: [{ podSelector: {} }] }, 'denied', 'denied'],
  [{ ports, to: [{ namespaceSelector: {}, podSelector: { matchLabels: proxyLabels } }] }, 'allowed', 'denied'],
  [{ ports, to: [{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }] }, 'denied', 'allowed'],
])("with the egress rule %j, port 80 is %s on the pod's node and %s on another one", async (rule, own, other) => {
  const { cache, provider } = clusterWith([rule]);
  expect([await resultAt(cache, '192.0.2.1'), await resultAt(cache, '192.0.2.2')]).toEqual([own, other]);
  const toProxies = {
    peers: [{ cidr: '10.244.1.254/32' }, { cidr: '10.244.2.254/32' }],
    ports: [{ protocol: 'TCP', first: 10_000, last: 10_000 }],
  };
  expect(provider.build()('n1').get('rules/a/out/egress')).toMatchObject({
    rules: own === 'allowed' ? [{}, toProxies] : [{}],
  });
});
