import { type Deployment, hostnameLabel } from '@berth/api';
import { databaseKinds } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { convert, deployed } from '../../../test/support/compose/converted.ts';
import { storedDatabase } from '../src/convert/database-services.ts';

const target = '/var/lib/postgresql/data';
const server = (volume: unknown, more: object = {}) => ({
  ...{ image: 'postgres:17', restart: 'always', volumes: [volume] },
  ...more,
});
const below = (subpath: string) => ({ type: 'volume', source: 'data', target, volume: { subpath } });
const file = (services: object) => JSON.stringify({ services, volumes: { data: {}, other: {}, archive: {} } });
const data = `data:${target}`;
const healthcheck = { test: ['CMD', 'pg_isready'] };
const healthy = { pg: { condition: 'service_healthy' } };
const refusal = expect.stringMatching(/pg and reports would both run PostgreSQL.*Give reports a volume or directory/);

test.each([
  ['another command', data, server(data, { command: ['postgres', '-c', 'work_mem=64MB'] })],
  ['another tag', data, server(data, { image: 'postgres:18' })],
  ['a shell', data, server(data, { command: ['sh', '-c', 'sleep 5; exec postgres'] })],
  ['a host directory', `/srv/pg:${target}`, server(`/srv/pg:${target}`)],
  ['the same subdirectory', below('a'), server(below('a'))],
])('a second server with %s is refused', (_, volume, reports) => {
  expect(convert(file({ pg: server(volume), reports })).errors).toEqual([refusal]);
});

test.each([
  ['another volume', data, server(`other:${target}`)],
  ['another subdirectory', below('a'), server(below('ab'))],
  ['a read-only mount', data, server(`${data}:ro`)],
  ['a client that waits for the server', data, server(data, { command: ['psql'], depends_on: healthy })],
  ['an inactive profile', data, server(data, { profiles: ['reports'] })],
  ['no replica', data, server(data, { scale: 0 })],
  ['another kind of server', data, server('data:/data', { image: 'redis' })],
  ['an application around the files', `/srv/app/pg:${target}`, server('/srv/app:/app', { image: 'web' })],
])('a service with %s is accepted', (_, volume, reports) => {
  expect(convert(file({ pg: server(volume, { healthcheck }), reports })).errors).toEqual([]);
});

const nfs = { driver_opts: { type: 'nfs', o: 'addr=10.0.0.9', device: ':/pg' } };
const nfsFile = (services: object) => JSON.stringify({ services, volumes: { data: nfs } });
const script = { entrypoint: ['/scripts/report.sh'] };
const scriptRefusal = expect.stringMatching(/reports has the programs of PostgreSQL and can write.*add `:ro` to it/);

test('a script in the image of the server is refused, unless it can only read the files', () => {
  expect(convert(file({ pg: server(data), reports: server(data, script) })).errors).toEqual([scriptRefusal]);
  expect(convert(file({ pg: server(data), reports: server(`${data}:ro`, script) })).errors).toEqual([]);
});

test('waiting for the server does not help where the script can run on another node', () => {
  const services = { pg: server(data, { healthcheck }), reports: server(data, { ...script, depends_on: healthy }) };
  expect(convert(nfsFile(services)).errors).toEqual([scriptRefusal]);
});

test('a script may write the files of a server that locks them', () => {
  const pg = server('data:/var/lib/mysql', { image: 'mariadb' });
  expect(convert(file({ pg, reports: { ...pg, ...script } })).errors).toEqual([]);
});

test('two servers and a script may share an archive beside the data directories', () => {
  const archive = 'archive:/var/lib/postgresql/archive';
  const services = {
    pg: server(data, { volumes: [data, archive] }),
    standby: server(data, { volumes: [`other:${target}`, archive] }),
    upload: server(archive, script),
  };
  expect(convert(file(services)).errors).toEqual([]);
});

test.each([
  ['a database on NFS', true, nfsFile({ pg: server(data) })],
  ['an image of another name with its directory on NFS', true, nfsFile({ pg: server(data, { image: 'own' }) })],
  ['an application on NFS', false, nfsFile({ pg: server('data:/data', { image: 'own' }) })],
  ['a database on a volume of its node', false, file({ pg: server(data) })],
])('the pods of %s stay together on one node: %s', (_, isTogether, text) => {
  const term = { labelSelector: { matchLabels: { 'berth.dev/service': 'pg' } }, topologyKey: hostnameLabel };
  const { spec } = convert(text).find<Deployment>('Deployment', 'pg');
  const terms = spec?.template.spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  expect(terms).toMatchObject(isTogether ? [term] : []);
});

test('a server that completes before the database starts is accepted', () => {
  const pg = server(data, { depends_on: { init: { condition: 'service_completed_successfully' } } });
  const init = server(data, { restart: 'no', command: ['postgres', '--single'] });
  expect(convert(file({ pg, init })).errors).toEqual([]);
});

/** The errors of `next`, after a server was found in /data/pg in each of the `running` services. */
function errorsAfter(running: object, next: object): readonly string[] {
  const cluster = deployed(convert(file(running)));
  const found = { directory: '/data/pg', kind: databaseKinds[0] ?? expect.unreachable() };
  const workloads = new Map(
    [...(cluster.workloads ?? [])].map(([name, each]) => [
      name,
      { ...each, databases: [{ ...found, container: name }] },
    ]),
  );
  return convert(file(next), { cluster: { ...cluster, workloads } }).errors;
}

test('a new service is refused on the directory in which a running server was found', () => {
  const pg = server('data:/data');
  const reports = server('data:/data', { command: ['postgres', '-c', 'work_mem=64MB'] });
  expect(errorsAfter({ pg }, { pg, reports })).toEqual([refusal]);
});

test('a client is accepted although its entry point has once run a server', () => {
  const dump = server('data:/data', { command: ['pg_dump'], depends_on: healthy });
  const services = { pg: server('data:/data', { healthcheck }), dump };
  expect(errorsAfter(services, services)).toEqual([]);
});

test('a service is refused although it waits for the completion of a third one', () => {
  const reports = server(data, { depends_on: { init: { condition: 'service_completed_successfully' } } });
  expect(convert(file({ pg: server(data), reports, init: { image: 'init' } })).errors).toEqual([refusal]);
});

test('a second server is refused on any of the volumes below the directory of the first', () => {
  const [own, shared] = ['other:/var/lib/postgresql/17', 'data:/var/lib/postgresql/18'];
  const services = { pg: server(own, { volumes: [own, shared] }), reports: server('data:/data') };
  expect(convert(file(services)).errors).toEqual([refusal]);
});

test('waiting for the server does not help if only one of its volumes is on NFS', () => {
  const volumes = ['other:/var/lib/postgresql/17', 'data:/var/lib/postgresql/18'];
  const services = {
    pg: server(data, { volumes, healthcheck }),
    reports: server(data, { ...script, volumes, depends_on: healthy }),
  };
  expect(convert(JSON.stringify({ services, volumes: { data: nfs, other: {} } })).errors).toEqual([scriptRefusal]);
});

test('waiting for the server does not help if it keeps its data in memory', () => {
  const pg = server('data:/data', { image: 'redis', healthcheck });
  const reports = server('data:/data', { image: 'redis', ...script, depends_on: healthy });
  expect(convert(file({ pg, reports })).errors).toEqual([expect.stringContaining('has the programs of Redis')]);
});

test('two servers may share a volume outside their data directories', () => {
  const services = { pg: server('archive:/archive'), reports: server('archive:/archive') };
  expect(convert(file(services)).errors).toEqual([]);
});

test('a new service is refused if it has the image of a server that was found, or names its program', () => {
  const pg = server('data:/data', { image: 'own' });
  expect(errorsAfter({ pg }, { pg, reports: pg })).toEqual([refusal]);
  const reports = server('data:/data', { image: 'tools', command: ['postgres'] });
  expect(errorsAfter({ pg }, { pg, reports })).toEqual([refusal]);
});

test('the database of a pod is the first server that has its files on a volume', () => {
  const containers = ['proxy', 'pg', 'standby'].map((name) => ({
    ...{ name, image: 'own' },
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  }));
  const spec = { containers, volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] };
  const kind = databaseKinds[0] ?? expect.unreachable();
  const measured = [
    { container: 'proxy', kind, directory: '/tmp/pg' },
    { container: 'pg', kind, directory: '/data/pg' },
    { container: 'standby', kind, directory: '/data/standby' },
  ];
  expect(storedDatabase({ spec }, measured)).toMatchObject({ container: 'pg', directory: '/data/pg' });
});
