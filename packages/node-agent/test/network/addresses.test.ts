import { cidrContains, cidrOf, formatCidr, formatIpv4, parseCidr, parseIpv4 } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { AddressPool, gatewayOf } from '../../src/network/address-pool.ts';
import { neededRoutes } from '../../src/network/node-routes.ts';

test('addresses and CIDRs round-trip through parsing and formatting', async () => {
  await fc.assert(
    fc.property(fc.nat(2 ** 32 - 1), fc.integer({ min: 0, max: 32 }), (address, prefix) => {
      expect(parseIpv4(formatIpv4(address))).toBe(address);
      const block = cidrOf(address, prefix);
      expect(parseCidr(formatCidr(block))).toEqual(block);
      expect(cidrContains(block, address)).toBe(true);
    }),
  );
});

test.each(['10.0.0', '010.0.0.1', '10.0.0.256', '::1', ''])('%j is not an address', (text) => {
  expect(() => parseIpv4(text)).toThrow(RangeError);
});

test.each(['10.0.0.0', '10.0.0.0/33', '10.0.0.1/24', '10.0.0.0/24/1', '10.0.0.0/x'])('%j is not a CIDR', (text) => {
  expect(() => parseCidr(text)).toThrow(RangeError);
});

test('allocates every address of a range once, except network, gateway, ingress proxy and broadcast', () => {
  const given: string[] = [];
  const pool = new AddressPool(parseCidr('10.244.1.0/29'), () => []);
  for (let next = pool.reserve(); next !== undefined; next = pool.reserve()) given.push(next);
  expect(given).toEqual(['10.244.1.2', '10.244.1.3', '10.244.1.4', '10.244.1.5']);
  expect(gatewayOf(parseCidr('10.244.1.0/29'))).toBe('10.244.1.1');
});

test('never allocates an address of a sandbox, and reuses a released address as late as possible', () => {
  const inUse = new Set(['10.244.1.3']);
  const pool = new AddressPool(parseCidr('10.244.1.0/29'), () => inUse);
  expect(pool.reserve()).toBe('10.244.1.2');
  pool.release('10.244.1.2');
  expect([pool.reserve(), pool.reserve(), pool.reserve()]).toEqual(['10.244.1.4', '10.244.1.5', '10.244.1.2']);
  expect(pool.reserve()).toBeUndefined();
  inUse.clear();
  expect(pool.reserve()).toBe('10.244.1.3');
});

test('routes are needed only for nodes on the same link', () => {
  const addresses = { isOwn: (ip: string) => ip === '192.0.2.1', isOnLink: (ip: string) => ip.startsWith('192.0.2.') };
  const nodes = ['192.0.2.1', '192.0.2.2', '198.51.100.1'].map((nodeIp, index) => ({
    nodeName: `n${index}`,
    nodeIp,
    podCidr: `10.244.${index}.0/24`,
    zone: '',
  }));
  expect(neededRoutes(nodes, addresses).map(({ nodeIp }) => nodeIp)).toEqual(['192.0.2.2']);
});
