import type { ConfigMap, Kind } from '@berth/api';
import { clusterHealth, type ListObjects } from '@berth/api/health';
import { describe, expect, test } from 'vitest';
import { RouteCluster } from './route-cluster.ts';

function publish(cluster: RouteCluster, namespace: string, host: string): void {
  cluster.addServices(`${namespace}/web`);
  cluster.addCertificate(`${namespace}/tls`);
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  cluster.add('Ingress', `${namespace}/web`, {
    spec: { tls: [{ hosts: ['*.example.com'], secretName: 'tls' }], rules: [{ host, http: { paths } }] },
  });
}

test('a wildcard in tls.hosts claims no names, and each namespace is served with its own certificate', () => {
  const cluster = new RouteCluster();
  const served = (name: string) => [
    cluster.request(`https://${name}.example.com/`),
    cluster.handshake(`${name}.example.com`),
  ];
  for (const name of ['a', 'b', 'c']) publish(cluster, name, `${name}.example.com`);
  for (const name of ['a', 'b', 'c']) expect(served(name)).toEqual([`${name}/web`, `${name}/tls`]);
  expect(cluster.events.map(({ message }) => message).join()).not.toContain('another namespace');
  publish(cluster, 'e', '*.example.com');
  expect(served('free')).toEqual([404, 'a/tls']);
  cluster.edit('configmaps', 'kube-system/berth-ingress-hosts', (record) => ({
    data: { ...(record as ConfigMap).data, '_.example.com': 'e' },
  }));
  publish(cluster, 'd', 'd.example.com');
  expect(served('d')).toEqual(['e/web', 'e/tls']);
  expect(served('b')).toEqual(['b/web', 'b/tls']);
});

function list(cluster: RouteCluster, namespace: string, wildcard: string, annotations = {}): void {
  cluster.addCertificate(`${namespace}/tls`, { names: ['*.example.com'] });
  const tls = [{ hosts: wildcard === '*' ? [] : [wildcard], secretName: 'tls' }];
  const rules = [{ host: wildcard === '*' ? undefined : `${namespace}.example.org` }];
  cluster.add('Ingress', `${namespace}/wildcard`, { metadata: { annotations }, spec: { tls, rules } });
}

describe.each(['*.example.com', '*.com', '*'])('a certificate for %s', (wildcard) => {
  test.each([
    ['b', {}, undefined],
    ['b', { 'berth.dev/share-hosts': 'a' }, 'b/tls'],
    ['a', {}, 'a/tls'],
    ['kube-system', {}, 'kube-system/tls'],
  ])('of namespace %s with %j gives a host without one the certificate %s', (namespace, annotations, expected) => {
    const cluster = new RouteCluster();
    cluster.add('Ingress', 'a/web', { spec: { rules: [{ host: 'web.example.com' }] } });
    list(cluster, namespace, wildcard, annotations);
    expect(cluster.handshake('web.example.com')).toBe(expected);
    const listed = (only?: string) => (kind: Kind) => cluster.of(kind).list(only);
    const problems = (only?: string) =>
      clusterHealth(listed(only) as unknown as ListObjects, { servers: [], problems: [] }, 0).problems.filter(
        ({ message }) => message.includes('web.example.com has no HTTPS'),
      );
    expect([problems().length, problems('a').length]).toEqual([Number(!expected && wildcard !== '*.com'), 0]);
  });
});

test("a listener without a certificate is not served by the wildcard of another namespace's ListenerSet", () => {
  const cluster = new RouteCluster();
  const listeners = (hostname: string) => [
    { name: 'https', port: 443, protocol: 'HTTPS', hostname, tls: { certificateRefs: [{ name: 'tls' }] } },
  ];
  cluster.add('Gateway', 'a/edge', {
    spec: {
      gatewayClassName: 'berth',
      listeners: listeners('web.test'),
      allowedListeners: { namespaces: { from: 'All' } },
    },
  });
  cluster.addCertificate('b/tls');
  cluster.add('ListenerSet', 'b/all', {
    spec: { parentRef: { namespace: 'a', name: 'edge' }, listeners: listeners('*.test') },
  });
  expect(['web.test', 'free.test'].map((name) => cluster.handshake(name, 'a/edge'))).toEqual([undefined, 'b/tls']);
});
