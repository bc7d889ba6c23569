// One project in several checkouts, with real files: the place of its data must not depend on which of them deploys.

import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ApiObject, Secret } from '@berth/api';
import { hostDirectoriesAnnotation, hostDirectoriesOf } from '@berth/api/backup';
import { copyWritersOf } from '@berth/api/stack';
import { type ClusterFacts, loadProject, Problems, problemText, stackOf, templateOf } from '@berth/compose';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { deployed } from '../../../test/support/compose/converted.ts';
import { composeVolumeNames } from '../src/stack/compose-names.ts';
import { measure } from '../src/stack/directory-copies.ts';
import { projectFiles } from '../src/stack/stack-project.ts';

type Files = Readonly<Record<string, string>>;
type Cluster = Pick<ClusterFacts, 'workloads' | 'claims' | 'secrets'>;

let root: string;
let cluster: Cluster;
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'berth-checkouts-')));
  cluster = { workloads: new Map(), claims: new Map() };
});
afterEach(() => rmSync(root, { recursive: true }));

function write(checkout: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, checkout, name)), { recursive: true });
    writeFileSync(join(root, checkout, name), text);
  }
}

/** By service, its mounts. */
const fileOf = (services: Files, more = ''): string =>
  `services:\n${Object.entries(services)
    .map(([name, mounts]) => `  ${name}: {image: a, restart: always, volumes: [${mounts}], ${more}}`)
    .join('\n')}`;

/** Every checkout but `laptop` is on the node. */
function deploy(checkout: string, text: string, { hasStoredSettings = false } = {}) {
  write(checkout, { 'compose.yaml': text });
  const [problems, files, directory] = [new Problems(), projectFiles(undefined), join(root, checkout)];
  const environment = new Map(Object.entries({ PWD: directory, HOME: join(root, `home-${checkout}`) }));
  const project = loadProject({ files: [join(directory, 'compose.yaml')], environment }, files, problems);
  const stack = stackOf({
    ...{ stack: 'shop', namespace: 'shop', project, files, problems, hasStoredSettings, directory: '/nowhere' },
    hasLocalNodes: checkout !== 'laptop',
    cluster: { ...cluster, images: new Map(), outdatedNodes: new Set() },
  });
  const { claims, workloads } = deployed({ stack });
  const secrets = stack.shared.filter((each): each is Secret => each.kind === 'Secret');
  if (problems.errors.length === 0)
    cluster = {
      workloads,
      claims: new Map([...cluster.claims, ...claims]),
      secrets: new Map(secrets.map((each) => [each.metadata.name ?? '', each])),
    };
  const templates = stack.services.map(({ workload }) => templateOf(workload));
  const places = templates.flatMap(({ spec }) =>
    (spec?.containers[0]?.volumeMounts ?? []).map(({ name, subPath }) => {
      const { hostPath, persistentVolumeClaim } = spec?.volumes?.find((each) => each.name === name) ?? {};
      const claim = persistentVolumeClaim?.claimName.replace(/-[^-]+$/, '');
      return hostPath?.path.slice(root.length + 1) ?? (claim ? [claim, subPath ?? []].flat().join('/') : 'copy');
    }),
  );
  // As a node creates a missing path.
  if (checkout !== 'laptop')
    for (const place of places.filter((each) => each.startsWith(`${checkout}/`)))
      if (files.kindOf(join(root, place)) === undefined) mkdirSync(join(root, place), { recursive: true });
  const said = [...problems.errors, ...problems.warnings].map(problemText).join('\n').replaceAll(`${root}/`, '');
  return { places, templates, said, objects: [...stack.shared, ...stack.services.map(({ workload }) => workload)] };
}

function removeStack(): void {
  cluster = { workloads: new Map(), claims: cluster.claims };
}

/** Leaves the objects as 0.4.0 wrote them. */
function forgetRecords(): void {
  const plain = <T extends ApiObject>(object: T): T => {
    const kept = Object.entries(object.metadata.annotations ?? {}).filter(([key]) => !/project-paths|\/cop/.test(key));
    const directories = hostDirectoriesOf(object).filter((path) => !/\.sqlite$|rows$/.test(path));
    const list = hostDirectoriesOf(object).length > 0 && { [hostDirectoriesAnnotation]: JSON.stringify(directories) };
    return { ...object, metadata: { ...object.metadata, annotations: { ...Object.fromEntries(kept), ...list } } };
  };
  cluster = {
    ...cluster,
    workloads: new Map(
      [...cluster.workloads].map(([name, each]) => [name, { ...each, workload: plain(each.workload) }]),
    ),
    claims: new Map([...cluster.claims].map(([name, claim]) => [name, plain(claim)])),
  };
}

const listed = () =>
  [...new Set([...cluster.claims.values()].flatMap(hostDirectoriesOf))].map((path) => path.slice(root.length + 1));

describe.each([
  ['laptop', 'this version'],
  ['runner', 'this version'],
  ['laptop', '0.4.0'],
  ['runner', '0.4.0'],
])('a deploy from the %s, after one on the server by %s,', (checkout, version) => {
  const mounts = '"./data:/d", "./db.sqlite:/db"';
  function onServer(text = fileOf({ app: mounts })) {
    write('server', { 'data/rows': 'x', 'db.sqlite': 'x' });
    const first = deploy('server', text);
    const backups = listed();
    if (version === '0.4.0') forgetRecords();
    return { ...first, backups };
  }

  test.each([
    [mounts, ''],
    [mounts, 'x-berth-pin: false'],
    ['".:/app", "../shared:/s"', ''],
    ['{type: bind, source: ./db.sqlite, target: /db, bind: {create_host_path: false}}', ''],
    ['"$PWD/data:/d", "~/files:/f"', ''],
    ['"./certs:/c:ro"', ''],
  ])('changes no pod of %s %s, and is silent', (own, more) => {
    const text = fileOf({ app: own }, more);
    const first = onServer(text);
    if (!own.includes('.:')) write(checkout, { 'data/.gitkeep': '', 'certs/.gitkeep': '' });
    const second = deploy(checkout, text);
    expect([second.templates, listed()]).toEqual([first.templates, first.backups]);
    if (!own.includes('.:')) expect(second.said).toBe('');
    if (version !== '0.4.0') expect(second.objects).toEqual(first.objects);
  });

  test('keeps the data for renamed and new services, other targets, and nested and read-only mounts', () => {
    onServer();
    const text = fileOf({ web: '"./data:/other", "./db.sqlite:/x"', more: '"./data/a:/a", "./data:/d:ro"' });
    expect(deploy(checkout, text).places).toEqual(
      ['data', 'db.sqlite', 'data/a', 'data'].map((each) => `server/${each}`),
    );
  });

  test('keeps the data after rm', () => {
    onServer();
    removeStack();
    expect(deploy(checkout, fileOf({ app: mounts })).places).toEqual(['server/data', 'server/db.sqlite']);
    expect(listed()).toEqual(['server/data', 'server/db.sqlite']);
  });

  test('keeps a directory in its parent and in backups when the file mounts more or less of it', () => {
    onServer(fileOf({ app: '"./data/db:/d"' }));
    expect(deploy(checkout, fileOf({ app: '"./data/db:/d"', dump: '"./data:/d:ro"' })).places).toEqual([
      'server/data/db',
      'server/data',
    ]);
    expect(deploy(checkout, fileOf({ app: '"./data/db/17:/d"' })).places).toEqual(['server/data/db/17']);
    expect(listed()).toContain('server/data/db/17');
  });

  test('puts another directory into a claim', () => {
    onServer();
    expect(deploy(checkout, fileOf({ app: '"./other:/d", "./db.sqlite:/db"' })).places).toEqual([
      'dir-other',
      'server/db.sqlite',
    ]);
  });

  test('keeps a file at its absolute path, and sends a read-only one as a copy', () => {
    onServer();
    write(checkout, { 'db.sqlite': 'y' });
    const absolute = deploy(checkout, fileOf({ app: `"./data:/d", "${root}/server/db.sqlite:/db"` }));
    expect([absolute.said, absolute.places]).toEqual(['', ['server/data', 'server/db.sqlite']]);
    expect(deploy(checkout, fileOf({ app: '"./data:/d", "./db.sqlite:/db:ro"' })).places).toEqual([
      'server/data',
      'copy',
    ]);
  });

  test('keeps the directory of a restore into another namespace', () => {
    onServer(fileOf({ app: '"./data:/d"' }));
    const restored = <T>(entries: ReadonlyMap<string, T>) =>
      new Map<string, T>(
        JSON.parse(JSON.stringify([...entries]), (key, value) =>
          key === 'path' || key.endsWith('host-directories') ? value.replace('/data', '/data.copy-test') : value,
        ),
      );
    cluster = { workloads: restored(cluster.workloads), claims: restored(cluster.claims) };
    expect(deploy(checkout, fileOf({ app: '"./data:/d"' })).places).toEqual(['server/data.copy-test']);
  });
});

describe('on the server,', () => {
  const text = fileOf({ app: '"./data:/d"' });
  beforeEach(() => write('server', { 'data/rows': 'x' }));

  test('the services follow a checkout that was moved with its data', () => {
    deploy('server', text);
    renameSync(join(root, 'server'), join(root, 'moved'));
    expect(deploy('moved', text)).toMatchObject({
      places: ['moved/data'],
      said: expect.stringContaining('no longer exists'),
    });
    expect([deploy('laptop', text).places, listed()]).toEqual([['moved/data'], ['moved/data']]);
  });

  test('they stay while the earlier directory exists', () => {
    deploy('server', text);
    write('moved', { 'data/rows': 'x' });
    expect(deploy('moved', text)).toMatchObject({ places: ['server/data'] });
    renameSync(join(root, 'server/data'), join(root, 'server/old'));
    expect(deploy('moved', text).places).toEqual(['moved/data']);
  });

  test('a link to the checkout is the same checkout', () => {
    deploy('server', text);
    symlinkSync(join(root, 'server'), join(root, 'link'));
    expect(deploy('link', text)).toMatchObject({ places: ['server/data'], said: '' });
  });

  test('an absolute path that the user replaces with a relative one is not kept', () => {
    write('disk', { 'data/rows': 'x' });
    deploy('server', fileOf({ app: `"${root}/disk/data:/d"` }));
    expect(deploy('server', text).places).toEqual(['server/data']);
  });

  test('only the node can bring back a file that a removed stack of 0.4.0 had there', () => {
    const file = fileOf({ app: '"./data/rows:/d"' });
    deploy('server', file);
    forgetRecords();
    removeStack();
    expect(deploy('laptop', file).said).toContain('Deploy once from the project directory on that node');
    deploy('server', file);
    expect(deploy('laptop', file).places).toEqual(['server/data/rows']);
  });
});

describe('a read-only path', () => {
  const text = fileOf({ app: '"./site:/s:ro", "./app.conf:/c:ro", "./data:/d"' });
  const code = (page: string) => ({ 'site/index.html': page, 'app.conf': 'x' });

  test.each(['small', 'large'.repeat(2 ** 18)].map((page) => [page.length, page] as const))(
    'of %i bytes is the same copy from every checkout with stored settings, also from one that lacks it',
    (_, page) => {
      for (const checkout of ['server', 'laptop', 'runner']) write(checkout, code(page));
      chmodSync(join(root, 'laptop/site/index.html'), 0o600);
      chmodSync(join(root, 'runner/site'), 0o775);
      const first = deploy('server', text, { hasStoredSettings: true });
      expect(first.places).toEqual(['copy', 'copy', 'server/data']);
      for (const checkout of ['laptop', 'runner', 'server'])
        expect(deploy(checkout, text, { hasStoredSettings: true })).toMatchObject({ objects: first.objects, said: '' });
      expect(deploy('bare', text)).toMatchObject({
        objects: first.objects,
        said: expect.stringContaining('keep its deployed copy'),
      });
    },
  );

  test('is attached on the server until a checkout in another place sends it', () => {
    for (const checkout of ['server', 'runner']) write(checkout, code('x'));
    expect(deploy('server', text).places).toEqual(['server/site', 'server/app.conf', 'server/data']);
    expect(deploy('server', text, { hasStoredSettings: true }).places[0]).toBe('server/site');
    for (const checkout of ['runner', 'server'])
      expect(deploy(checkout, text).places).toEqual(['copy', 'copy', 'server/data']);
  });

  test('keeps the digest that 0.4.0 gave it', () => {
    write('laptop', { 'site/a': 'x' });
    const path = join(root, 'laptop/site');
    chmodSync(path, 0o700);
    chmodSync(join(path, 'a'), 0o600);
    expect([measure(path).digest, measure(path).hadDigest('e4ab191584d60165'), measure(path).hadDigest('0')]).toEqual([
      '48ec2a8b5736b956',
      true,
      false,
    ]);
  });
});

describe('a directory in a claim', () => {
  const text = fileOf({ app: '"./data:/d"' });
  const first = (files: Files = { 'data/a.conf': '1', 'data/sub/b': '1', 'data/c': '1' }) => {
    write('laptop', files);
    return deploy('laptop', text);
  };

  test('stays there from the server, and when the file mounts a part or the parent of it', () => {
    const { objects } = first();
    expect(deploy('server', text)).toMatchObject({ objects, said: '' });
    expect(deploy('server', fileOf({ app: '"./data/sub:/d"' })).places).toEqual(['dir-data/sub']);
    const withParent = deploy('laptop', fileOf({ app: '"./data:/d"', tool: '".:/p"' }));
    expect(withParent).toMatchObject({
      places: ['dir-data', 'dir'],
      said: expect.stringContaining('does not show it'),
    });
  });

  test('names the containers that write to it', () => {
    write('laptop', { 'data/sub/b': '1' });
    deploy('laptop', fileOf({ a: '"./data:/d"', b: '"./data/sub:/d"', c: '"./data:/d:ro"' }, 'user: www'));
    expect([...cluster.claims.values()].flatMap(({ metadata }) => copyWritersOf(metadata))).toEqual([
      { image: 'a', user: 'www' },
      { image: 'a', user: 'www', subPath: 'sub' },
    ]);
  });
});

// The expected names are those of `docker compose config`.
test.each<[string, Files, Files, readonly string[]]>([
  ['_-My.App v2', {}, {}, ['myappv2']],
  ['dir', { 'compose.override.yaml': 'name: My.Name' }, {}, ['myname']],
  ['dir', { 'compose.override.yaml': 'name: given', '.env': 'COMPOSE_PROJECT_NAME=file' }, {}, ['file']],
  ['dir', { '.env': 'COMPOSE_PROJECT_NAME=file' }, { COMPOSE_PROJECT_NAME: 'shell' }, ['shell']],
  ['dir', { '.env': 'COMPOSE_PROJECT_NAME=file' }, { COMPOSE_PROJECT_NAME: '' }, ['dir']],
  ['dir', {}, { PWD: 'link' }, ['link', 'dir']],
])('the project in %s with %j and %j has the volumes of %j', (checkout, files, shell, projects) => {
  const volumes = 'volumes: {Db.data: , own: {name: "$COMPOSE_PROJECT_NAME-x"}, outer: {external: true}}';
  write(checkout, { 'compose.yaml': `${fileOf({ app: '' })}\n${volumes}`, ...files });
  const directory = join(root, checkout);
  symlinkSync(directory, join(root, 'link'));
  const real = projectFiles(undefined);
  const port = {
    ...real,
    read: (path: string) => real.read(join(directory, path)),
    kindOf: (path: string) => real.kindOf(join(directory, path)),
  };
  const environment = new Map(Object.entries({ ...shell, PWD: join(root, shell['PWD'] ?? 'elsewhere') }));
  expect(Object.fromEntries(composeVolumeNames('shop', { directory, environment }, port))).toEqual({
    'shop_Db.data': projects.map((name) => `${name}_Db.data`),
    'shop-x': projects.map((name) => `${name}-x`),
    outer: projects.map(() => 'outer'),
  });
});
