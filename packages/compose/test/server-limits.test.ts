import type { ConfigMap, Service } from '@berth/api';
import { dockerContainersOf, extraHostsOf } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { templateOf } from '../src/index.ts';

const names = (count: number, prefix: string) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** The keys are in the lines from 4 on. */
function converted(keys: object, more = '') {
  const lines = Object.entries(keys).map(([key, value]) => `    ${key}: ${JSON.stringify(value)}\n`);
  const result = convert(`services:\n  web:\n    image: web\n${lines.join('')}${more}`);
  return { ...result, ...templateOf(result.stack.services[0]?.workload ?? expect.unreachable()) };
}

test('every name without a value is unset, however many there are', () => {
  const { errors, metadata } = converted({ environment: names(500, 'OPTION_') });
  expect([errors, dockerContainersOf(metadata)['web']?.unset?.length]).toEqual([[], 500]);
});

test('extra hosts may have capitals, underscores and a final dot', () => {
  const hosts = ['DB.Example.:10.0.0.1', 'my_db:10.0.0.2', 'my_db6:[::1]', '*.test:host-gateway', 'Me:host-gateway'];
  const { errors, metadata = {}, spec, warnings } = converted({ extra_hosts: hosts });
  expect([...(spec?.hostAliases ?? []), ...extraHostsOf(metadata)]).toEqual([
    { ip: '10.0.0.1', hostnames: ['db.example'] },
    { ip: '10.0.0.2', hostnames: ['my_db'] },
    { ip: '::1', hostnames: ['my_db6'] },
  ]);
  expect(metadata.annotations?.['docker.berth.dev/host-gateway']).toBe('me');
  expect([errors, warnings]).toEqual([[], [expect.stringContaining('*.test is not a valid host name')]]);
});

test('empty DNS settings are left out, and a search domain may have capitals', () => {
  const { errors, spec } = converted({ dns: [''], dns_opt: [''], dns_search: ['Corp.LAN', ''] });
  expect([errors, spec?.dnsConfig]).toEqual([[], { searches: ['corp.lan'] }]);
});

test.each([
  [{ privileged: true, security_opt: ['no-new-privileges'] }, 'security_opt: ignored: a privileged'],
  [{ network_mode: 'host', ports: ['127.0.0.1:80:8080'] }, 'ignored: with network_mode: host'],
  [{ volumes: names(51, '/d') }, 'volumes: the service has 51 volumes'],
  [{ labels: { 'a..b/c': 'x' } }, 'is not a valid annotation key'],
])('%j is converted with a warning', (keys, warning) => {
  const { errors, warnings } = converted(keys);
  expect([errors, warnings]).toEqual([[], [expect.stringContaining(warning)]]);
});

test('a repeated port is opened once, and each unnumbered one gets a port of its own', () => {
  const { errors, spec } = converted({ ports: ['127.0.0.1:80:80', '127.0.0.1:80:80', '127.0.0.1::1001-1300'] });
  expect([errors, new Set(spec?.containers[0]?.ports?.map(({ hostPort }) => hostPort)).size]).toEqual([[], 301]);
  const counts = (last: number) =>
    converted({ ports: [`1-${last}`] }).stack.shared.flatMap((each) =>
      each.metadata.name?.includes('anywhere') ? (each as Service).spec.ports?.length : [],
    );
  expect([counts(100), counts(101)]).toEqual([[100], [50, 50, 1]]);
});

test('a config whose escapes would not fit into an object is stored as binary data', () => {
  const text = 'services: {web: {image: web, configs: [c]}}\nconfigs: {c: {file: c}}';
  const { binaryData } = convert({ 'compose.yaml': text, c: '"'.repeat(900_000) }).find<ConfigMap>('ConfigMap', 'c');
  expect(binaryData?.['c']).toHaveLength(1_200_000);
});

const others = names(101, 'd').map((name) => `  ${name}: {image: web}\n`);

test.each([
  [{ init: true, environment: names(4_001, 'A').map((each) => `${each}=`) }, '', /^\S+:5:5: .*4000/],
  [{ init: true, depends_on: names(101, 'd') }, others.join(''), /^\S+:5:5: .*at most 100 names, got 101/],
  [{ init: true, dns_search: names(33, 'd') }, '', /^\S+:5:5: .*more than 32/],
  [{ init: true, volumes: names(101, './d').map((each) => `${each}:/${each}`) }, '', /^\S+:5:5: .*the limit is 100/],
  [
    { environment: names(3, 'A').map((each) => `${each}=${'x'.repeat(90_000)}`) },
    '',
    /^\S+:2:3: .*the limit of 256 KiB; move large values/,
  ],
  [{ labels: { 'berth.dev/pin-image-digests': 'yes' } }, '', /^\S+:2:3: .*must be "true" or "false"/],
  [{ ulimits: { nofile: -2 } }, '', /^\S+:4:\d+: .*at least -1/],
  [{ configs: ['c'] }, `configs:\n  c: {content: ${'x'.repeat(1_100_000)}}`, /^\S+:6:3: configs\.c: .*1048576 bytes/],
])('the remaining limit %# is named with its line', (keys, more, error) => {
  expect(converted(keys, more).errors).toEqual([expect.stringMatching(error)]);
});

const servicesText = (all: readonly string[], keys = 'image: web') =>
  `services:\n${all.map((name) => `  ${name}: {${keys}}\n`).join('')}`;
const tooMany = (count: number) =>
  `expected at most 200 services in a stack, got ${count}; split it into several stacks`;

test('a stack may have 200 services, and an override of one is not a further service', () => {
  const texts = { 'compose.yaml': servicesText(names(200, 's')), 'more.yaml': servicesText(['s7']) };
  const { errors, stack } = convert(texts, { files: Object.keys(texts) });
  expect([errors, stack.services.length]).toEqual([[], 200]);
});

test('too many services are the only error, with their number and the first one beyond the limit', () => {
  const { errors } = convert(servicesText(names(2_000, 's'), 'unknown: 1, extends: {file: gone.yaml, service: a}'));
  expect(errors).toEqual([`compose.yaml:202:3: services.s200: ${tooMany(2_000)}`]);
});

test('the services of included files and of other profiles count too', () => {
  const included = names(300, 's').map((name) => [`${name}.yaml`, servicesText([name])]);
  const own = `include: [${included.map(([path]) => path)}]\n${servicesText(['tool'], 'image: a, profiles: [tools]')}`;
  const { errors } = convert({ 'compose.yaml': own, ...Object.fromEntries(included) });
  expect(errors).toEqual([`s199.yaml:2:3: services.s199: ${tooMany(301)}`]);
});
