import { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { wholeUpdate } from '../../src/network/network-update.ts';
import { endpoint, stackService } from '../support/network-table.ts';
import { ModelledHost } from './modelled-host.ts';

test('a replica may be stopped only once the kernel forwards its address to its successor', async () => {
  using host = new ModelledHost();
  const [old, next] = ['10.244.0.2', '10.244.0.3'];
  const routes = [
    { ...agentV1.NodeRoute.decode(new Uint8Array()), nodeName: 'n0', nodeIp: '192.0.2.1', podCidr: '10.244.0.0/24' },
  ];
  const apply = (version: number, state: Partial<agentV1.Endpoint>) => {
    const endpoints = [endpoint(old, { nodeName: 'n0', ...state }), endpoint(next, { nodeName: 'n0' })];
    const services = [stackService('web', endpoints, { addresses: [old, next] })];
    return host.apply(wholeUpdate({ version, routes, services }));
  };
  const observe = () => ({
    isServed: host.drain.isServed(old),
    isForwarded: host.kernel.sets.values().some(({ elements }) => elements.get(old)?.includes('replicas-')),
  });
  await apply(1, {});
  const seen: object[] = [];
  host.onNft = () => seen.push(observe());
  await apply(2, { terminating: true });
  expect([...seen, observe()]).toEqual([
    { isServed: true, isForwarded: false },
    { isServed: false, isForwarded: true },
  ]);
});
