import { describe, expect, test } from 'vitest';
import { inputsOf, type ReleaseInputs } from '../src/records/release-inputs.ts';
import { findingText } from '../src/review/findings.ts';
import { converted, releaseOf, reviewed, type Situation, type Version } from './reviewed.ts';

const secrets = { secrets: { password: { file: 'password' } } };
const web = (more: object = {}, variables: Record<string, string> = {}, api?: object): Version => ({
  services: { web: { image: 'a', expose: [80], ...more }, ...(api && { api: { image: 'b', ...api } }) },
  top: secrets,
  cryptography: { nowMs: 0, hashPassword: () => 'hash', readKeyPair: () => '' },
  texts: { password: 'hunter2' },
  variables,
});
const key = 'x-berth-host';
const site = web({ [key]: 'a.test' });
const login = { user: 'team', secret: 'password' };
const guarded = (path = '/') => ({ host: 'a.test', path, basic_auth: login });
const open = (path: string) => ({ host: 'a.test', path, basic_auth: false });
const rule = 'traefik.http.routers.web.rule';
const routed = (middlewares: string, variables = {}, more = {}) => {
  const labels = {
    [rule]: 'Host(`a.test`)',
    'traefik.http.routers.web.middlewares': middlewares,
    'traefik.http.middlewares.office.ipallowlist.sourcerange': '10.0.0.0/8',
    'traefik.http.middlewares.old.ipwhitelist.sourcerange': '10.0.0.0/8',
    'traefik.http.middlewares.sso.forwardauth.address': 'http://sso',
    'traefik.http.middlewares.users.basicauth.users': 'a:{SHA}b',
    'traefik.http.middlewares.all.chain.middlewares': 'zip,sso',
    'traefik.http.middlewares.zip.compress': 'true',
  };
  return web({ deploy: { labels: { ...labels, ...more } } }, variables);
};
const foundIn = (...versions: Parameters<typeof reviewed>) =>
  reviewed(...versions)
    .found.filter((each) => !/^(?:other-inputs|new-inputs|lost-variable|file-danger)/.test(each))
    .join(' ');
const [lostHost, lost] = ['lost-host:a.test', 'lost-protection:a.test'];

test.each<[string, Version, Version, string]>([
  ['a mistyped key', site, web({ 'x-berth-hosts': 'a.test' }), lostHost],
  ['a mistyped label', routed(''), web({ labels: ['traefik.http.router.web.rule=Host(`a.test`)'] }), lostHost],
  ['an unset variable', site, web({ [key]: '${SUB}b.test' }), lostHost],
  ['an emptied middleware', routed('$USE', { USE: 'office' }), routed('$USE'), lost],
  [
    'HTTPS for one of two hosts',
    web({ [key]: ['a.test', 'b.test'] }),
    web({ [key]: [{ host: 'a.test', https: false }, 'b.test'] }),
    lost,
  ],
  ['a route for every host', routed('', {}, { [rule]: 'PathPrefix(`/`)' }), web({ 'x-berth-x': 1 }), ''],
  [
    'a chain that contains itself',
    routed('all', {}, { 'traefik.http.middlewares.all.chain.middlewares': 'all' }),
    routed(''),
    '',
  ],
  ['a route that no longer needs Berth', routed('', {}, { [rule]: 'Host(`a.test`) && Method(`GET`)' }), routed(''), ''],
  [
    'a path below an open one',
    web({ [key]: [guarded(), open('/a')] }),
    web({ [key]: [guarded(), open('/a'), open('/a/b')] }),
    '',
  ],
  ['a removed host', site, web(), lostHost],
  ['a typo that removes nothing', site, web({ [key]: 'a.test', 'x-berth-backups': 1 }), ''],
  ['a host that moves to another service', site, web({ 'x-berth-x': 1 }, {}, { [key]: 'a.test' }), ''],
  ['a removed password', web({ [key]: guarded() }), site, lost],
  [
    'a protected path that falls to the open site',
    web({ [key]: ['a.test', guarded('/admin')] }),
    site,
    `${lost}/admin`,
  ],
  [
    'an open path in a protected site',
    web({ [key]: guarded() }),
    web({ [key]: [guarded(), { ...guarded('/api'), basic_auth: false }] }),
    `${lost}/api`,
  ],
  [
    'a password that moves to the whole site',
    web({ [key]: ['a.test', guarded('/admin')] }),
    web({ [key]: guarded() }),
    '',
  ],
  [
    'a path that begins like a protected one',
    web({ [key]: ['a.test', guarded('/a')] }),
    web({ [key]: ['a.test', guarded('/a'), { host: 'a.test', path: '/ab' }] }),
    '',
  ],
  ['a removed site with a password', web({ [key]: guarded() }), web(), lostHost],
  ['a removed compression', routed('zip,sso'), routed('all'), ''],
  [
    'a router that refuses every request',
    routed('sso'),
    routed('sso', {}, { 'traefik.http.routers.web.unknown': 'a' }),
    '',
  ],
])('%s', (_title, before, next, found) => {
  expect(foundIn(before, next)).toBe(found);
});

test.each<[Version, Version, string]>([
  [site, web({ [key]: { host: 'a.test', https: false } }), 'HTTPS'],
  [routed('office'), routed(''), 'source range'],
  [routed('old'), routed(''), 'source range'],
  [routed('users'), routed(''), 'password'],
  [routed('all'), routed('zip'), 'login'],
  [routed('auth@file'), routed(''), 'middleware auth@file'],
])('a protection that comes or goes is a change (%#)', (having, lacking, protection) => {
  const subject = `${protection} of a.test`;
  expect(reviewed(having, lacking).changes).toContainEqual({ action: 'removed', subject });
  expect(reviewed(lacking, having).changes).toContainEqual({ action: 'added', subject });
});

test('a host name may go if only failed releases had it', () => {
  const after = (...releases) => foundIn(site, web(), { releases });
  const [failed, earlier] = [releaseOf(site, 2, { result: 'failed' }), releaseOf(web(), 1)];
  expect([after(failed), after(earlier, failed, failed)]).toEqual(['', '']);
  const others = [
    [],
    [earlier],
    [releaseOf(site, 1), failed],
    [{ ...earlier, content: undefined }, failed],
    [earlier, failed, earlier],
  ];
  expect(others.map((each) => after(...each))).toEqual(Array(5).fill(lostHost));
});

test.each([
  ['80:80', '80:81', ''],
  ['80:80', '127.0.0.1:80:80', ''],
  ['127.0.0.1:80:80', '127.0.0.2:80:80', ''],
  ['127.0.0.1:80:80', '81:80', ''],
  ['127.0.0.1:80:80', '80:80/udp', ''],
  ['10.0.0.1:80:80', '10.0.0.2:80:80', ''],
  ['127.0.0.1:80:80', '80:80', 'opened-port:80'],
  ['127.0.0.1:80:80', '10.0.0.1:80:80', 'opened-port:80'],
  ['10.0.0.1:80:80', '80:80', 'opened-port:80'],
  ['10.0.0.1:80:80', '10.0.0.1:80:80', ''],
])('a port that changes from %s to %s', (before, next, found) => {
  expect(foundIn(web({ ports: [before] }), web({}, {}, { ports: [next] }))).toBe(found);
});

describe('other inputs', () => {
  const published = web({ ports: ['8080:80'] });
  const usual = { files: ['compose.yaml'], isChosen: false };
  /** `earlier` is undefined for a release without recorded inputs. */
  function using(earlier: Partial<ReleaseInputs> | undefined, present: Partial<ReleaseInputs>, more = {}): Situation {
    const inputs = inputsOf(converted(site).conversion.project, String);
    const release = releaseOf(site, 1, { inputs: earlier && { ...inputs.recorded, ...earlier } });
    const { imported = [], ...rest } = more as { imported?: string[] };
    return {
      releases: [release],
      checkout: { inputs: { ...inputs, imported, recorded: { ...inputs.recorded, ...usual, ...present } }, ...rest },
    };
  }
  const production = { files: ['compose.yaml', 'prod.yaml'] };
  const override = { files: ['compose.yaml', 'compose.override.yaml'] };
  const prodEnv = { envFiles: ['prod.env'] };
  const stored = { hasStoredSettings: true };
  const [stops, informs] = ['other-inputs:1', 'new-inputs:1'];
  const chosen = (...files) => ({ files, isChosen: true });

  test.each<[string, Situation, string]>([
    ['the same inputs', using({}, {}), ''],
    ['forgotten files', using(production, {}), stops],
    ['a chosen file that lacks the other', using(production, { isChosen: true }), stops],
    ['a further file', using({}, production), informs],
    ['a new override file', using({}, override), stops],
    ['a chosen override file', using({}, { ...override, isChosen: true }), informs],
    ['an override file of the settings', using(stored, { ...override, ...stored }), informs],
    ['the same override file', using(override, { files: [...override.files, 'more.yaml'] }), informs],
    ['a forgotten environment file', using(prodEnv, { envFiles: ['.env'] }), stops],
    ['a chosen environment file', using({}, prodEnv), informs],
    ['another temporary file', using({ envFiles: ['/tmp/a'] }, { envFiles: ['/tmp/b'] }), informs],
    ['one of two temporary files', using({ envFiles: ['/tmp/a', '/tmp/b'] }, { envFiles: ['/tmp/b'] }), stops],
    ['the checkout for a temporary file', using({ envFiles: ['/tmp/a'] }, { envFiles: ['.env'] }), stops],
    ['the same file from above', using({}, chosen('app/compose.yaml')), informs],
    ['another chosen file', using({}, chosen('prod.yaml')), stops],
    ['a file of another directory', using({}, { files: ['app/compose.yaml'] }), stops],
    ['new settings', using(prodEnv, stored), stops],
    ['imported settings', using(prodEnv, stored, { imported: ['prod.env'] }), ''],
    ['imported settings and a further file', using({}, { ...stored, ...prodEnv }), informs],
    [
      'settings without their further file',
      using({ ...stored, ...prodEnv }, stored, { imported: ['prod.env'] }),
      stops,
    ],
    ['an imported file without settings', using(prodEnv, {}, { imported: ['prod.env'] }), stops],
    [
      'settings that lack a file',
      using({ envFiles: ['a.env', 'prod.env'] }, stored, { imported: ['prod.env'] }),
      stops,
    ],
    ['another profile', using({ profiles: ['a'] }, {}), informs],
    ['no record', using(undefined, {}), ''],
    ['the dashboard', { checkout: false }, ''],
  ])('%s', (_title, situation, found) => {
    expect(reviewed(site, site, situation).found.join(' ')).toBe(found);
  });

  test('the message names each difference', () => {
    expect(reviewed(site, site, using({ files: ['-'], ...stored }, {})).findings.map(({ message }) => message)).toEqual(
      [
        'the inputs of this deploy differ from those of release 1: Compose files: compose.yaml (before: standard input); environment files: none (before: stored settings)',
      ],
    );
  });

  test('without recorded inputs, an override file that nobody has chosen may open no port', () => {
    const first = (present: object, next = published) => foundIn(undefined, next, using(undefined, present));
    const others = [{}, { ...override, isChosen: true }, { ...override, ...stored }].map((each) => first(each));
    const local = first(override, web({ ports: ['127.0.0.1:8080:80'] }));
    const known = foundIn(undefined, published, using(override, override));
    expect([first(override), ...others, local, known]).toEqual([
      'development-files:compose.override.yaml',
      '',
      '',
      '',
      '',
      '',
    ]);
  });

  test('first settings must give the services, mounts and values that run', () => {
    const before = {
      ...web({ environment: { A: '1', B: '2', C: '' }, volumes: ['/a:/a:ro', '/b:/b:ro'] }, {}, {}),
      images: { a: ['/image'] },
    };
    const next = web({ environment: { A: '1', B: '1', C: '', D: '2' }, volumes: ['/a:/a:ro'], image: 'c' });
    const plain = { ...next, images: { c: [] } };
    const texts = (present: object) =>
      reviewed(before, plain, using(undefined, present)).findings.map(findingText).join();
    expect(texts(stored)).toContain('lost: the mount /b of web, the value of B in web, the service api.');
    expect(texts({})).not.toContain('incomplete');
  });
});

test.each<[string, string, string, string]>([
  ['a', '', '15432:5432', '15432'],
  ['a', '127.0.0.1:5432:5432', '5432:5432', '5432'],
  ['a', '', '10.0.0.1:6379:6379', '6379'],
  ['a', '', '3306', 'any-3306'],
  ['a', '81:80', '81:5432', '81'],
  ['bitnami/redis:7', '', '7000:7000', '7000'],
  ['mongo-express', '', '8081:8081', ''],
  ['a', '', '127.0.0.1:5432:5432', ''],
  ['a', '5432:5432', '5432:5432', '5432'],
])('a database port of the image %s that changes from "%s" to "%s"', (image, before, next, number) => {
  const found = foundIn(before ? web({ image, ports: [before] }) : undefined, web({ image, ports: [next] }));
  expect(found).toBe(number && `database-port:${number}`);
});

test('a plan without files asks only about a database port that it opens', () => {
  const database = web({ ports: ['5432:5432'] });
  expect([database, web()].map((before) => foundIn(before, database, { files: undefined }))).toEqual([
    '',
    'database-port:5432',
  ]);
});

test('a port that opens beside that of a database is a finding of its own', () => {
  const found = foundIn(web({ ports: ['127.0.0.1:80:80'] }), web({ ports: ['80:80', '5432:5432'] }));
  expect(found).toBe('database-port:5432 opened-port:80');
});

test('the host name of a stopped service may go', () => {
  const metadata = { name: 'web', annotations: { 'berth.dev/stopped': '1' } };
  const stop = (each) =>
    each.kind === 'Deployment' ? { ...each, metadata, spec: { ...each.spec, replicas: 0 } } : each;
  expect(foundIn(site, web(), { running: (all) => all.map(stop) })).toBe('');
});

test('a plan without files does not ask about a database port that stays at its address, or gets one', () => {
  const at = (address) => web({ ports: [`${address}5432:5432`] });
  const found = ['', '10.0.0.1:'].map((address) => foundIn(at(address), at('10.0.0.1:'), { files: undefined }));
  expect(found).toEqual(['', '']);
});
