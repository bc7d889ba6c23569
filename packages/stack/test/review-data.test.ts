import { convertedFromAnnotation, pendingConversion } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { objectsIn } from '../src/index.ts';
import { findingText } from '../src/review/findings.ts';
import { converted, releaseOf, reviewed, type Version } from './reviewed.ts';

const service = (mounts: string, more: object = {}) => ({
  image: 'a',
  volumes: mounts.split(' ').filter(Boolean),
  ...more,
});
const db = (mounts: string, more: object = {}, name = 'db'): Version => ({
  services: { [name]: service(mounts, more) },
});
const inSubpath = (subpath: string) =>
  db('', { volumes: [{ type: 'volume', source: 'old', target: '/data', volume: { subpath } }] });
const defining = (old: object): Version => ({ ...db('old:/data'), top: { volumes: { old } } });
const nfs = (path: string) => defining({ driver_opts: { type: 'nfs', o: 'addr=nas', device: `:${path}` } });
const remote = (mounts: string): Version => ({
  ...db(mounts),
  hasLocalNodes: false,
  texts: { 'site/index.html': 'a' },
});
const large = (mounts: string): Version => ({ ...remote(mounts), texts: { 'site/a': 'a'.repeat(2 ** 20 + 1) } });
const shared = { network_mode: 'service:a' };
const pg = '/var/lib/postgresql';
const images = {
  'pg:17': [`${pg}/data`],
  'pg:18': [pg],
  'pg:both': ['/logs', `${pg}/data`],
  'pg:moved': ['/logs', pg],
  'pg:none': [],
};
const postgres = (tag: string, mounts = `old:${pg}/data`, PGDATA?: string): Version => ({
  ...db(mounts, { image: `pg:${tag}`, environment: PGDATA ? { TZ: 'UTC', PGDATA } : { TZ: 'UTC' } }),
  images,
});
const built = (name: string, mounts: string) => db(mounts, { image: `berth.local/shop/${name}:1` }, name);
const two = (one: object, other: object): Version => ({ services: { ...one, ...other } });

test.each<[string, Version, Version, string]>([
  ['a volume with the name of its service', db('old:/data', {}, 'old'), db('new:/data', {}, 'old'), 'shop_new'],
  ['a renamed volume', db('old:/data'), db('new:/data'), 'shop_new'],
  ['another `name`', defining({}), defining({ name: 'second' }), 'second'],
  ['an external volume', defining({}), defining({ external: true, name: 'copy' }), 'copy'],
  ['exchanged volumes', db('old:/a other:/b'), db('other:/a old:/b'), 'shop_other shop_old'],
  ['a dropped volume', db('old:/data'), db(''), 'db:/data'],
  ['a tmpfs', db('old:/data'), db('', { tmpfs: '/data' }), 'db:/data'],
  ['another target', db('old:/data'), db('old:/date'), 'db:/data'],
  ['the parent as the target', db('old:/data/db'), db('old:/data'), 'shop_old/db'],
  ['a new volume within the data', db('old:/data'), db('old:/data new:/data/files'), 'shop_new'],
  ['a new directory within the data', db('old:/data'), db('old:/data /srv/a:/data/files'), '/srv/a'],
  ['another subpath', inSubpath('a'), inSubpath('b'), 'shop_old/b'],
  ['a volume that is only read', db('old:/data:ro'), db('new:/data:ro'), 'shop_new'],
  ['a named volume for an anonymous one', db('/data'), db('new:/data'), 'shop_new'],
  ['an anonymous volume for a named one', db('old:/data'), db('/data'), 'db:/data'],
  [
    'replicas for an anonymous volume',
    db('/data'),
    db('/data', { scale: 2 }),
    'db:/data file-danger:replica-volumes:db',
  ],
  ['another directory of the node', db('/srv/a:/data'), db('/srv/b:/data'), '/srv/b'],
  ['another directory of the project', db('./a:/data'), db('./b:/data'), './b'],
  ['another copied directory', remote('./site:/data'), remote('./b:/data'), './b'],
  ['an empty copy for a directory', remote('./a:/data'), remote('./a:/data:ro'), 'db:/data'],
  ['a copy for a volume', remote('old:/data'), remote('./site:/data:ro'), 'db:/data'],
  ['a database file', db('/srv/a.db:/app.db'), db('/srv/b.db:/app.db'), '/srv/b.db'],
  ['another NFS export', nfs('/a'), nfs('/b'), 'nas:/b'],
  ['a renamed service with a renamed volume', db('old:/data'), db('new:/data', {}, 'pg'), 'shop_new'],
  ['a renamed service with an anonymous volume', db('/data'), db('/data', {}, 'pg'), 'pg:/data'],
  ['a renamed service that keeps one of two', db('old:/a other:/b'), db('old:/a', {}, 'pg'), 'pg:/b'],
  ['a renamed service that is built', built('web', 'old:/data'), built('app', 'new:/data'), 'shop_new'],
  ['a fork of the database', db('old:/var/lib/mysql'), db('new:/var/lib/mysql', { image: 'b' }, 'maria'), 'shop_new'],
  ['an image whose VOLUME has moved', postgres('17'), postgres('18'), `db:${pg}`],
  ['an image without its VOLUME', postgres('17', ''), postgres('none', ''), `db:${pg}/data`],
  ['a new PGDATA', postgres('17'), postgres('17', undefined, `${pg}/data/pg`), 'shop_old/pg'],
  ['a removed PGDATA', postgres('none', undefined, `${pg}/data/pg`), postgres('none'), 'shop_old'],
  ['one of several directories', db('/srv/a:/a /srv/seafile:/b'), db('/srv/a:/a /srv/c:/b'), '/srv/c'],
  ['a directory at the parent of its target', db('./a:/data/db'), db('./a:/data'), './a/db'],
  ['a copied directory for another one', remote('./a:/data'), remote('./site:/data'), './site'],
  ['a copy for an NFS export', nfs('/a'), remote('./site:/data:ro'), 'db:/data'],
  [
    'a fork with a further volume',
    db('old:/var/lib/a other:/b'),
    db('new:/var/lib/a other:/b', { image: 'b' }, 'c'),
    'shop_new',
  ],
  ['an image with a further VOLUME that has moved', postgres('both'), postgres('moved'), `db:${pg}`],
  [
    'another volume and PGDATA',
    postgres('17', `old:${pg}/data other:/a`),
    postgres('17', `old:${pg}/data`, '/b'),
    'db:/a db:/b',
  ],
  [
    'another volume with the same PGDATA',
    postgres('17', undefined, `${pg}/data`),
    postgres('17', `new:${pg}/data`, `${pg}/data`),
    'shop_new',
  ],
  [
    'a service that shares a network',
    two({ a: service('old:/a') }, { b: service('other:/b', shared) }),
    two({ a: service('old:/a') }, { b: service('', shared) }),
    'b:/b',
  ],
  [
    'a renamed service beside a reader of its volume',
    db('old:/data'),
    two({ pg: service('new:/data') }, { b: service('old:/data', { image: 'b' }) }),
    'shop_new',
  ],
  [
    'a renamed service beside one that shares its volume',
    two({ a: service('old:/d') }, { b: service('old:/d') }),
    two({ a: service('old:/d') }, { c: service('new:/d') }),
    'shop_new',
  ],
  [
    'another command at the same path',
    db('old:/data', { command: 'a' }),
    db('new:/data', { command: 'b' }, 'cache'),
    '',
  ],
  ['`:ro` for large code', large('./site:/data'), large('./site:/data:ro'), ''],
  ['`:ro` for code on the node', db('./site:/data'), { ...remote('./code:/data:ro'), texts: { 'code/a': 'a' } }, ''],
  ['the same file', db('old:/data ./a:/a /srv/b:/b /c'), db('old:/data/ ./a:/a /srv/b:/b /c'), ''],
  [
    'a renamed key with the old name',
    db('old:/data'),
    { ...db('x:/data'), top: { volumes: { x: { name: 'shop_old' } } } },
    '',
  ],
  ['the parent of a directory', db('/srv/a/db:/data/db'), db('/srv/a:/data'), ''],
  ['the absolute path of a directory', db('./a:/data'), db('/srv/shop/a:/data'), ''],
  [
    'another entrypoint at the same path',
    db('old:/data', { entrypoint: 'a' }),
    db('new:/data', { entrypoint: 'b' }, 'cache'),
    '',
  ],
  [
    'the second of two similar services',
    two({ a: service('other:/d') }, { b: service('old:/d /srv/a:/a') }),
    db('old:/d', {}, 'c'),
    'c:/a',
  ],
  ['a first volume', db(''), db('new:/data'), ''],
  ['a further volume', db('old:/data'), db('old:/data new:/database'), ''],
  ['a config within the data', db('old:/data'), db('old:/data /srv/a:/data/a:ro', { tmpfs: '/data/tmp' }), ''],
  ['a volume for ephemeral data', db('/data', { scale: 2 }), db('new:/data'), ''],
  ['other code', db('/srv/1:/app:ro /srv/a:/a'), db('/srv/2:/app:ro /srv/a:/a'), ''],
  ['`:ro` for copied code', remote('./site:/data'), remote('./site:/data:ro'), ''],
  ['another configuration file', db('/srv/a.conf:/a /srv/Caddyfile:/b'), db('/srv/b.conf:/a'), ''],
  ['a renamed service', db('old:/data'), db('old:/data', {}, 'pg'), ''],
  ['a new service', db('old:/data'), two(db('old:/data').services, { pg: service('new:/data') }), ''],
  ['a removed service', two(db('old:/data').services, { pg: service('other:/data') }), db('old:/data'), ''],
  ['another program at the same path', db('old:/data'), db('new:/data', { image: 'b' }, 'cache'), ''],
  ['another program in /var/lib', db('old:/var/lib/a'), db('new:/var/lib/b', { image: 'b' }, 'cache'), ''],
  ['the same image for another job', db('old:/data'), db('new:/cache', {}, 'cache'), ''],
  [
    'a renamed service beside a new one',
    db('old:/data'),
    two({ test: service('new:/data') }, { pg: service('old:/data') }),
    '',
  ],
  [
    'two renamed services',
    two({ a: service('old:/d') }, { b: service('other:/d') }),
    two({ c: service('other:/d') }, { d: service('old:/d') }),
    '',
  ],
  ['an image with a further VOLUME', postgres('17'), postgres('both'), ''],
  ['a PGDATA that names the default', postgres('18', `old:${pg}`), postgres('18', `old:${pg}`, pg), ''],
])('%s', (_title, before, next, subjects) => {
  expect(reviewed(before, next).found.join(' ').replaceAll('other-data:', '')).toBe(subjects);
});

const textOf = (...versions: Parameters<typeof reviewed>) => reviewed(...versions).findings.map(findingText)[0];

test('a finding says what the path gets, where its data stays, and how to keep it', () => {
  const kept = 'Its data stays in the claim old. To keep using it, mount a volume with `name: shop_old`';
  expect(textOf(db('old:/data'), db('new:/data'))).toBe(`db gets an empty volume at /data. ${kept} at /data`);
  expect(textOf(inSubpath('a'), db(''))).toBe(`db gets no volume at /data. ${kept} and \`subpath: a\` at /data`);
  expect(textOf(db('old:/data other:/b'), db('other:/data'))).toContain(
    'db gets other data (the claim other) at /data',
  );
  expect(textOf(inSubpath('a'), inSubpath('b'))).toContain('other data (/b in the claim old)');
  expect(textOf(remote('old:/data'), remote('./site:/data'))).toContain('db gets other data');
  expect(textOf(db('/srv/a:/data'), db('/srv/b:/data', {}, 'pg'))).toBe(
    'pg gets other data (/srv/b) at /data. The data of the removed service db stays in /srv/a. To keep using it, mount `/srv/a` at /data',
  );
  expect(textOf(postgres('17'), postgres('18'))).toContain(
    `from ${pg}/data stays in the claim old. To keep using it, keep the image`,
  );
});

test('a deploy follows a project directory that has moved on its node, but a rollback would not', () => {
  const running = (objects: readonly object[]) => JSON.parse(JSON.stringify(objects).replaceAll('/srv/shop', '/gone'));
  const version = db('./a:/data');
  expect(reviewed(version, version, { running }).found).toEqual([]);
  expect(textOf(version, version, { running, returnsTo: releaseOf(version, 1) })).toContain('deploy the earlier code');
});

test('after the removal of a stack, an empty volume is doubtful while a kept one is not mounted', () => {
  const running = <T extends { kind: string }>(all: readonly T[]) =>
    all.filter(({ kind }) => kind === 'PersistentVolumeClaim');
  const found = (next: Version) => reviewed(db('old:/data other:/b'), next, { running }).found;
  expect(found(db('new:/data other:/b /srv/a:/a:ro', { tmpfs: '/t' }))).toEqual(['unmounted-data:shop_new']);
  expect([found(db('old:/data other:/b new:/c')), found(remote('./site:/data'))]).toEqual([[], []]);
  expect(textOf(db('old:/data'), db('new:/data'), { running })).toContain('mount a volume with `name: shop_old`');
  const foreign = (all: readonly never[]) => JSON.parse(JSON.stringify(running(all)).replaceAll(':"shop"', ':"blog"'));
  const unbound = (all: readonly never[]) => JSON.parse(JSON.stringify(running(all)).replaceAll('volumeName', 'x'));
  for (const each of [foreign, unbound])
    expect(reviewed(db('old:/data'), db('new:/data'), { running: each as never }).found).toEqual([]);
});

test.each([
  ['/srv/a', 'new', true],
  ['/srv/a', 'old', false],
  ['other', 'new', false],
])('a change from %s to the volume new is a conversion or not if %s waits for one', (source, waiting, expected) => {
  const next = db('old:/files new:/data');
  const annotations = { [convertedFromAnnotation]: pendingConversion };
  const objects = objectsIn(converted(next).stack).map((each) =>
    each.metadata.name === waiting ? { ...each, metadata: { ...each.metadata, annotations } } : each,
  );
  const { findings } = reviewed(db(`old:/files ${source}:/data`), next, { objects });
  expect(findings.map((each) => findingText(each).includes('becomes a volume'))).toEqual([expected]);
});

test.each([
  ['a new PGDATA beside that of the image', ['a', '/data'], ['a', '/data', '/data/pg'], 'shop_old/pg'],
  ['the same after a record of 0.6.0', ['a'], ['a', '/data', '/data/pg'], 'shop_old/pg'],
  ['the value of the image as PGDATA', ['a'], ['a', '/data/pg', '/data/pg'], ''],
  ['an image that moves its PGDATA', ['a', '/data/18'], ['b', '/data/19'], 'shop_old/19'],
  ['an image that keeps its PGDATA', ['a', '/data/18'], ['b', '/data/18'], ''],
  ['another image after a record of 0.6.0', ['a'], ['b', '/data/19'], ''],
])('%s', (_title, before, next, subject) => {
  const version = ([image, dataDirectory, PGDATA]) => ({
    services: { db: { image, volumes: ['old:/data'], environment: PGDATA && { PGDATA } } },
    images: { [image]: { dataDirectory } },
  });
  const { found } = reviewed(version(before), version(next));
  expect(found.join()).toBe(subject && `other-data:${subject}`);
});

test('the directory of another image says nothing about one that was recorded without its own', () => {
  const facts = { a: [`${pg}/data`], b: { volumes: [pg], dataDirectory: `${pg}/18` } };
  const found = (environment) =>
    reviewed(
      { ...db(`old:${pg}/data`), images: facts },
      { ...db(`old:${pg}/data`, { image: 'b', environment }), images: facts },
    ).found;
  for (const environment of [{}, { PGDATA: `${pg}/18` }])
    expect(found(environment)).toEqual([expect.stringMatching(/^other-data/)]);
});

test('an image that moves its PGDATA is found beside another one that shares its network', () => {
  const version = (dataDirectory) => ({
    ...two({ a: service('', { image: 'x' }) }, { db: service('old:/data', shared) }),
    images: { x: [], a: { dataDirectory } },
  });
  expect(reviewed(version('/data/18'), version('/data/19')).found).toContain('other-data:shop_old/19');
});

test('a directory that becomes a private read-only copy is code', () => {
  const next = remote('./site:/data:ro');
  const text = JSON.stringify(objectsIn(converted(next).stack));
  const objects = JSON.parse(text.replace('"configMap":{"name"', '"secret":{"secretName"'));
  expect(reviewed(db('/srv/site:/data'), next, { objects }).found).toEqual([]);
});
