import { gatewayResources } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { certificateRequests } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const acme = { 'kubernetes.io/tls-acme': 'true' };
const resourceOf = { Ingress: 'ingresses.networking.k8s.io', Gateway: gatewayResources.gateways };
const specOf = {
  Ingress: (host: string) => ({ rules: [{ host }], tls: [{ secretName: 'tls' }] }),
  Gateway: (hostname: string) => ({
    gatewayClassName: 'berth',
    listeners: [
      { name: 'http', port: 80, protocol: 'HTTP' },
      { name: 'https', port: 443, protocol: 'HTTPS', hostname, tls: { certificateRefs: [{ name: 'tls' }] } },
    ],
  }),
};

function acmeCluster(): RouteCluster {
  const cluster = new RouteCluster();
  cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
  return cluster;
}

const orders = (cluster: RouteCluster): readonly string[] =>
  certificateRequests(cluster).map(({ about, hosts }) => `${about.metadata.namespace} ${hosts.join()}`);

test.each([
  ['Ingress', 'Gateway'],
  ['Gateway', 'Ingress'],
  ['Gateway', 'Gateway'],
  ['Ingress', 'Ingress'],
] as const)('%s keeps its certificate when an older %s of another namespace names its host', (owner, rival) => {
  const cluster = acmeCluster();
  cluster.add(rival, 'b/web', { metadata: { annotations: acme }, spec: specOf[rival]('b.test') });
  cluster.add(owner, 'a/web', { metadata: { annotations: acme }, spec: specOf[owner]('shop.test') });
  cluster.replaceSpec(resourceOf[rival], 'b/web', specOf[rival]('shop.test'));
  expect(orders(cluster)).toEqual(['a shop.test']);
  expect(JSON.stringify(cluster.at(resourceOf[rival], 'b/web'))).toContain('shop.test belongs to another namespace');
  cluster.replaceSpec(resourceOf[owner], 'a/web', specOf[owner]('a.test'));
  expect(orders(cluster)).toContain('b shop.test');
});

test.each([
  ['*.shop.test', 'c', []],
  ['*.shop.test', 'b', ['b www.shop.test']],
  ['www.shop.test', 'b', ['b www.shop.test']],
])('beside an Ingress that shares %s with %s, a Gateway orders %j', (host, guest, expected) => {
  const cluster = acmeCluster();
  cluster.add('Ingress', 'a/web', {
    metadata: { annotations: { 'berth.dev/share-hosts': guest } },
    spec: specOf.Ingress(host),
  });
  cluster.add('Gateway', 'b/web', { metadata: { annotations: acme }, spec: specOf.Gateway('www.shop.test') });
  expect(orders(cluster)).toEqual(expected);
});

test('1,000 hosts with 1,000 TLS entries get the first valid certificate', () => {
  const cluster = acmeCluster();
  cluster.addCertificate('a/s700');
  const rules = Array.from({ length: 1_000 }, (_, at) => ({ host: `h${at}.test` }));
  cluster.add('Ingress', 'a/large', { spec: { rules, tls: rules.map((_, at) => ({ secretName: `s${at}` })) } });
  expect(cluster.handshake('h999.test')).toBe('a/s700');
});
