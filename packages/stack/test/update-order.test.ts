import type { Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { convert, deployed } from '../../../test/support/compose/converted.ts';
import { converted, reviewed, type Version } from './reviewed.ts';

const program = { image: 'shop', restart: 'always' };
const site = { ...program, 'x-berth-host': { host: 'shop.test', port: 80 } };
const uploads = { volumes: ['old:/uploads'] };
const update = (update_config: object) => ({ deploy: { update_config } });
const hostPort = { ports: [{ target: 80, published: 80, mode: 'host' }] };
const top = { networks: { default: { ipam: { config: [{ subnet: '172.20.0.0/24' }] } } } };
const stackOf = (web: object, worker?: object): Version => ({ services: { web: { ...site, ...web }, worker }, top });
const built = (build: object | string) => ({ image: undefined, build, ...uploads });
const part = (subpath: string) => ({ volumes: [{ type: 'volume', source: 'old', target: '/a', volume: { subpath } }] });
const worker = { ...program, ...uploads };

function startsFirst({ metadata, spec }: Deployment): boolean {
  return (
    spec.strategy?.rollingUpdate?.maxUnavailable === 0 &&
    'docker.berth.dev/optional-surge' in (metadata.annotations ?? {})
  );
}

const webOf = (next: Version, before?: Version): Deployment =>
  converted(next, before && converted(before)).find('Deployment', 'web');
const notesOf = (next: Version, before?: Version): readonly string[] =>
  reviewed(before, next).findings.flatMap(({ code, message, remedy }) =>
    code === 'crash-outage' ? `${message}. ${remedy}` : [],
  );

test.each<[string, Version]>([
  ['no volume', stackOf({})],
  ['a published port', stackOf({ ports: ['8080:80'] })],
  ['a read-only volume and a socket', stackOf({ volumes: ['old:/a:ro', '/run/docker.sock:/run/docker.sock'] })],
  ['uploads that a worker shares', stackOf(uploads, worker)],
  ['a worker of the same build', stackOf(built('.'), { ...program, ...built({ context: '.', target: 'worker' }) })],
  ['a volume of several replicas', stackOf({ ...uploads, scale: 2 })],
  ['a preferred spread', stackOf({ deploy: { placement: { preferences: [{ spread: 'node.labels.rack' }] } } })],
  ['a failure action', stackOf(update({ failure_action: 'pause' }))],
])('a site with %s starts its new replica first, also in an update', (_case, file) => {
  expect([startsFirst(webOf(file)), startsFirst(webOf(file, file)), notesOf(file)]).toEqual([true, true, []]);
});

const ownVolume =
  /only one that writes to \/\w+\. If two replicas may write.*order: start-first.*failure_action: rollback/;

test.each<[string, Version, RegExp]>([
  ['a volume of its own', stackOf(uploads), ownVolume],
  [
    'a path of its node',
    stackOf({ volumes: ['/srv/data:/data'] }, { ...program, volumes: ['/srv/logs:/data'] }),
    ownVolume,
  ],
  ['a volume of its image', { ...stackOf({}, program), images: { shop: ['/data'] } }, ownVolume],
  ['a second volume of its own', stackOf({ volumes: ['old:/uploads', 'new:/db'] }, worker), /writes to \/db/],
  ['a backup program', stackOf(uploads, { ...worker, image: 'backup' }), ownVolume],
  ['another context', stackOf(built('.'), { ...program, ...built('backup') }), ownVolume],
  ['another Dockerfile', stackOf(built('.'), { ...program, ...built({ dockerfile: 'backup' }) }), ownVolume],
  ['a worker that only reads', stackOf(uploads, { ...program, volumes: ['old:/uploads:ro'] }), ownVolume],
  ['a worker in another directory', stackOf(part('a'), { ...program, ...part('b') }), ownVolume],
  ['a migration', stackOf(uploads, { ...worker, restart: 'no' }), ownVolume],
  ['what may be a script', stackOf(uploads, { ...worker, restart: undefined }), ownVolume],
  ['a worker without replicas', stackOf(uploads, { ...worker, scale: 0 }), ownVolume],
  ['a port of its node', stackOf(hostPort), /network of its node\. To always return.*failure_action: rollback/],
  ['the network of its node', stackOf({ network_mode: 'host' }), /network of its node/],
  ['a static address', stackOf({ networks: { default: { ipv4_address: '172.20.0.9' } } }), /static address/],
  ['a device', stackOf({ devices: ['/dev/ttyUSB0'] }), /device/],
  ['one replica per node', stackOf({ deploy: { placement: { max_replicas_per_node: 1 } } }), /max_replicas_per_node/],
])('a site with %s stops first, and its first deploy says so', (_case, file, note) => {
  expect([webOf(file).spec.strategy?.type, notesOf(file)]).toEqual(['Recreate', [expect.stringMatching(note)]]);
  expect(notesOf(file, file)).toEqual([]);
});

test('the file decides the order, and a service without a host name stops first', () => {
  const files = [
    stackOf(update({ order: 'stop-first' })),
    { services: { web: worker } },
    stackOf({ ...uploads, ...update({ failure_action: 'rollback' }) }),
  ];
  for (const file of files) expect([webOf(file).spec.strategy?.type, notesOf(file)]).toEqual(['Recreate', []]);
  const { metadata, spec } = webOf(stackOf({ ...uploads, ...update({ order: 'start-first' }) }));
  expect([
    spec.strategy?.rollingUpdate?.maxUnavailable,
    metadata.annotations?.['docker.berth.dev/optional-surge'],
  ]).toEqual([0, undefined]);
});

test('the static address of another service is no obstacle', () => {
  const fixed = { ...program, networks: { default: { ipv4_address: '172.20.0.9' } } };
  expect(startsFirst(webOf(stackOf({}, fixed)))).toBe(true);
});

test.each<[string, Version, Version]>([
  ['a volume that a worker begins to share', stackOf(uploads), stackOf(uploads, worker)],
  ['a volume that it gives up', stackOf(uploads, program), stackOf({}, worker)],
  ['a port of its node', stackOf(hostPort), stackOf({})],
  ['another mode', stackOf({ deploy: { mode: 'global' } }), stackOf({})],
])('a running replica with %s stops first', (_case, before, next) => {
  expect(webOf(next, before).spec.strategy?.type).toBe('Recreate');
});

test('a worker without `restart` shares a volume once it is seen running', () => {
  const { services, top: more } = stackOf(uploads, { ...worker, restart: undefined });
  const text = JSON.stringify({ services, volumes: { old: {} }, ...more });
  const { claims, workloads } = deployed(convert(text));
  const running = new Map([...workloads].map(([name, each]) => [name, { ...each, isRunning: true }]));
  expect(startsFirst(convert(text, { cluster: { claims, workloads: running } }).find('Deployment', 'web'))).toBe(true);
});

test('the note is repeated when a site gets a volume, or a service a host name', () => {
  for (const before of [stackOf({}), { services: { web: worker } }])
    expect(notesOf(stackOf(uploads), before)).toEqual([expect.stringMatching(ownVolume)]);
});

test('a global site, and a built program behind a proxy, get the lines that start them first', () => {
  const services = { proxy: { ...site, depends_on: ['app', 'cache'] }, app: { build: '.' }, cache: { image: 'redis' } };
  expect([...notesOf({ services }), ...notesOf(stackOf({ deploy: { mode: 'global' } }))]).toEqual([
    expect.stringMatching(/app has no host name of its own.*order: start-first/),
    expect.stringMatching(/web has `mode: global`.*order: start-first/),
  ]);
});

test('a healthy replica must stay up, and accept connections from the proxy', () => {
  const checked = { healthcheck: { test: 'true' } };
  const summary = (more: object) => {
    const { spec } = webOf(stackOf({ ...checked, ...more }));
    return [spec.minReadySeconds, spec.template.metadata?.annotations?.['docker.berth.dev/routed-ports']];
  };
  expect(summary({})).toEqual([5, 'web=80']);
  expect(summary(update({ monitor: '0s', failure_action: 'continue' }))).toEqual([undefined, undefined]);
});

test.each([{}, { test: 'true' }])('a long start period extends the deadline of the rollout, with %j', (check) => {
  const { spec } = webOf(stackOf({ healthcheck: { ...check, start_period: '20m' } }));
  expect(spec.progressDeadlineSeconds).toBeGreaterThan(1_200);
});

test('a worker without a host name, and a site that is a Job, keep their way of updating', () => {
  const job = { ...site, deploy: { mode: 'replicated-job' } };
  const { find } = converted({ services: { web: program, job } });
  expect(find<Deployment>('Deployment', 'web').spec.strategy?.type).toBe('Recreate');
  expect(find<Deployment>('Job', 'job').spec.strategy).toBeUndefined();
});

test('a port of the node counts for every container of the pod', () => {
  const file = stackOf(hostPort, { ...program, network_mode: 'service:web' });
  expect(webOf(file).spec.strategy?.type).toBe('Recreate');
});

test('a global site with a volume is told about that volume', () => {
  expect(notesOf(stackOf({ ...uploads, deploy: { mode: 'global' } }))).toEqual([expect.stringMatching(ownVolume)]);
});

test('replicas that hand over the data of their image stop first', () => {
  const before = stackOf({});
  const next = { ...before, images: { shop: ['/data'] } };
  expect(webOf(next, before).spec.strategy?.type).toBe('Recreate');
});
