import { dice, randomCases } from '@berth/testing';
import { type Answer, decode, encode, type Packet, type RecordType } from 'dns-packet';
import { beforeEach, expect, test } from 'vitest';
import { exampleZone, proxy } from '../../../../test/support/node-agent/example-zone.ts';
import { unknownReach } from '../../src/network/endpoint-choice.ts';
import type { SiteConditions } from '../../src/public-dns/proxy-choice.ts';
import { respond, type Transport } from '../../src/public-dns/query-response.ts';
import { RateLimit, responsesPerSecondMax } from '../../src/public-dns/rate-limit.ts';
import { answerQuestion } from '../../src/public-dns/zone-answer.ts';
import { ZoneIndex } from '../../src/public-dns/zone-index.ts';

const proxies = [
  proxy('a1', '192.0.2.1'),
  proxy('a2', '192.0.2.1'),
  proxy('a3', '192.0.2.9', { isReady: false }),
  proxy('b1', '192.0.2.2', { addresses: ['192.0.2.2', '2001:db8::2'] }),
  proxy('c1', '192.0.2.3'),
];
const reach = { ...unknownReach, zone: 'a', zoneRoundTripsMs: new Map(Object.entries({ b: 100, c: 20 })) };
const healthy: SiteConditions = {
  ownNode: 'a1',
  hasContact: true,
  reach,
  liveProxies: new Set(proxies.map(({ node }) => node)),
  lostServices: new Set(),
};
const edns = (more = {}): Packet => ({
  additionals: [{ name: '.', type: 'OPT', udpPayloadSize: 4_096, ...more } as Answer],
});
const query = (name: string, type = 'A', more: Packet = {}): Buffer =>
  encode({ id: 7, questions: [{ name, type: type as RecordType }], ...more });
let index: ZoneIndex;

beforeEach(() => {
  index = new ZoneIndex();
  index.apply(exampleZone({ proxies }));
});

function exchange(message: Buffer, transport: Transport = 'udp', conditions = healthy) {
  const response = respond(message, transport, (question) => answerQuestion(index, conditions, question));
  return response && { ...decode(Buffer.from(response.bytes)), ...response };
}

function lookUp(name: string, type = 'A', change: Partial<SiteConditions> = {}): string | undefined {
  const { answers = [], authorities = [], code } = exchange(query(name, type), 'udp', { ...healthy, ...change }) ?? {};
  if (code === 'NOERROR' && authorities[0]?.type === 'SOA') return 'NODATA';
  return answers.map((each) => (each.type !== 'SOA' && 'data' in each ? each.data : each.type)).join(' ') || code;
}

test.each([
  ['shop.apps.test', 'A', '192.0.2.1'],
  ['shop.apps.test', 'AAAA', '2001:db8::2'],
  ['shop.apps.test', 'CAA', 'NODATA'],
  ['deep.apps.test', 'A', 'NODATA'],
  ['wild.apps.test', 'A', 'NODATA'],
  ['x.wild.apps.test', 'A', '192.0.2.80'],
  ['x.wild.apps.test', 'AAAA', 'NODATA'],
  ['admin.wild.apps.test', 'A', 'NODATA'],
  ['lan.wild.apps.test', 'A', 'NODATA'],
  ['missing.apps.test', 'A', 'NXDOMAIN'],
  ['apps.test', 'A', 'NODATA'],
  ['apps.test', 'NS', 'a1.ns.apps.test'],
  ['apps.test', 'SOA', 'SOA'],
  ['apps.test', 'AXFR', 'REFUSED'],
  ['ns.apps.test', 'A', 'NODATA'],
  ['a1.ns.apps.test', 'A', '192.0.2.1'],
  ['b.sites.apps.test', 'A', '192.0.2.2'],
  ['x.sites.apps.test', 'A', 'NXDOMAIN'],
  ['_acme-challenge.wild.apps.test', 'TXT', 'one two'],
  ['shop._acme-challenge.apps.test', 'TXT', 'NODATA'],
  ['myapps.test', 'A', 'REFUSED'],
  ['web.default.svc.cluster.local', 'A', 'REFUSED'],
  ['.', 'NS', 'REFUSED'],
])('%s %s is %s', (name, type, expected) => {
  expect(lookUp(name, type)).toBe(expected);
});

test('a removed host takes its intermediate names with it, and a private zone has the internal hosts', () => {
  index.apply([...exampleZone({ proxies, isPrivate: true }), ['1', undefined]]);
  expect([lookUp('deep.apps.test'), lookUp('admin.wild.apps.test')]).toEqual(['NXDOMAIN', '192.0.2.1']);
});

test.each([
  ['shop', 'b1 c1', 'A', '192.0.2.3'],
  ['shop', 'b1 a3', 'A', '192.0.2.2'],
  ['shop', 'a3', 'A', '192.0.2.9'],
  ['shop', 'a1', 'AAAA', 'NODATA'],
  ['shop', '', 'A', '192.0.2.1 192.0.2.9 192.0.2.2 192.0.2.3'],
  ['b.sites', 'a1 c1', 'A', '192.0.2.1'],
])('%s with the live proxies "%s" has %s %s', (label, live, type, expected) => {
  expect(lookUp(`${label}.apps.test`, type, { liveProxies: new Set(live.split(' ')) })).toBe(expected);
});

test('without a live proxy, a name server offers its own only if there is no other', () => {
  const dead = { ownNode: 'c1', liveProxies: new Set<string>() };
  expect(lookUp('shop.apps.test', 'A', dead)).toBe('192.0.2.1 192.0.2.9 192.0.2.2');
  index.apply(exampleZone({ proxies: proxies.slice(-1) }));
  expect(lookUp('shop.apps.test', 'A', dead)).toBe('192.0.2.3');
});

test('a site that is cut off answers only what it knows, and offers itself only with an endpoint', () => {
  const cut = { hasContact: false, liveProxies: new Set(['a1']) };
  expect(lookUp('shop.apps.test', 'A', cut)).toBe('192.0.2.1');
  expect(lookUp('shop.apps.test', 'A', { ...cut, lostServices: new Set(['default/web']) })).toBe('192.0.2.2 192.0.2.3');
  for (const label of ['missing', '_acme-challenge.wild', 'shop._acme-challenge'])
    expect(lookUp(`${label}.apps.test`, 'TXT', cut)).toBe('SERVFAIL');
});

test('a response is authoritative, offers no recursion, and keeps the case', () => {
  const name = 'sHoP.Apps.tesT';
  expect(exchange(query(name))).toMatchObject({
    id: 7,
    flag_aa: true,
    flag_ra: false,
    questions: [{ name }],
    answers: [{ name, ttl: 20 }],
  });
});

test('a dot inside a label does not separate labels', () => {
  const message = query('shop-apps.test');
  message.write('.', message.indexOf('-'));
  expect(exchange(message)?.code).toBe('REFUSED');
});

test('a large answer is truncated to the size of its transport', () => {
  const name = 'shop._acme-challenge.apps.test';
  for (let at = 0; at < 40; at += 1)
    index.apply([[`c${at}`, { kind: 'challenge', name, value: `${at}`.padEnd(43, 'x') }]]);
  expect(exchange(query(name, 'TXT'))).toMatchObject({ flag_tc: true, answers: { length: 8 } });
  expect(exchange(query(name, 'TXT', edns()))).toMatchObject({ flag_tc: true, answers: { length: 20 } });
  expect(exchange(query(name, 'TXT'), 'tcp')).toMatchObject({ flag_tc: false, answers: { length: 40 } });
  expect(exchange(query(name, 'TXT'), 'limited')).toMatchObject({ flag_tc: true, answers: [] });
  expect(exchange(query(name, 'TXT', edns({ ednsVersion: 1 })))).toMatchObject({
    answers: [],
    additionals: [{ extendedRcode: 1, ednsVersion: 0 }],
  });
});

const seed = Number(process.env['PROPERTY_SEED'] ?? 1);

test(`damaged queries get a small, valid response or none, and a response gets none (seed ${seed})`, () => {
  const roll = dice(seed);
  const names = ['shop.apps.test', '.', 'abcdef.wild.apps.test', `${'a.'.repeat(119)}b.wild.apps.test`, 'x.apps.test'];
  const samples = names.flatMap((name) => [query(name), query(name, 'NS', edns())]);
  const codes = new Set<string | undefined>();
  for (let round = 0; round < randomCases(200_000); round += 1) {
    const whole = Buffer.concat([samples[roll(samples.length)] as Buffer, Buffer.alloc(roll(3) * 40, roll(256))]);
    for (let left = roll(4); left > 0; left -= 1)
      whole[roll(whole.length)] = [0, 1, 46, 63, 0xc0][roll(10)] ?? roll(256);
    const message = whole.subarray(0, roll(5) === 0 ? roll(whole.length) : undefined);
    const isLimited = roll(5) === 0;
    const response = exchange(message, isLimited ? 'limited' : 'udp');
    codes.add(response?.code);
    if (response === undefined) continue;
    const isValid =
      response.id === message.readUInt16BE(0) && response.bytes.length <= message.length + (isLimited ? 0 : 100);
    if (!isValid || exchange(Buffer.from(response.bytes)) !== undefined) expect.fail(message.toString('hex'));
  }
  expect(codes).toEqual(new Set([undefined, 'NOERROR', 'NXDOMAIN', 'REFUSED', 'FORMERR', 'NOTIMP', 'BADVERS']));
});

test.each([
  ['192.0.2.1', '192.0.2.200', '192.0.3.1'],
  ['2001:db8::1', '2001:db8:0:ff:1:2:3:4', '2001:db8:0:100::1'],
])('%s shares its rate with %s, but not with %s', (source, neighbour, other) => {
  const limit = new RateLimit(1);
  for (let count = 0; count < responsesPerSecondMax; count += 1) expect(limit.admit(source, 0)).toBe('answer');
  expect([neighbour, neighbour, other].map((each) => limit.admit(each, 999))).toEqual(['truncate', 'drop', 'answer']);
  expect(limit.admit(source, 1_000)).toBe('answer');
});

const { additionals: opt = [] } = edns();

test.each<[string, Packet, Transport, object]>([
  ['over the rate limit', {}, 'limited', { code: 'NOERROR', flag_tc: true, questions: [{ type: 'TXT' }] }],
  ['of a later version over the rate limit', edns({ ednsVersion: 1 }), 'limited', { code: 'BADVERS' }],
  ['with another opcode', { flags: 5 << 11 }, 'udp', { rcode: 'NOTIMP' }],
  ['without a question', { questions: [] }, 'udp', { rcode: 'FORMERR' }],
  ['with two OPT records', { additionals: [...opt, ...opt] }, 'udp', { rcode: 'FORMERR' }],
])('the response to a query %s has an OPT record only if the query has one', (_, more, transport, expected) => {
  expect(exchange(query('a.test', 'TXT', { ...edns(), ...more }), transport)).toMatchObject({
    ...expected,
    answers: [],
    additionals: [{ type: 'OPT', ednsVersion: 0, udpPayloadSize: 1_232 }],
  });
  expect(exchange(query('a.test', 'TXT', { ...more, additionals: [] }), transport)?.additionals).toEqual([]);
});

test('an incomplete EDNS option is a format error', () => {
  const message = query('a.test', 'A', edns({ options: [{ code: 12, length: 4 }] }));
  expect(exchange(message)?.code).toBe('REFUSED');
  expect(exchange(message.subarray(0, -1))).toMatchObject({ code: 'FORMERR', additionals: [{ type: 'OPT' }] });
});
