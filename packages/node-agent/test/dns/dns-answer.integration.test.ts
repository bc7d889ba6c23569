import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { freePort } from '@berth/testing';
import { realWorld } from '@berth/world';
import { type Answer, decode, encode, type RecordType } from 'dns-packet';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { dnsAnswer } from '../../src/dns/dns-answer.ts';
import type { DnsForwarder } from '../../src/dns/dns-forwarder.ts';
import { framed, readFramed } from '../../src/dns/dns-framing.ts';
import { DnsResponder } from '../../src/dns/dns-responder.ts';
import { DnsServer } from '../../src/dns/dns-server.ts';
import { encodeResponse } from '../../src/dns/response-encoding.ts';
import { silentLog } from '../../src/logging/log.ts';

// Processes and sockets are slow on a busy host.

const headless = { name: 'db', clusterIp: '' };
const many = Array.from({ length: 60 }, (_, index) => endpoint(`10.244.2.${index + 1}`));
const services = [
  service([port([endpoint('10.244.1.2')]), port([], { name: 'dns', protocol: 'UDP', port: 53 })]),
  service(
    [
      port(
        [
          endpoint('10.244.1.3', { hostname: 'db-0' }),
          endpoint('10.244.1.4'),
          // Its node has no contact with the servers.
          endpoint('10.244.1.6', { hostname: 'db-1', ready: false, serving: true }),
          endpoint('10.244.1.5', { ready: false }),
        ],
        { name: 'sql', port: 5432 },
      ),
    ],
    headless,
  ),
  service([port(many)], { name: 'many', clusterIp: '' }),
  service([], { name: 'inside', clusterIp: '', externalName: 'web.default.svc.cluster.local' }),
  service([port([endpoint('10.244.1.8')])], { name: 'my-db', clusterIp: '10.96.0.11' }),
  service([port([])], { name: '2fa', clusterIp: '10.96.0.12' }),
  service([], { name: 'outside', clusterIp: '', externalName: 'Example.org' }),
  service([port([endpoint('10.244.1.9', { port: 0 })], { name: '', port: 0 })], { name: 'portless', clusterIp: '' }),
];
const aliased = [
  service([port([endpoint('10.244.3.1')])], { name: 'chat', clusterIp: '', aliases: 'chat.example.org,pool' }),
  service([port([endpoint('10.244.3.2')])], { name: 'pool', clusterIp: '' }),
  service([], { name: 'gateway', clusterIp: '', externalName: 'host.docker.internal', aliases: 'laptop' }),
];
const zone = new ClusterZone('cluster.local', { services }, '192.0.2.7');

function ask(name: string, type: RecordType = 'A') {
  return dnsAnswer(zone, { name, type }, (items) => items);
}

function texts(answers: readonly Answer[]): readonly string[] {
  return answers.map((answer) => {
    const data: unknown = 'data' in answer ? answer.data : '';
    if (answer.type === 'SRV') return `SRV ${answer.data.port} ${answer.data.target}`;
    return `${answer.type} ${String(data)}`;
  });
}

test.each<[string, RecordType, string[]]>([
  ['web.default.svc.cluster.local', 'A', ['A 10.96.0.10']],
  ['WEB.Default.svc.CLUSTER.local', 'A', ['A 10.96.0.10']],
  ['db.default.svc.cluster.local', 'A', ['A 10.244.1.3', 'A 10.244.1.4']],
  ['db-0.db.default.svc.cluster.local', 'A', ['A 10.244.1.3']],
  ['db-1.db.default.svc.cluster.local', 'A', ['A 10.244.1.6']],
  ['10-244-1-4.db.default.svc.cluster.local', 'A', ['A 10.244.1.4']],
  ['10-244-1-4.default.pod.cluster.local', 'A', ['A 10.244.1.4']],
  ['portless.default.svc.cluster.local', 'A', ['A 10.244.1.9']],
  ['_http._tcp.web.default.svc.cluster.local', 'SRV', ['SRV 80 web.default.svc.cluster.local']],
  ['_dns._udp.web.default.svc.cluster.local', 'SRV', ['SRV 53 web.default.svc.cluster.local']],
  [
    '_sql._tcp.db.default.svc.cluster.local',
    'SRV',
    ['SRV 8080 db-0.db.default.svc.cluster.local', 'SRV 8080 10-244-1-4.db.default.svc.cluster.local'],
  ],
  ['inside.default.svc.cluster.local', 'A', ['CNAME web.default.svc.cluster.local', 'A 10.96.0.10']],
  ['outside.default.svc.cluster.local', 'CNAME', ['CNAME example.org']],
  ['2fa.default.svc.cluster.local', 'A', ['A 10.96.0.12']],
  ['my_db.default.svc.cluster.local', 'A', ['A 10.96.0.11']],
  ['host.docker.internal', 'A', ['A 192.0.2.7']],
  ['dns-version.cluster.local', 'TXT', ['TXT 1.1.0']],
])('%s %s', (name, type, wanted) => {
  const answer = ask(name, type);
  expect(answer.kind === 'own' ? texts(answer.answers) : answer.kind).toEqual(wanted);
});

test('addresses of services and of pods with a hostname have PTR records', () => {
  const reverse = (address: string) => ask(`${address.split('.').reverse().join('.')}.in-addr.arpa`, 'PTR');
  expect(reverse('10.96.0.10')).toMatchObject({ answers: [{ data: 'web.default.svc.cluster.local' }] });
  expect(reverse('10.244.1.3')).toMatchObject({ answers: [{ data: 'db-0.db.default.svc.cluster.local' }] });
  expect(reverse('192.0.2.1')).toEqual({ kind: 'ask-others' });
});

test.each([
  { name: 'nobody.default.svc.cluster.local', type: 'A', rcode: 3 },
  { name: '_ftp._tcp.web.default.svc.cluster.local', type: 'SRV', rcode: 3 },
  { name: 'web.default.svc.cluster.local', type: 'AAAA', rcode: 0 },
  { name: 'default.svc.cluster.local', type: 'A', rcode: 0 },
  { name: 'cluster.local', type: 'A', rcode: 0 },
] as const)(
  '$name $type has no records (code $rcode), and the negative answer can be cached for 5 s',
  ({ name, type, rcode }) => {
    expect(ask(name, type)).toMatchObject({
      kind: 'own',
      rcode,
      answers: [],
      authorities: [{ type: 'SOA', data: { minimum: 5 } }],
    });
  },
);

test('other names are forwarded, and an external alias is resolved upstream', () => {
  expect(ask('example.org')).toEqual({ kind: 'ask-others' });
  expect(ask('evilcluster.local')).toEqual({ kind: 'ask-others' });
  expect(ask('outside.default.svc.cluster.local')).toMatchObject({ kind: 'follow', target: 'example.org.' });
});

const forwarded: string[] = [];
const forwarder = {
  ask: async (message: Uint8Array) => {
    const query = decode(Buffer.from(message));
    const name = query.questions?.[0]?.name ?? '';
    forwarded.push(name);
    if (name === 'silent.example') return undefined;
    return encode({
      type: 'response',
      id: query.id ?? 0,
      questions: query.questions ?? [],
      answers: [{ type: 'A', name, ttl: 60, data: '192.0.2.80' }],
    });
  },
} as unknown as DnsForwarder;

const responder = new DnsResponder({ zone: () => zone, forwarder, world: realWorld });

async function respond(name: string, options: { readonly udpPayloadSize?: number; readonly overTcp?: boolean } = {}) {
  const { udpPayloadSize, overTcp = false } = options;
  const additionals: Answer[] =
    udpPayloadSize === undefined
      ? []
      : [
          {
            type: 'OPT',
            name: '.',
            udpPayloadSize,
            extendedRcode: 0,
            ednsVersion: 0,
            flags: 0,
            flag_do: false,
            options: [],
          },
        ];
  const query = encode({ type: 'query', id: 77, flags: 0x0100, questions: [{ type: 'A', name }], additionals });
  const answer = await responder.respond(query, overTcp);
  if (answer === undefined) throw new Error('no answer');
  return decode(Buffer.from(answer));
}

test.each([
  [[{ ednsVersion: 1 }], { rcode: 'NOERROR', answers: [], additionals: [{ extendedRcode: 1, ednsVersion: 0 }] }],
  [[{}, {}], { rcode: 'FORMERR', answers: [], additionals: [{ extendedRcode: 0 }] }],
  [[{ flags: 0xffff }], { rcode: 'NOERROR', additionals: [{ flags: 0x8000 }] }],
])('a query with the OPT records %j gets %j', async (records, expected) => {
  const additionals = records.map((fields) => ({ name: '.', type: 'OPT', ...fields }) as Answer);
  const query = encode({ questions: [{ type: 'A', name: 'web.default.svc.cluster.local' }], additionals });
  expect(decode(Buffer.from((await responder.respond(query, false)) ?? []))).toMatchObject(expected);
});

test('a response repeats the ID and the question, and is authoritative', async () => {
  const answer = await respond('WeB.default.svc.cluster.local');
  expect(answer).toMatchObject({
    id: 77,
    type: 'response',
    flag_aa: true,
    flag_rd: true,
    flag_ra: true,
    questions: [{ name: 'WeB.default.svc.cluster.local' }],
  });
});

test('a UDP client gets the addresses that fit, and a TCP client gets all', async () => {
  const small = await respond('many.default.svc.cluster.local');
  expect(small.flag_tc).toBe(true);
  // As many as CoreDNS puts into 512 bytes.
  expect(small.answers?.length).toBeGreaterThanOrEqual(28);
  expect(small.answers).toEqual(
    small.answers?.map(() => expect.objectContaining({ type: 'A', name: small.questions?.[0]?.name })),
  );
  const large = await respond('many.default.svc.cluster.local', { udpPayloadSize: 4096 });
  expect(large).toMatchObject({ flag_tc: false, additionals: [{ type: 'OPT' }] });
  expect(large.answers).toHaveLength(60);
  const whole = await respond('many.default.svc.cluster.local', { overTcp: true });
  expect(whole).toMatchObject({ flag_tc: false, answers: large.answers?.map(() => ({ type: 'A' })) });
});

test('a response fits the size limit of the client, including the EDNS record', async () => {
  // An address takes 16 bytes: one of these sizes leaves no byte to spare.
  for (let udpPayloadSize = 600; udpPayloadSize < 616; udpPayloadSize++) {
    const answer = await respond('many.default.svc.cluster.local', { udpPayloadSize });
    expect(answer).toMatchObject({ flag_tc: true, additionals: [{ type: 'OPT' }] });
    expect(decode.bytes).toBeLessThanOrEqual(udpPayloadSize);
  }
});

test('compressed responses decode to the original records and never exceed their limit', async () => {
  const name = fc.constantFrom('a.example', 'b.a.example', 'c');
  const record = fc.oneof(
    fc.record({ type: fc.constant('A' as const), name, ttl: fc.constant(5), data: fc.ipV4() }),
    fc.record({ type: fc.constant('CNAME' as const), name, ttl: fc.constant(5), data: name }),
  );
  await fc.assert(
    fc.property(
      fc.array(record, { maxLength: 60 }),
      fc.array(record, { maxLength: 3 }),
      fc.integer({ min: 100, max: 2000 }),
      (answers, authorities, bytesMax) => {
        const questions = [{ type: 'A' as const, name: 'b.a.example' }];
        const bytes = encodeResponse({ type: 'response', id: 9, questions, answers, authorities }, bytesMax);
        expect(bytes.length).toBeLessThanOrEqual(bytesMax);
        const read = decode(Buffer.from(bytes));
        const plain = (records: readonly Answer[] = []) =>
          texts(records).map((text, index) => `${records[index]?.name} ${text}`);
        expect(plain(read.answers)).toEqual(plain(answers).slice(0, read.answers?.length));
        expect(read.flag_tc).toBe(read.answers?.length !== answers.length);
        if (!read.flag_tc)
          expect(plain(read.authorities)).toEqual(plain(authorities).slice(0, read.authorities?.length));
      },
    ),
  );
});

test('external queries are forwarded, and fail if no upstream server responds', async () => {
  expect(await respond('example.org')).toMatchObject({ answers: [{ data: '192.0.2.80' }] });
  expect((await respond('outside.default.svc.cluster.local')).answers).toMatchObject([
    { type: 'CNAME', data: 'example.org' },
    { type: 'A', data: '192.0.2.80' },
  ]);
  expect((await respond('silent.example')) as { rcode?: string }).toMatchObject({ rcode: 'SERVFAIL' });
});

test('arbitrary bytes never make the responder throw', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), fc.boolean(), async (bytes, overTcp) => {
      await responder.respond(bytes, overTcp);
    }),
  );
  await fc.assert(
    fc.property(fc.nat(40), fc.nat(255), async (at, value) => {
      const query = encode({ type: 'query', id: 1, questions: [{ type: 'A', name: 'web.default.svc.cluster.local' }] });
      query[at % query.length] = value;
      await responder.respond(query, false);
    }),
  );
});

test('the server responds over UDP and TCP on one port', async () => {
  await using server = await DnsServer.open({
    address: '127.0.0.1',
    port: await freePort(),
    responder,
    world: realWorld,
    log: silentLog,
  });
  const query = encode({ type: 'query', id: 5, questions: [{ type: 'A', name: 'web.default.svc.cluster.local' }] });
  const udp = createSocket('udp4');
  const overUdp = new Promise<Buffer>((resolve) => udp.once('message', resolve));
  udp.send(query, server.port, '127.0.0.1');
  expect(decode(await overUdp).answers).toMatchObject([{ data: '10.96.0.10' }]);
  udp.close();
  const tcp = connect(server.port, '127.0.0.1');
  tcp.write(Buffer.concat([framed(query), framed(query)]));
  const answers: unknown[] = [];
  for await (const message of readFramed(tcp)) {
    answers.push(decode(Buffer.from(message)).answers?.length);
    if (answers.length === 2) break;
  }
  expect(answers).toEqual([1, 1]);
});

test.each([
  ['chat.example.org.default.svc.cluster.local', ['10.244.3.1']],
  ['pool.default.svc.cluster.local', ['10.244.3.2', '10.244.3.1']],
  ['laptop.default.svc.cluster.local', ['host.docker.internal', '192.0.2.7']],
  ['example.org.default.svc.cluster.local', 'no such name'],
  ['chat.example.org.other.svc.cluster.local', 'no such name'],
  ['chat.example.org', 'ask-others'],
])('aliases of Services exist within their namespace only: %s', (name, wanted) => {
  const own = new ClusterZone('cluster.local', { services: aliased }, '192.0.2.7');
  const answer = dnsAnswer(own, { name, type: 'A' }, (items) => items);
  const found =
    answer.kind !== 'own'
      ? answer.kind
      : answer.rcode === 3
        ? 'no such name'
        : answer.answers.map((each) => 'data' in each && each.data);
  expect(found).toEqual(wanted);
});

test('the target of an external alias is resolved over TCP after a truncated response', async () => {
  const truncating = {
    ask: async (message: Uint8Array, overTcp: boolean) =>
      overTcp ? await forwarder.ask(message, overTcp) : encode({ type: 'response', flags: 0x0200 }),
  } as unknown as DnsForwarder;
  const query = encode({ questions: [{ type: 'A', name: 'outside.default.svc.cluster.local' }] });
  const server = new DnsResponder({ zone: () => zone, forwarder: truncating, world: realWorld });
  const { answers } = decode(Buffer.from((await server.respond(query, false)) ?? []));
  expect(answers).toMatchObject([{ type: 'CNAME' }, { data: '192.0.2.80' }]);
});
