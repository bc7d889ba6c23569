import type { NetworkPolicyPeer } from '@berth/api';
import { PolicyResolver, policySectionText } from '@berth/api/network-policy';
import { expect, test } from 'vitest';
import { policyRuleset } from '../../src/policy/policy-ruleset.ts';
import { aPolicy, LabCluster } from './policy-clusters.ts';

const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const blocks = times(10_000, (at) => ({ ipBlock: { cidr: `11.${at >> 8}.${at % 256}.0/25` } }));

/** 1,000 pods on ten nodes. Each gives another number to the port `web`. */
function clusterWith(from: readonly NetworkPolicyPeer[], port: number | string = 80): LabCluster {
  const cluster = new LabCluster();
  cluster.pods = times(1_000, (at) => ({
    uid: `p${at}`,
    name: `p${at}`,
    namespace: 'x',
    nodeName: `n${at % 10}`,
    address: `10.244.${at >> 8}.${at % 256}`,
    labels: { name: `p${at}` },
    namedPorts: [{ name: 'web', protocol: 'TCP', port: 1_000 + at }],
  }));
  cluster.allPolicies = [aPolicy('x', 'large', { podSelector: {}, ingress: [{ from, ports: [{ port }] }] })];
  return cluster;
}

const peerAddresses = (resolver: PolicyResolver): readonly string[] =>
  [...resolver.sectionOf('n0').values()].flatMap((entry) => (entry.kind === 'peers' ? entry.addresses : []));

test('the blocks of a rule form one set', () => {
  const section = new PolicyResolver(clusterWith(blocks)).sectionOf('n0');
  const pods = [...section.values()].flatMap((entry) => (entry.kind === 'pod' ? { ...entry, namespace: 'x' } : []));
  const { sets } = policyRuleset({ mode: 'enforce', section, pods, bridge: 'br0', nodeCidr: '10.244.0.0/16' });
  const intervals = [...sets.values()].filter(({ declaration }) => declaration.includes('interval'));
  expect(intervals.map(({ elements }) => elements?.size)).toEqual([10_000]);
});

test('a pod that 300 selectors of a rule match is listed once', () => {
  const from = times(300, (at) => ({
    podSelector: { matchExpressions: [{ key: 'name', operator: 'NotIn', values: [`p${at}`] }] },
  }));
  expect(peerAddresses(new PolicyResolver(clusterWith(from)))).toHaveLength(1_000);
});

test('a pod leaves the group of many selectors when it is deleted', () => {
  const cluster = clusterWith(times(20, (at) => ({ podSelector: { matchLabels: { name: `p${at}` } } })));
  const resolver = new PolicyResolver(cluster);
  expect(peerAddresses(resolver)).toHaveLength(20);
  const deleted = cluster.pods.slice(19, 20);
  cluster.pods = cluster.pods.toSpliced(19, 1);
  expect(resolver.podChanged(deleted)).toContain('n0');
  expect(peerAddresses(resolver)).toHaveLength(19);
});

test('the numbers of a port name do not multiply the blocks beyond the budget', () => {
  const text = policySectionText(new PolicyResolver(clusterWith(blocks, 'web')).sectionOf('n0'));
  expect(text.match(/"block"/g)?.length).toBe(50_000);
});
