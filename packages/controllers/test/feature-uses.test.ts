import { expect, test } from 'vitest';
import { lostFeatures } from '../src/index.ts';
import { RouteCluster } from './routes/route-cluster.ts';

const [nginx, router] = ['nginx.ingress.kubernetes.io/', 'traefik.ingress.kubernetes.io/router.'];
const lost = (cluster: RouteCluster) => Object.fromEntries(lostFeatures(cluster, '0.1.0+e44af5d'));

function shop(): RouteCluster {
  const cluster = new RouteCluster();
  cluster.addServices('shop/web');
  cluster.add('Secret', 'shop/users', { data: { auth: btoa('ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=') } });
  cluster.add('RouteMiddleware', 'shop/small', { spec: { compress: {} } });
  cluster.add('Entrance', 'lan', { spec: { sourceRanges: ['10.0.0.0/8'], entryPoints: { http: ['lan'] } } });
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  const cases = {
    'basic-auth': { [`${nginx}auth-type`]: 'basic', [`${nginx}auth-secret`]: 'users' },
    middleware: { [`${router}middlewares`]: 'small' },
    'entry-point': { [`${router}entrypoints`]: 'lan' },
    limited: { [`${nginx}limit-rps`]: '5' },
    plain: {},
  };
  for (const [name, annotations] of Object.entries(cases)) {
    const rules = [{ host: `${name}.test`, http: { paths } }];
    cluster.add('Ingress', `shop/${name}`, { metadata: { annotations }, spec: { rules } });
  }
  return cluster;
}

test('the routes that an earlier release would open or close are named', () => {
  expect(lost(shop())).toMatchObject({
    entrances: ['Entrance lan', 'Ingress shop/entry-point'],
    routeFilters: [
      'Ingress shop/basic-auth',
      'Ingress shop/limited',
      'Ingress shop/middleware',
      'RouteMiddleware shop/small',
    ],
  });
  expect(lostFeatures(shop(), '0.2.0+bcc77c2')).toEqual([]);
});

test('a restricted route is still named after its Entrance is deleted', () => {
  const cluster = shop();
  cluster.delete('entrances.berth.dev', 'lan');
  expect(lost(cluster)['routeFilters']).toContain('Ingress shop/entry-point');
});
