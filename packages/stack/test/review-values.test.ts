import { expect, test } from 'vitest';
import { fileValues } from '../../compose/src/convert/file-facts.ts';
import { objectsIn } from '../src/index.ts';
import { rememberedAcceptances } from '../src/review/acceptances.ts';
import { earlierSecrets } from '../src/review/rollback-findings.ts';
import { textsAt } from '../src/review/value-findings.ts';
import { converted, releaseOf, reviewed } from './reviewed.ts';

const web = (more, env, top = {}) => ({
  services: { web: { image: 'a', ...more } },
  texts: env === undefined ? {} : { '.env': env },
  top,
});
const uses = (text, env) => web({ environment: { A: text } }, env);
const withFile = (env) => web({ env_file: '.env' }, env);
const foundIn = (code, ...versions) =>
  reviewed(...versions)
    .found.filter((each) => each.startsWith(code))
    .map((each) => each.slice(code.length + 1))
    .join(' ');

test.each([
  ['a missing file', uses('$KEY', 'KEY=live'), uses('$KEY'), 'A'],
  ['an empty value', uses('$KEY', 'KEY=live'), uses('$KEY', 'KEY='), 'A'],
  ['a default for a password', uses('${KEY:-dev}', 'KEY=pg://a:hunter2@db'), uses('${KEY:-dev}'), 'A'],
  ['a default for another value', uses('${KEY:-dev}', 'KEY=live'), uses('${KEY:-dev}'), ''],
  ['a part of a URL', uses('pg://a:${KEY}@db', 'KEY=live'), uses('pg://a:${KEY}@db', 'KEY='), 'A'],
  ['a variable without a value', web({ environment: ['KEY'] }, 'KEY=live'), web({ environment: ['KEY'] }), 'KEY'],
  ['a literal that becomes an unset variable', uses('live'), uses('$KEY'), 'A'],
  ['a command', web({ command: 'a $KEY' }, 'KEY=live'), web({ command: 'a $KEY' }), 'KEY'],
  ['an empty value in a command', web({ command: 'a $KEY' }, 'KEY=live'), web({ command: 'a $KEY' }, 'KEY='), 'KEY'],
  ['a line of an untracked env_file', withFile('KEY=live\nB=1'), withFile('B=1'), 'KEY'],
  ['a removed variable', uses('$KEY', 'KEY=live'), web({}), ''],
  ['a removed env_file', withFile('KEY=live'), web({}), ''],
  ['a removed literal', web({ env_file: '.env', environment: { A: '1' } }, ''), withFile(''), ''],
  ['an emptied literal', uses('1'), uses(''), ''],
  ['a value that was always empty', uses('$KEY', 'KEY='), uses('$KEY'), ''],
  ['a command whose value was always empty', web({ command: 'a $KEY' }, 'KEY='), web({ command: 'a $KEY' }), ''],
  ['another default', uses('${KEY:-a}'), uses('${KEY:-b}'), ''],
  ['another default for an empty value', uses('${KEY:-a}', 'KEY='), uses('${KEY:-b}', 'KEY='), ''],
  ['other text around an unset variable', uses('-a $MORE'), uses('-b $MORE'), ''],
  ['another value', uses('$KEY', 'KEY=1'), uses('$KEY', 'KEY=2'), ''],
])('a lost variable: %s', (_title, before, next, found) => {
  const releases = [releaseOf(before, 1, { origin: { user: 'ann', checkout: 'laptop', untracked: ['KEY'] } })];
  expect(foundIn('lost-variable', before, next, { releases })).toBe(found);
});

test('a line may leave a tracked env_file, but not because the dashboard cannot read the file', () => {
  const live = withFile('KEY=live');
  expect([
    foundIn('lost-variable', live, withFile('')),
    foundIn('lost-variable', live, web({}), { checkout: false }),
  ]).toEqual(['', 'KEY']);
  expect(foundIn('lost-variable', live, web({}), { checkout: false, files: undefined })).toBe('');
});

test('without a record, an unset variable must change no value', () => {
  const url = (env) => uses('pg://a:${KEY}@db', env);
  expect(foundIn('lost-variable', url('KEY=live'), url(), { releases: [], checkout: false })).toBe('A');
});

test('a record of 0.6.0 does not make a value that stays empty a finding', () => {
  const version = web({ command: 'a $KEY' }, 'KEY=');
  const release = releaseOf(version, 1);
  const releases = [{ ...release, inputs: { ...release.inputs, empty: undefined } }];
  expect(foundIn('lost-variable', version, version, { releases })).toBe('');
});

test('a lasting acceptance ends only with a review of all files, and a removed entry is no longer spent', () => {
  const releases = [{ result: 'failed' }, { result: 'served', lasting: ['database-port:1'], spent: ['lost-host:a'] }];
  const next = (more) => rememberedAcceptances(releases, { accepted: [], isPartial: false, ...more });
  expect(next({})).toEqual({ lasting: ['database-port:1'], spent: ['lost-host:a'] });
  expect(next({ committed: [] })).toEqual({});
  expect(next({ committed: [], isPartial: true })).toEqual({ lasting: ['database-port:1'] });
  expect(next({ returnsTo: { spent: ['lost-host:b'] }, accepted: ['lost-host:c'] }).spent).toEqual(['lost-host:b']);
  const accepted = ['lost-host:b', 'lost-host:c', 'database-port:2'];
  expect(next({ accepted, committed: ['lost-host:a', 'lost-host:b', 'lost-host:d', 'database-port:2'] })).toEqual({
    lasting: ['database-port:2'],
    spent: ['lost-host:a', 'lost-host:b'],
  });
});

test('only the entry and the service that use a lost variable are named', () => {
  const version = (other, env) => ({
    services: {
      web: { image: 'a', environment: { A: '$ONE', B: other }, command: 'a $TWO' },
      api: { image: 'a', environment: { A: other } },
    },
    texts: { '.env': env },
  });
  const { findings } = reviewed(version('1', 'ONE=1\nTWO=2'), version('2', ''));
  expect(findings.filter(({ code }) => code === 'lost-variable').map(({ message }) => message.slice(0, 8))).toEqual([
    'A of web',
    'TWO no l',
  ]);
});

test.each([
  ['a default', '${HOST:-b}', 'default-value:A'],
  ['a default beside an unset variable', '${HOST:-b}$PORT', 'lost-variable:A'],
])('%s takes the place of a value', (_title, text, found) => {
  const [before, next] = [uses(text, 'HOST=a\nPORT=1'), uses(text)];
  for (const checkout of [{}, false]) expect(reviewed(before, next, { checkout }).found).toContain(found);
});

test('a committed value replaces a local one only after an acceptance', () => {
  const version = (value) => ({
    services: {
      web: { image: 'a', environment: { A: '$HOST', B: value } },
      api: { image: 'a', environment: { A: value } },
    },
    texts: { '.env': `HOST=${value}` },
  });
  const [before, next] = [version('live'), version('test')];
  const messages = (local) => {
    const release = releaseOf(before, 1);
    const checkout = { untracked: [], tracked: fileValues(converted(next).conversion) };
    const releases = [{ ...release, inputs: { ...release.inputs, local } }];
    return reviewed(before, next, { releases, checkout }).findings.map(
      ({ code, message }) => `${code} ${message.slice(0, 8)}`,
    );
  };
  expect([messages(['HOST']), messages([])]).toEqual([['default-value A of web'], []]);
});

test('a stored plan that empties a secret value is a finding, and one that changes it is none', () => {
  const found = (env) =>
    foundIn('lost-variable', withFile('A=live'), withFile(env), { checkout: false, files: undefined });
  expect([found('A='), found('A=next')]).toEqual(['A', '']);
});

test('another checkout may change a build number, but adds no line to an env_file', () => {
  const found = (before, next, origin = { user: 'ann', checkout: 'desktop', untracked: ['A', 'BUILD'] }) =>
    foundIn('values-of-other-checkout', before, next, { releases: [releaseOf(before, 1, { origin })] });
  const built = (BUILD) => ({ ...uses('$BUILD'), variables: { BUILD } });
  expect([found(built('1'), built('2')), found(withFile('A=1'), withFile('A=1\nB=1'))]).toEqual(['', 'B:1']);
  expect([found(withFile('A=1'), withFile('A=1\nB=')), found(withFile('A=1'), withFile('A=1\nB=1'), null)]).toEqual([
    '',
    '',
  ]);
  const secret = web({}, '', { secrets: { a: { file: '.env' } } });
  expect(found(web({}), { ...secret, texts: { '.env': 'A=1' } })).toBe('');
});

const passwords = (PASSWORD, other = PASSWORD) => ({
  services: {
    web: { image: 'a', environment: { PASSWORD: '$ONE', BUILD: '$ONE' } },
    api: { image: 'a', environment: { PASSWORD: '$TWO' } },
  },
  variables: { ONE: PASSWORD, TWO: other },
});
const withSecret = (text) => ({
  ...web({ secrets: ['a', 'b'] }, text, { secrets: { a: { file: '.env' }, b: { file: 'same' } } }),
  texts: { '.env': text, same: '1' },
});

test.each([
  ['a password', passwords('new'), passwords('old'), 'PASSWORD'],
  ['a password that a service still has', passwords('new', 'old'), passwords('old'), ''],
  ['a password that was empty', passwords('new'), passwords(''), ''],
  [
    'a password of the Compose file',
    web({ environment: { PASSWORD: '2' } }),
    web({ environment: { PASSWORD: '1' } }),
    '',
  ],
  ['a password that the running release lacks', web({}), passwords('old'), ''],
  [
    'a password that only another variable still has',
    web({ environment: { PASSWORD: '$A', EARLIER: '$B' } }, 'A=new\nB=old'),
    web({ environment: { PASSWORD: '$A' } }, 'A=old'),
    'PASSWORD',
  ],
  ['a secret', withSecret('new'), withSecret('old'), 'a'],
  ['a secret that was removed', web({}), withSecret('old'), ''],
])('a rollback and a restore that return %s', (_title, running, earlier, subject) => {
  const found = (more) => foundIn('earlier-secret', running, earlier, { checkout: false, ...more });
  const returnsTo = releaseOf(earlier, 1);
  expect([found({ returnsTo }), found({ isRestore: true }), found({})]).toEqual([subject, subject, '']);
});

const secretOf = (name, data, more = {}) => ({
  kind: 'Secret',
  metadata: { name, labels: more.labels },
  type: more.type,
  data: Object.fromEntries(Object.entries(data).map(([key, text]) => [key, btoa(text)])),
});
const versionOf = (name, data) => secretOf(`${name}-1`, data, { labels: { 'berth.dev/version-of': name } });
const mounting = (...names) => ({
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    template: {
      spec: { containers: [{ name: 'web' }], volumes: names.map((secretName) => ({ secret: { secretName } })) },
    },
  },
});
const returned = (running, objects) =>
  earlierSecrets({ objects: running, releases: [] }, { objects, isRestore: true }, {}).map(({ subject }) => subject);

test('a copy of files returns unasked, unless one of them is a key', () => {
  const copy = (key, conf) => [secretOf('conf.private', { '0-a.key': key, '1-app.conf': conf })];
  expect([returned(copy('1', '2'), copy('1', '1')), returned(copy('2', '1'), copy('1', '1'))]).toEqual([[], ['a.key']]);
  const file = (text) => [secretOf('files-key.private', { '0-': text })];
  expect(returned(file('2'), file('1'))).toEqual(['files-key.private']);
});

test('a secret is compared with the version that runs, and not with that of a failed release', () => {
  const [earlier, later] = [secretOf('a', { a: '1' }), secretOf('a', { a: '2' })];
  const other = versionOf('b', { a: '1' });
  const failed = secretOf('a-2', later.data, { labels: { 'berth.dev/version-of': 'a' } });
  expect(returned([later, versionOf('a', { a: '1' }), failed, mounting('a-1', 'a-2')], [earlier])).toEqual([]);
  expect(returned([later, versionOf('a', { a: '1' }), other, mounting('b-1')], [earlier])).toEqual(['a']);
});

test("Berth's own Secrets are not compared", () => {
  const list = (id) => JSON.stringify({ id, files: {}, untracked: [], replaces: {} });
  const all = (text) => [
    versionOf('a', { a: text }),
    secretOf('login', { a: text }, { type: 'kubernetes.io/dockerconfigjson' }),
    secretOf('list', { 'files.json': list(text) }),
  ];
  expect(returned(all('2'), all('1'))).toEqual([]);
});

test('a secret is named, and not its file', () => {
  expect(returned([secretOf('login', { auth: '2' })], [secretOf('login', { auth: '1' })])).toEqual(['login']);
});

test.each([
  ['a value that was empty', uses(''), uses('a$KEY'), { releases: [] }],
  ['a value that stays', uses('a$KEY'), uses('a$KEY'), { releases: [] }],
  ['another default', uses('${KEY:-a}'), uses('${KEY:-b}'), { releases: [] }],
  [
    'another default for an empty variable',
    uses('${KEY:-a}', 'KEY='),
    uses('${KEY:-b}', 'KEY='),
    { checkout: { untracked: [] } },
  ],
  ['a literal that the dashboard removes', uses('1'), web({}), { checkout: false }],
])('nothing is lost with %s', (_title, before, next, situation) => {
  expect(reviewed(before, next, situation).found).toEqual([]);
});

test('another checkout may add a variable that the Compose file names, and have other hidden files', () => {
  const origin = { user: 'ann', checkout: 'desktop', untracked: ['/d/note', '/d/a.key'] };
  const found = (before, next, checkout) =>
    foundIn('values-of-other-checkout', before, next, { releases: [releaseOf(before, 1, { origin })], checkout });
  expect(found(web({}), uses('$KEY', 'KEY=1'), {})).toBe('');
  const mounting = (note, key) => ({
    ...web({ volumes: ['./d:/d:ro'] }),
    texts: { 'd/note': note, 'd/a.key': key },
    hasLocalNodes: false,
  });
  const { metadata } = objectsIn(converted(mounting('1', '1')).stack).find(({ kind }) => kind === 'ConfigMap');
  const untracked = ['note', 'a.key'].map((entry) => ({
    part: `ConfigMap/${metadata.name}`,
    entry,
    name: `/d/${entry}`,
    file: entry,
  }));
  const changed = [mounting('2', '1'), mounting('1', '2')].map((next) =>
    found(mounting('1', '1'), next, { untracked }),
  );
  expect(changed).toEqual(['', '/d/a.key:1']);
});

test('the texts of a part are only its own', () => {
  const services = { web: { image: 'a', ports: ['80:1'] }, api: { image: 'a', ports: ['81:1'] } };
  const objects = objectsIn(converted({ services }).stack);
  expect(textsAt(objects, { service: 'web', part: 'ports' })).toEqual([':80']);
  const config = { kind: 'ConfigMap', metadata: { name: 'a' }, data: { a: 'text' } };
  expect(textsAt([config], { part: 'ConfigMap/a' })).toEqual(['text']);
});
