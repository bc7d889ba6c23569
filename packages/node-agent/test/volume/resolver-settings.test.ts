import type { PodSpec } from '@berth/api';
import { expect, test } from 'vitest';
import { formatResolverSettings, parseResolverSettings, podResolverSettings } from '../../src/dns/resolver-settings.ts';
import { hostNetworkHostsFile, hostsFile, podHostname } from '../../src/volume/identity-files.ts';
import { aPod } from '../support/fake-node.ts';

const machine = { nameservers: ['192.0.2.53'], searches: ['corp.example'], options: ['edns0'] };
const cluster = { address: '10.244.1.1', clusterDomain: 'cluster.local' };
const clusterSearches = ['default.svc.cluster.local', 'svc.cluster.local', 'cluster.local', 'corp.example'];

test.each<{ what: string; spec: Partial<PodSpec>; nameservers: string[]; searches: string[]; options: string[] }>([
  { what: 'by default', spec: {}, nameservers: ['10.244.1.1'], searches: clusterSearches, options: ['ndots:5'] },
  { what: 'with dnsPolicy Default', spec: { dnsPolicy: 'Default' }, ...machine },
  { what: 'with the host network', spec: { hostNetwork: true }, ...machine },
  {
    what: 'with the host network and dnsPolicy ClusterFirstWithHostNet',
    spec: { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' },
    nameservers: ['10.244.1.1'],
    searches: clusterSearches,
    options: ['ndots:5'],
  },
  {
    what: 'with dnsPolicy None',
    spec: {
      dnsPolicy: 'None',
      dnsConfig: {
        nameservers: ['1.1.1.1'],
        searches: ['x.y'],
        options: [{ name: 'ndots', value: '2' }, { name: 'edns0' }],
      },
    },
    nameservers: ['1.1.1.1'],
    searches: ['x.y'],
    options: ['ndots:2', 'edns0'],
  },
  {
    what: 'with additional dnsConfig entries',
    spec: {
      dnsConfig: {
        nameservers: ['1.1.1.1', '2.2.2.2', '3.3.3.3'],
        searches: ['x.y'],
        options: [{ name: 'ndots', value: '2' }],
      },
    },
    nameservers: ['10.244.1.1', '1.1.1.1', '2.2.2.2'],
    searches: [...clusterSearches, 'x.y'],
    options: ['ndots:2'],
  },
])('$what', ({ spec, nameservers, searches, options }) => {
  expect(podResolverSettings(aPod(spec), cluster, machine)).toEqual({ nameservers, searches, options });
});

test('search domains lose their trailing dot and `search .` is dropped, for the sake of old musl', () => {
  const own = { nameservers: ['192.0.2.53'], searches: ['.', 'corp.example.'], options: [] };
  expect(podResolverSettings(aPod(), cluster, own).searches).toEqual(clusterSearches);
  expect(podResolverSettings(aPod({ dnsPolicy: 'Default' }), cluster, own).searches).toEqual(['corp.example']);
});

test('a loopback name server of the host is used only by hostNetwork pods, and others use the DNS server of the node', () => {
  const own = { nameservers: ['127.0.0.1'], searches: [], options: [] };
  expect(podResolverSettings(aPod({ dnsPolicy: 'Default' }), cluster, own).nameservers).toEqual(['10.244.1.1']);
  expect(podResolverSettings(aPod({ hostNetwork: true }), cluster, own).nameservers).toEqual(['127.0.0.1']);
});

test('resolv.conf round-trips, and comments and unknown lines are ignored', () => {
  const text =
    '# made by hand\nsearch a b\nnameserver 1.1.1.1 ; first\nnameserver 2.2.2.2\nsortlist x\noptions ndots:2 rotate\n';
  const settings = { nameservers: ['1.1.1.1', '2.2.2.2'], searches: ['a', 'b'], options: ['ndots:2', 'rotate'] };
  expect(parseResolverSettings(text)).toEqual(settings);
  expect(parseResolverSettings(formatResolverSettings(settings))).toEqual(settings);
});

test('the last of two search lines wins, as in the resolver of the host', () => {
  expect(parseResolverSettings('search old.example\nsearch a b\n').searches).toEqual(['a', 'b']);
});

test('the hosts file has the short and full name of the pod, and its aliases', () => {
  const pod = aPod({ hostname: 'db-0', subdomain: 'db', hostAliases: [{ ip: '192.0.2.7', hostnames: ['a', 'b'] }] });
  expect(hostsFile(pod, '10.244.1.5', 'cluster.local').split('\n').slice(-5)).toEqual([
    '10.244.1.5\tdb-0.db.default.svc.cluster.local\tdb-0',
    '',
    '# Entries added by HostAliases.',
    '192.0.2.7\ta\tb',
    '',
  ]);
  expect(hostNetworkHostsFile(pod, '127.0.0.1 localhost\n')).toContain(
    '127.0.0.1 localhost\n\n# Entries added by HostAliases.\n192.0.2.7',
  );
});

test.each<[Partial<PodSpec>, string, string]>([
  [{}, 'web-1', 'web-1'],
  [{ hostname: 'own' }, 'web-1', 'own'],
  [{ hostname: 'own', subdomain: 'sub', setHostnameAsFQDN: true }, 'web-1', 'own.sub.default.svc.cluster.local'],
  [{}, `${'x'.repeat(62)}-yz`, 'x'.repeat(62)],
])('%j of pod %s has hostname %s', (spec, name, hostname) => {
  expect(podHostname(aPod(spec, { name }), 'cluster.local')).toBe(hostname);
});

test('the full host name and the own names of a pod lead to its address', () => {
  const annotations = { 'berth.dev/own-names': 'web,no\nname' };
  const pod = aPod({ hostname: 'mail', subdomain: 'sub', hostnameOverride: 'mail.test' }, { annotations });
  expect(podHostname(pod, 'cluster.local')).toBe('mail.test');
  expect(hostsFile(pod, '10.244.0.2', 'cluster.local')).toContain('\n10.244.0.2\tmail.test\tmail\tweb\n');
  expect(hostNetworkHostsFile(pod, '', '10.0.0.1')).toContain('\n10.0.0.1\tweb\n');
});
