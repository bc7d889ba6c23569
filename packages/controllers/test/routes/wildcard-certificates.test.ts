import { expect, test } from 'vitest';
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
  for (const name of ['a', 'b']) publish(cluster, name, `${name}.example.com`);
  publish(cluster, 'c', '*.example.com');
  for (const name of ['a', 'b', 'c']) expect(served(name)).toEqual([`${name}/web`, `${name}/tls`]);
  expect(cluster.events.map(({ message }) => message).join()).not.toContain('another namespace');
  publish(cluster, 'd', 'd.example.com');
  expect(served('d')).toEqual(['c/web', 'c/tls']);
});
