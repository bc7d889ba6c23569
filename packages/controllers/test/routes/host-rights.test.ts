import { resources } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { certificateRequests, publicHosts } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const [teams, names, wildcard] = [['a', 'b', 'c'], ['shop.apps.test', 'blog.apps.test'], '*.apps.test'];
const nginx = 'nginx.ingress.kubernetes.io';
const forms = ['rule', 'tls', 'alias', 'passthrough', 'listener', 'route'] as const;

interface Claim {
  readonly team: string;
  readonly host: string;
  readonly form: (typeof forms)[number];
  readonly name: string;
}

const isGateway = ({ form }: Claim) => form === 'listener' || form === 'route';

function create(cluster: RouteCluster, claim: Claim): void {
  const { form, host, name, team } = claim;
  const annotations = {
    'kubernetes.io/tls-acme': 'true',
    ...(form === 'alias' && { [`${nginx}/server-alias`]: host }),
    ...(form === 'passthrough' && { [`${nginx}/ssl-passthrough`]: 'true' }),
  };
  const add = (kind: string, spec: object) => cluster.add(kind, `${team}/${name}`, { metadata: { annotations }, spec });
  if (isGateway(claim)) {
    const secure = {
      name: 'https',
      port: 443,
      protocol: 'HTTPS',
      hostname: host,
      tls: { certificateRefs: [{ name }] },
    };
    const listeners = [{ name: 'http', port: 80, protocol: 'HTTP' }, ...(form === 'listener' ? [secure] : [])];
    add('Gateway', { gatewayClassName: 'berth', listeners });
    add('HTTPRoute', {
      parentRefs: [{ name }],
      hostnames: [host],
      rules: [{ backendRefs: [{ name: 'web', port: 80 }] }],
    });
    return;
  }
  const http = { paths: [{ path: '/', backend: { service: { name: 'web', port: { number: 80 } } } }] };
  const ruleHost = form === 'tls' || form === 'alias' ? `${name}.test` : host;
  const tls = [{ hosts: [host], secretName: name }];
  add('Ingress', host === '*' ? { rules: [{ http }] } : { rules: [{ host: ruleHost, http }], tls });
}

/** The namespaces that get requests, challenges, TLS streams, DNS answers or certificates for the host. */
function receivers(cluster: RouteCluster, claims: readonly Claim[], host: string): readonly string[] {
  const gateways = claims.filter((each) => isGateway(each) && each.host === host);
  const published = publicHosts(cluster).get(host) ?? publicHosts(cluster).get(wildcard);
  const outcomes = [
    cluster.request(`http://${host}/.well-known/acme-challenge/token`),
    cluster.request(`https://${host}/`),
    cluster.handshake(host),
    gateways.map(({ name, team }) => cluster.request(`http://${host}/`, { gateway: `${team}/${name}` })),
    published?.routes.map(({ services, target }) => [services, target]),
    certificateRequests(cluster)
      .filter(({ hosts }) => hosts.includes(host) || hosts.includes(wildcard))
      .map(({ about }) => `${about.metadata.namespace}/`),
  ];
  return [...new Set(outcomes.join().match(/\w(?=\/)/g))];
}

function recordedOwner(cluster: RouteCluster, host: string): string | undefined {
  const entries = ['ingress', 'listener'].flatMap(
    (kind) =>
      cluster.of(resources.configMaps).get(`kube-system/berth-${kind}-hosts`)?.data?.[host.replace('*', '_')] ?? [],
  );
  expect(new Set(entries).size).toBeLessThan(2);
  return entries[0];
}

function zoneCluster({ isReserved }: { readonly isReserved: boolean }): RouteCluster {
  const cluster = new RouteCluster();
  cluster.edit('configmaps', 'kube-system/berth-network', () => ({ data: { ingress: 'on', dnsZone: 'apps.test' } }));
  cluster.add('ConfigMap', 'kube-system/berth-acme', { data: { directory: 'https://ca.test', acceptTerms: 'true' } });
  cluster.addServices(...teams.map((team) => `${team}/web`));
  const metadata = { annotations: { 'berth.dev/share-hosts': '*' } };
  if (isReserved) cluster.add('Ingress', 'kube-system/zone', { metadata, spec: { rules: [{ host: wildcard }] } });
  return cluster;
}

const creation = fc
  .record({
    team: fc.constantFrom(...teams),
    host: fc.constantFrom(...names, wildcard, '*'),
    form: fc.constantFrom(...forms),
  })
  .filter(({ form, host }) => host !== '*' || form === 'rule');
/** A number deletes an object. */
const sequences = fc.array(fc.oneof(creation, creation, fc.nat(9)), { minLength: 6, maxLength: 14 });
/** Each form of a claim, followed by each rule of another team that matches its host. */
const examples = forms.flatMap((form) =>
  ['shop.apps.test', wildcard, '*'].map((host): [boolean, Omit<Claim, 'name'>[]] => [
    false,
    [
      { team: 'a', host: 'shop.apps.test', form },
      { team: 'b', host, form: 'rule' },
    ],
  ]),
);

test('a host stays with its owner, and no other namespace gets its requests, DNS answers or certificates', async () => {
  await fc.assert(
    fc.property(fc.boolean(), sequences, (isReserved, steps) => {
      const cluster = zoneCluster({ isReserved });
      const claims: Claim[] = [];
      for (const [at, step] of steps.entries()) {
        const before = new Map([...names, wildcard].map((host) => [host, recordedOwner(cluster, host)]));
        const certified = certificateRequests(cluster).find(({ hosts }) => hosts.includes(wildcard));
        if (typeof step === 'object') create(cluster, claims[claims.push({ ...step, name: `o${at}` }) - 1] as Claim);
        else
          for (const claim of claims.splice(step % claims.length, 1))
            cluster.delete(
              isGateway(claim) ? gatewayResources.gateways : resources.ingresses.resource,
              `${claim.team}/${claim.name}`,
            );
        cluster.settle();
        for (const [host, previous] of before) {
          const [owner, own] = [recordedOwner(cluster, host), claims.filter((each) => each.host === host)];
          if (own.some(({ team }) => team === previous)) expect(owner).toBe(previous);
          if (host === wildcard) continue;
          if (isReserved && own.length > 0) expect(own.map(({ team }) => team)).toContain(owner);
          if (certified && typeof step === 'object')
            expect([undefined, certified.about.metadata.namespace]).toContain(owner);
          const allowed = owner
            ? [owner]
            : isReserved
              ? []
              : [wildcard, '*'].map((each) => recordedOwner(cluster, each));
          const found = receivers(cluster, claims, host);
          expect(found.filter((team) => !allowed.includes(team))).toEqual([]);
          if (owner !== undefined) expect(found).toEqual([owner]);
        }
      }
    }),
    { examples, numRuns: examples.length + randomCases(300) },
  );
});

test('a further Ingress without paths lets a guest route the wildcard of a stack', () => {
  const cluster = zoneCluster({ isReserved: false });
  const add = (key: string, guests: string, path?: string) => {
    const http = { paths: [{ path, pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }] };
    const metadata = { annotations: { 'berth.dev/share-hosts': guests } };
    cluster.add('Ingress', key, { metadata, spec: { rules: [{ host: wildcard, ...(path && { http }) }] } });
    cluster.settle();
  };
  add('a/stack', '*', '/a');
  add('b/stack', '*', '/b');
  expect(cluster.request('http://shop.apps.test/b')).not.toContain('b/web');
  add('a/guests', 'b');
  for (const team of ['a', 'b']) expect(cluster.request(`http://shop.apps.test/${team}`)).toContain(`${team}/web`);
});
