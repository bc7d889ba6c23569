import { describe, expect, test } from 'vitest';
import { inputsOf, type ReleaseInputs } from '../src/records/release-inputs.ts';
import type { CheckoutFacts } from '../src/review/comparison.ts';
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
    .found.filter((each) => !each.startsWith('other-inputs'))
    .join(' ');
const [lostHost, lost, removed] = ['lost-host:a.test', 'lost-protection:a.test', 'removed-protection:a.test'];

test.each<[string, Version, Version, string]>([
  ...['x-berth-hosts', 'x-bert-host', 'x-bert-hosts', 'x-berth-domain'].map(
    (typo): [string, Version, Version, string] => [typo, site, web({ [typo]: 'a.test' }), lostHost],
  ),
  ...['deploy', 'environment', 'labels'].map((parent): [string, Version, Version, string] => [
    `the key within ${parent}`,
    site,
    web({ [parent]: { [key]: 'a.test' } }),
    lostHost,
  ]),
  ['a mistyped label', routed(''), web({ labels: ['traefik.http.router.web.rule=Host(`a.test`)'] }), lostHost],
  ['an unset variable', site, web({ [key]: '${SUB}b.test' }), lostHost],
  ['an empty variable', site, web({ [key]: '${SUB}b.test' }, { SUB: '' }), lostHost],
  [
    'a default for a lost variable',
    web({ [key]: '$HOST' }, { HOST: 'a.test' }),
    web({ [key]: '${HOST:-b.test}' }),
    lostHost,
  ],
  ['a password beside a typo', web({ [key]: guarded() }), web({ [key]: 'a.test', 'x-berth-auth': 1 }), lost],
  ['an emptied middleware', routed('$USE', { USE: 'office' }), routed('$USE'), lost],
  [
    'an unset variable of the second service',
    web({ [key]: 'b.test' }, {}, { [key]: 'a.test' }),
    web({ [key]: 'b.test' }, {}, { [key]: '${SUB}c.test' }),
    lostHost,
  ],
  [
    'HTTPS for one of two hosts',
    web({ [key]: ['a.test', 'b.test'] }),
    web({ [key]: [{ host: 'a.test', https: false }, 'b.test'] }),
    removed,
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
  ['a removed host', site, web(), ''],
  ['a removed host beside an unrelated extension', site, web({ 'x-bert-model': 1, environment: { A: '$A' } }), ''],
  ['a variable of another service', web({ [key]: 'a.test' }, {}, {}), web({}, {}, { [key]: '${SUB}b.test' }), ''],
  ['a default that was always used', web({ [key]: ['a.test', '${B:-b.test}'] }), web({ [key]: '${B:-b.test}' }), ''],
  ['a changed variable', web({ [key]: '$HOST' }, { HOST: 'a.test' }), web({ [key]: '$HOST' }, { HOST: 'b.test' }), ''],
  ['a typo that removes nothing', site, web({ [key]: 'a.test', 'x-berth-backups': 1 }), ''],
  ['a host that moves to another service', site, web({ 'x-berth-x': 1 }, {}, { [key]: 'a.test' }), ''],
  ['a removed password', web({ [key]: guarded() }), site, removed],
  [
    'a protected path that falls to the open site',
    web({ [key]: ['a.test', guarded('/admin')] }),
    site,
    `${removed}/admin`,
  ],
  [
    'an open path in a protected site',
    web({ [key]: guarded() }),
    web({ [key]: [guarded(), { ...guarded('/api'), basic_auth: false }] }),
    `${removed}/api`,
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
  ['a removed site with a password', web({ [key]: guarded() }), web(), ''],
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
  const [asked, refused] = ['other-inputs:1', `other-inputs:1 ${lostHost} opened-port:8080`];

  test.each<[string, Situation, string]>([
    ['the same inputs', using({}, {}), ''],
    ['forgotten files', using(production, {}), refused],
    ['chosen files', using(production, { isChosen: true }), asked],
    ['an environment file for forgotten files', using(production, prodEnv), refused],
    ['a forgotten environment file', using(prodEnv, { envFiles: ['.env'] }), refused],
    ['a chosen environment file', using({}, prodEnv), asked],
    ['new settings', using(prodEnv, stored), asked],
    ['imported settings', using(prodEnv, stored, { imported: ['prod.env'] }), ''],
    ['imported settings and a further file', using({}, { ...stored, ...prodEnv }), asked],
    [
      'settings without their further file',
      using({ ...stored, ...prodEnv }, stored, { imported: ['prod.env'] }),
      asked,
    ],
    ['an imported file without settings', using(prodEnv, {}, { imported: ['prod.env'] }), refused],
    [
      'settings that lack a file',
      using({ envFiles: ['a.env', 'prod.env'] }, stored, { imported: ['prod.env'] }),
      asked,
    ],
    ['a forgotten profile', using({ profiles: ['a'] }, {}), refused],
    ['a chosen profile', using({}, { profiles: ['a'] }, { namesProfiles: true }), asked],
    ['a profile for a forgotten environment file', using(prodEnv, {}, { namesProfiles: true }), refused],
    ['no record', using(undefined, {}), lostHost],
    ['no record, and an override file', using(undefined, override), `${lostHost} opened-port:8080`],
    ['no record, and chosen files', using(undefined, { ...override, isChosen: true }), ''],
    ['no record, and first settings', using(undefined, { ...stored, isChosen: true }), `${lostHost} opened-port:8080`],
    ['the dashboard', { checkout: false }, ''],
  ])('%s', (_title, situation, found) => {
    expect(reviewed(site, published, situation).found.join(' ')).toBe(found);
  });

  test('the message names each difference, and the ports', () => {
    const situation = using({ files: ['-'], variables: ['A', 'B'], ...stored }, { variables: ['B'] });
    const { inputs } = situation.checkout as CheckoutFacts;
    const having = { ...situation, checkout: { inputs: { ...inputs, wants: () => true } } };
    expect(
      reviewed(web({ [key]: guarded() }), web({ [key]: 'a.test', ports: ['81:80'] }), having).findings.map(
        ({ message }) => message,
      ),
    ).toEqual([
      'the inputs of this deploy differ from those of release 1: Compose files: compose.yaml (before: standard input); environment files: none (before: stored settings); variables that are no longer set: A',
      'a.test would be served without its password',
      'these ports would open, also through a firewall on the machine: port 81 of web',
    ]);
    expect(foundIn(undefined, published, using(production, {}))).toBe('opened-port:8080');
    expect(reviewed(site, site, using(production, {})).findings).toHaveLength(1);
  });

  test('a port opens only if its number and protocol were not published at that address', () => {
    const opened = (before: string, next: string) =>
      foundIn(web({ ports: [before] }), web({}, {}, { ports: [next] }), using(production, {}));
    const same = [
      opened('80:80', '80:81'),
      opened('80:80', '127.0.0.1:80:80'),
      opened('127.0.0.1:80:80', '127.0.0.1:80:80'),
      opened('80', '80'),
    ];
    expect(same).toEqual(['', '', '', '']);
    expect([opened('80:80', '80:80/udp'), opened('127.0.0.1:80:80', '80:80'), opened('80:80', '80')]).toEqual(
      ['80/udp', '80', 'any-80'].map((number) => `opened-port:${number}`),
    );
  });

  test('a new stack is doubtful if an override file that nobody has chosen opens a port', () => {
    const first = (present: object) => foundIn(undefined, published, { ...using({}, present), releases: [] });
    const others = [{}, { ...override, isChosen: true }, { ...override, ...stored }];
    expect([first(override), ...others.map(first)]).toEqual(['development-files:8080', '', '', '']);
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
  ['a', '5432:5432', '5432:5432', ''],
])('a database port of the image %s that changes from "%s" to "%s"', (image, before, next, number) => {
  const found = foundIn(before ? web({ image, ports: [before] }) : undefined, web({ image, ports: [next] }));
  expect(found).toBe(number && `database-port:${number}`);
});
