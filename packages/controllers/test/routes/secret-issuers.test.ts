import { resources } from '@berth/api';
import { gatewayResources, ingressStatusOf } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { certificateRequests } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const certificates = 'certificates.cert-manager.io';
const [acme, issuer] = [{ 'kubernetes.io/tls-acme': 'true' }, { 'cert-manager.io/issuer': 'private' }];

class Site extends RouteCluster {
  constructor() {
    super();
    this.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
    this.add('CustomResourceDefinition', certificates, {});
  }

  /** Adds an object that names the Secret `tls`. */
  use(kind: string, key: string, annotations: object, secretNamespace?: string): void {
    const [namespace, name] = key.split('/');
    const hostname = `${name}.test`;
    const tls = { certificateRefs: [{ name: 'tls', namespace: secretNamespace }] };
    const listeners = [
      { name: 'http', port: 80, protocol: 'HTTP' },
      { name: 'https', port: 443, protocol: 'HTTPS', hostname, tls },
    ];
    const spec = {
      Ingress: { rules: [{ host: hostname }], tls: [{ secretName: 'tls' }] },
      Gateway: { gatewayClassName: 'berth', listeners },
      ListenerSet: { parentRef: { name: 'edge' }, listeners },
    }[kind];
    if (spec === undefined)
      this.create(certificates, { kind, metadata: { namespace, name }, spec: { secretName: 'tls' } });
    else this.add(kind, key, { metadata: { annotations }, spec });
    this.settle();
  }

  get ordered(): readonly string[] {
    return certificateRequests(this).flatMap(({ hosts }) => hosts);
  }
}

test.each(['Certificate', 'Ingress', 'Gateway', 'ListenerSet'])('a %s gives a Secret to cert-manager', (kind) => {
  const site = new Site();
  const statuses = () => [
    site.at(resources.ingresses.resource, 'a/web').metadata.annotations?.['berth.dev/certificate-issuers'],
    /certificate is ([\w-]+)/.exec(JSON.stringify(site.at(gatewayResources.gateways, 'a/web')))?.[1],
  ];
  site.addCertificate('a/tls');
  for (const each of ['Ingress', 'Gateway']) site.use(each, 'a/web', acme);
  site.use(kind, 'b/foreign', issuer);
  site.use('Gateway', 'a/borrowing', issuer, 'b');
  expect([site.ordered, statuses()]).toEqual([['web.test'], ['tls=ACME', 'ACME']]);
  site.use(kind, 'a/other', issuer);
  expect([site.ordered, statuses()]).toEqual([[], ['tls=cert-manager', 'cert-manager']]);
});

test('after the removal of cert-manager, the status gives the step that hands its Secrets to ACME', () => {
  const site = new Site();
  site.use('Ingress', 'a/web', { ...acme, ...issuer });
  site.use('Ingress', 'a/declined', { ...issuer, 'kubernetes.io/tls-acme': 'false' });
  site.use('Ingress', 'a/plain', {});
  expect(ingressStatusOf(site.at(resources.ingresses.resource, 'a/web'))).toEqual({
    state: 'ServedWithErrors',
    problems: [expect.stringContaining(`delete the CustomResourceDefinition ${certificates}`)],
  });
  site.delete(resources.customResourceDefinitions.resource, certificates);
  expect(site.ordered).toEqual(['web.test']);
});

test.each(['Exact', 'ImplementationSpecific'])(
  'an Entrance orders nothing for a solver with an %s path',
  (pathType) => {
    const site = new Site();
    const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'public' };
    site.add('Entrance', 'public', { spec: { https: { acme: true } } });
    site.add('IngressClass', 'public', { spec: { controller: 'berth.dev/ingress', parameters } });
    for (const [name, path] of Object.entries({ solver: '/.well-known/acme-challenge/token', web: '/' })) {
      const paths = [{ path, pathType, backend: { service: { name, port: { number: 80 } } } }];
      site.add('Ingress', `a/${name}`, {
        spec: { ingressClassName: 'public', rules: [{ host: `${name}.test`, http: { paths } }] },
      });
    }
    expect(site.ordered).toEqual(['web.test']);
  },
);
