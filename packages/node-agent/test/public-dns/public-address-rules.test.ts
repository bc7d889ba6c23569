import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';

const [nodeIp, publicIp] = ['10.0.0.1', '203.0.113.1'];

test.each([
  ['behind NAT', { listed: [publicIp], own: [], taken: '' }, ['at-router']],
  ['on the machine', { listed: [publicIp], own: [publicIp], taken: '' }, ['balancers']],
  ['that the status lacks', { listed: [], own: [publicIp], taken: '' }, []],
  ['whose port a program has', { listed: [publicIp], own: [publicIp], taken: publicIp }, []],
  ['that leads to a program', { listed: [publicIp], own: [], taken: nodeIp }, []],
])('the translation of a public address %s', (_name, { listed, own, taken }, expected) => {
  const { sets } = serviceRuleset({
    services: [service([port([endpoint('10.244.0.2')], { balancerIps: [nodeIp, ...listed] })])],
    localNodes: [{ nodeName: 'n1', nodeIp, publicIp, podCidr: '10.244.0.0/24', zone: '' }],
    ...{ podCidrs: ['10.244.0.0/16'], serviceCidr: undefined, createdAddresses: [], ownAddresses: own },
    isTaken: (_protocol, ip) => ip === taken,
  });
  expect([...sets].filter(([, set]) => set.elements?.has(`${publicIp} . tcp . 80`)).map(([name]) => name)).toEqual(
    expected,
  );
});
