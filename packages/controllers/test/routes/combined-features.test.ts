import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import type { AnyObject } from '../../src/controller.ts';
import { reviewRouteObject } from '../../src/routes/status/route-review.ts';
import { AnnotatedSite, nginx } from './annotated-site.ts';

const router = 'traefik.ingress.kubernetes.io/router.';
const internal = { 'kubernetes.io/ingress.class': 'internal' };
const ingresses = resources.ingresses.resource;

function withEntrance(spec: object): AnnotatedSite {
  const site = new AnnotatedSite();
  site.add('Entrance', 'lan', { spec });
  const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' };
  site.add('IngressClass', 'internal', { spec: { controller: 'berth.dev/ingress', parameters } });
  return site;
}

test.each([
  ['other', '*.shop.test', 404],
  ['other', '', 404],
  ['shop', '*.shop.test', 'shop/all'],
])('beside a public rule of %s for "%s", an internal host leads to %s on the public ports', (owner, host, outcome) => {
  const site = withEntrance({ ports: { http: 8080, https: 8443 } });
  site.addIngress('admin', '/', internal, { host: 'admin.shop.test' });
  site.addServices(`${owner}/all`);
  const defaultBackend = { service: { name: 'all', port: { number: 80 } } };
  site.add('Ingress', `${owner}/all`, { spec: { defaultBackend, rules: [{ host }] } });
  const urls = ['http://admin.shop.test', 'https://admin.shop.test', 'http://www.shop.test'];
  expect(urls.map((url) => site.request(url))).toEqual([outcome, outcome, `${owner}/all`]);
});

test('a path that its Entrance restricts is compared as text', () => {
  const site = withEntrance({ sourceRanges: ['10.0.0.0/8'] });
  site.addIngress('web', '/').addIngress('admin', '/admin', internal);
  expect(site.outcomes('/admin.php', '/about')).toEqual(['shop/admin', 'shop/web']);
});

test.each([
  ['traefik.frontend.auth.basic', 'alice:hash', 503],
  ['traefik.http.routers.web.middlewares', 'login', 503],
  ['nginx.ingress.kubernetes.io.whitelist-source-range', '10.0.0.0/8', 503],
  ['traefik.http.routers.authelia.entrypoints', 'web', 'shop/web'],
  [`${router}priority`, 'high', 'shop/web'],
  [`${router}rulesyntax`, 'v2', 'shop/web'],
])('the status names the annotation %s: %s, and requests lead to %s', (key, value, outcome) => {
  const site = new AnnotatedSite().addIngress('web', '/', { [key]: value });
  expect([site.stateOf('web'), ...site.outcomes('/')]).toEqual([expect.stringContaining(key), outcome]);
});

test('a path with a placeholder of Traefik 2 is refused', () => {
  const site = new AnnotatedSite().addIngress('web', '/{id}', { [`${router}rulesyntax`]: 'v2' });
  expect(site.stateOf('web')).toMatch(/^NotServed.*placeholder/s);
});

test.each([nginx({ 'force-ssl-redirect': 'true' }), { [`${router}middlewares`]: 'secure' }])(
  'the redirect of %o needs a certificate or a trusted proxy',
  (annotations) => {
    const site = new AnnotatedSite();
    site.add('RouteMiddleware', 'shop/secure', { spec: { redirectScheme: { scheme: 'https' } } });
    site.addIngress('web', '/', annotations);
    expect(site.stateOf('web')).toMatch(/^ServedWithErrors\nhost shop.test redirects to HTTPS/);
    site.add('Entrance', 'default', { spec: { trustedProxies: ['10.0.0.0/8'] } });
    expect(site.stateOf('web')).toBe('Served');
  },
);

test('admission warns of a class that does not exist, but not of that of another controller', () => {
  const site = new AnnotatedSite();
  site.add('Ingress', 'shop/web', { spec: { ingressClassName: 'nginx' } });
  const review = () => reviewRouteObject(site, ingresses, site.at(ingresses, 'shop/web') as AnyObject);
  expect(review()).toEqual({ warnings: [expect.stringContaining('IngressClass nginx does not exist')] });
  site.add('IngressClass', 'nginx', { spec: { controller: 'k8s.io/ingress-nginx' } });
  expect(review()).toEqual({ warnings: [] });
});
