import { expect, test } from 'vitest';
import { AllowedDestinations } from '../../src/seal/allowed-destinations.ts';

const web = { address: '10.244.0.5', namespaceUid: 'preview', service: 'web' };
const name = 'login.example.com';
const opening = {
  proxies: ['10.244.0.2'],
  allowed: { web: [`${name}:443`, 'other.example.com:80'] },
  clusterAddresses: ['203.0.113.10'],
};

function opened(): AllowedDestinations {
  const destinations = new AllowedDestinations(['10.244.0.0/16']);
  destinations.update(new Map([['preview', opening]]));
  return destinations;
}

test('only the named service of a preview may look the name up, and reach its port', () => {
  const destinations = opened();
  const others = [
    { ...web, service: 'db' },
    { ...web, service: 'constructor' },
    { ...web, namespaceUid: 'rehearsal' },
  ];
  expect([web, ...others].map((each) => destinations.allows(each, name))).toEqual([true, false, false, false]);
  expect(destinations.allows(web, `a.${name}`)).toBe(false);
  destinations.learn(web, name, ['198.51.100.1']);
  expect([web, ...others].flatMap((each) => destinations.flowsOf(each))).toEqual([
    { source: web.address, address: '198.51.100.1', port: 443 },
  ]);
  expect([...destinations.proxies]).toEqual([['preview', opening.proxies]]);
});

test.each([
  '127.0.0.1',
  '0.0.0.0',
  '169.254.169.254',
  '100.100.100.200',
  '198.18.0.1',
  '224.0.0.1',
  '10.244.1.7',
  '203.0.113.10',
  '::1',
])('a name that resolves to %s stays closed', (address) => {
  const destinations = opened();
  expect([destinations.learn(web, name, [address]), destinations.flowsOf(web)]).toEqual([[], []]);
});

test('earlier addresses stay open, up to a limit, until the name or the address is no longer allowed', () => {
  const destinations = opened();
  const addresses = () => destinations.flowsOf(web).map(({ address }) => address);
  const all = Array.from({ length: 66 }, (_, at) => `198.51.100.${at}`);
  expect(destinations.learn(web, name, all)).toEqual(all.slice(0, 64));
  destinations.learn(web, name, all.slice(63));
  expect(addresses()).toEqual(all.slice(2));
  destinations.update(new Map([['preview', { ...opening, clusterAddresses: all.slice(3) }]]));
  expect(addresses()).toEqual([all[2]]);
  destinations.update(new Map());
  destinations.update(new Map([['preview', opening]]));
  expect(addresses()).toEqual([]);
});
