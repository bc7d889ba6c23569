import { resources } from '@berth/api';
import { clusterHealth } from '@berth/api/health';
import { expect, test } from 'vitest';
import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';
import { RouteCluster } from './route-cluster.ts';

const dayMs = 86_400_000;
const acme = { 'kubernetes.io/tls-acme': 'true' };
const ofStack = { labels: { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' } };

/** The certificate of its Ingress expires in 30 days. */
class Site extends RouteCluster {
  constructor(ingress: object = {}, secret: object = {}) {
    super();
    this.addCertificate('a/tls', { untilMs: this.now.wallMs + 30 * dayMs });
    this.changeSecret({ metadata: { ...this.at('secrets', 'a/tls').metadata, ...secret } });
    const spec = { rules: [{ host: 'web.test' }], tls: [{ secretName: 'tls' }] };
    this.add('Ingress', 'a/web', { metadata: ingress, spec });
  }

  changeSecret(content: object): void {
    this.edit('secrets', 'a/tls', () => content);
    this.settle();
  }

  turnOnAcme(): void {
    this.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
  }

  /** The problems after this many further days. */
  after(days: number) {
    this.wait(days * dayMs);
    const { problems } = clusterHealth((kind) => this.of(kind).list(), { servers: [], problems: [] }, this.now.wallMs);
    return problems.filter(({ message }) => message.includes('does not renew'));
  }
}

test('a certificate that nothing renews is a problem from three weeks before its expiry until it is replaced', () => {
  const site = new Site();
  expect(site.after(8.9)).toEqual([]);
  const message = expect.stringMatching(/^Secret a\/tls has a certificate that expires at 20/);
  expect(site.after(0.2)).toMatchObject([{ code: 'CertificateExpiring', severity: 'Warning', message }]);
  expect(site.at(resources.ingresses.resource, 'a/web').metadata.annotations?.['berth.dev/ingress-status']).toBe(
    'Served',
  );
  expect(site.after(18)).toMatchObject([{ severity: 'Critical', action: expect.stringContaining('tls.crt') }]);
  // The proxy keeps the previous certificate, because the new one is for another host.
  site.changeSecret({ data: tlsData(certificatePem('new', { names: ['other.test'] })) });
  expect(site.after(0)).toMatchObject([{ message }]);
  site.changeSecret({ data: tlsData(certificatePem('new', { untilMs: site.now.wallMs + 30 * dayMs })) });
  expect(site.after(0)).toEqual([]);
  expect(site.after(31)).toMatchObject([{ message: expect.stringContaining('expired at') }]);
});

test('a certificate that ACME renews is a problem only while automatic HTTPS is off', () => {
  const site = new Site({ annotations: acme }, { annotations: { 'berth.dev/acme-directory': 'https://ca.test' } });
  expect(site.after(10)).toMatchObject([{ action: expect.stringContaining('"berth network acme"') }]);
  site.turnOnAcme();
  expect(site.after(0)).toEqual([]);
});

test("automatic HTTPS does not hide a route's own certificate, but cert-manager's Certificate does", () => {
  const site = new Site();
  site.turnOnAcme();
  site.add('CustomResourceDefinition', 'certificates.cert-manager.io', {});
  expect(site.after(10)).toHaveLength(1);
  const certificate = { kind: 'Certificate', metadata: { namespace: 'a', name: 'web' }, spec: { secretName: 'tls' } };
  site.create('certificates.cert-manager.io', certificate);
  expect(site.after(0)).toEqual([]);
});

test("cert-manager's annotation renews nothing while cert-manager is not installed", () => {
  expect(new Site({ annotations: { 'cert-manager.io/issuer': 'private' } }).after(10)).toHaveLength(1);
});

test('the remedy for a stack has its commands', () => {
  const [{ action } = { action: '' }] = new Site(ofStack, ofStack).after(10);
  expect(action).toMatch(/"berth stack deploy shop -n a".*"berth stack env set shop NAME -n a < FILE"/);
});

test('a listener reports its certificate, and a shared one is not named in another namespace', () => {
  const site = new Site();
  const listeners = [{ name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'tls' }] } }];
  site.add('Gateway', 'a/edge', { spec: { gatewayClassName: 'berth', listeners } });
  site.add('Entrance', 'default', { spec: { defaultCertificate: { namespace: 'a', name: 'tls' } } });
  site.add('Ingress', 'b/guest', { spec: { rules: [{ host: 'guest.test' }], tls: [{ hosts: ['guest.test'] }] } });
  expect(site.after(10).map(({ message, subject }) => `${subject.name}: ${message.split(' has ')[0]}`)).toEqual([
    'web: Secret a/tls',
    'guest: the shared TLS Secret',
    'edge: listener https: Secret a/tls',
  ]);
});
