import { describe, expect, test } from 'vitest';
import { fileValues } from '../../compose/src/convert/file-facts.ts';
import { buildValuesOf, type Release } from '../src/index.ts';
import type { GitCommit } from '../src/records/release-inputs.ts';
import type { GitFacts } from '../src/review/comparison.ts';
import { acceptanceFault, decide, finding, findingText } from '../src/review/findings.ts';
import { converted, releaseOf, reviewed, type Situation, type Version } from './reviewed.ts';

const web = (more: object, texts: Record<string, string>, top = {}, name = 'web'): Version => ({
  services: { first: { image: 'b', ports: ['8:1'], 'x-berth-host': 'a80.test' }, [name]: { image: 'a', ...more } },
  texts,
  top,
  hasLocalNodes: false,
});
const bob = { checkout: { user: 'bob', id: 'desktop' } };
const namesIn = (before: Version, next: Version, situation: Situation = bob) =>
  reviewed(before, next, situation)
    .found.filter((each) => each.startsWith('values'))
    .join(' ');

describe('values of untracked files', () => {
  const dotEnv = (value: string) => ({ '.env': `KEY=${value}` });
  const plain = (value: string, name?: string) => web({ environment: { A: '$KEY' } }, dotEnv(value), {}, name);

  test.each<[string, (value: string) => Version, string]>([
    ['a variable', plain, 'KEY'],
    ['a variable without a value', (value) => web({ environment: ['KEY'] }, dotEnv(value)), 'KEY'],
    ['a part of a URL', (value) => web({ environment: { A: 'pg://80:${KEY}@db' } }, dotEnv(value)), 'KEY'],
    ['an env_file', (value) => web({ env_file: 'a.env' }, { 'a.env': `A=${value}\nB=1` }), 'A'],
    ['a command', (value) => web({ command: 'run --key=$KEY' }, dotEnv(value)), 'KEY'],
    ['an entrypoint', (value) => web({ entrypoint: ['run', '$KEY'] }, dotEnv(value)), 'KEY'],
    ['an image', (value) => web({ image: 'a:$KEY' }, dotEnv(value)), 'KEY'],
    ['a host name', (value) => web({ 'x-berth-host': 'a$KEY.test' }, dotEnv(value)), 'KEY'],
    ['a port', (value) => web({ ports: ['$KEY:1'] }, dotEnv(value)), 'KEY'],
    ['a secret from a variable', (value) => web({}, dotEnv(value), { secrets: { a: { environment: 'KEY' } } }), 'KEY'],
    ['an inline config', (value) => web({}, dotEnv(value), { configs: { a: { content: 'a: $KEY' } } }), 'KEY'],
    ['a secret from a file', (value) => web({}, { key: value }, { secrets: { a: { file: 'key' } } }), 'a'],
    ['a config from a file', (value) => web({}, { key: value }, { configs: { a: { file: 'key' } } }), 'a'],
    ['a mounted file', (value) => web({ volumes: ['./key:/key:ro'] }, { key: value }), '/key'],
  ])('%s', (_title, version, name) => {
    expect(namesIn(version('8080'), version('80'))).toBe(`values-of-other-user:${name}:1`);
    expect(namesIn(version('80'), version('80'))).toBe('');
  });

  test.each<[string, Version, Version, boolean]>([
    ['a renamed service', plain('live'), plain('test', 'site'), true],
    ['an emptied value', plain('live'), plain(''), true],
    ['a key from the shell', plain('live'), { ...plain('test'), variables: { KEY: 'next' } }, true],
    ['an exported file', plain('live'), { ...plain('test'), variables: { KEY: 'test' } }, true],
    ['a new variable', web({}, {}), plain('test'), false],
    ['the image of a new service', plain('live'), web({ image: 'c:$KEY' }, dotEnv('1'), {}, 'other'), false],
    ['a literal of the Compose file', plain('live'), web({ environment: { A: 'next' } }, dotEnv('test')), false],
    [
      'other text around the value',
      web({ command: 'a -k=$KEY' }, dotEnv("'$$1'")),
      web({ command: 'b -k=$KEY' }, dotEnv("'$$1'")),
      false,
    ],
    [
      'a further use of the value',
      web({ command: 'a $KEY' }, dotEnv('1')),
      web({ command: 'a $KEY -k=$KEY' }, dotEnv('1')),
      false,
    ],
  ])('%s', (_title, before, next, isFound) => {
    expect(namesIn(before, next)).toBe(isFound ? 'values-of-other-user:KEY:1' : '');
  });

  const by = (user: string | undefined, checkout: string, untracked = ['KEY']) => ({
    user,
    origin: { user, checkout, untracked },
  });
  const [live, test2] = [plain('live'), plain('test')];
  const history = (...all: readonly (readonly [Version, Partial<Release>])[]) =>
    all.map(([version, more], index) => releaseOf(version, index + 1, more));
  const [ann, ofBob] = [by('ann', 'laptop'), by('bob', 'desktop')];

  test.each<[string, readonly Release[], string]>([
    ['the same checkout', history([live, ofBob]), ''],
    ['another checkout', history([live, by('bob', 'laptop')]), 'checkout:KEY:1'],
    ['another user in the same checkout', history([live, by('ann', 'desktop')]), 'user:KEY:1'],
    ['an own release of 0.5.0', history([live, { user: 'bob' }]), 'checkout:KEY:1'],
    ['a release without an author', history([live, { user: undefined }]), 'checkout:KEY:1'],
    ['a damaged record', history([live, { ...ann, content: undefined }]), 'user:KEY:1'],
    ['another checkout and another user', history([live, ann], [live, by('bob', 'laptop')]), 'checkout:KEY:1'],
    ['no record', [], 'checkout:KEY:0'],
    ['a value that no release has', history([plain('other'), ann]), 'user:KEY:1'],
    ['a value from a shell', history([live, by('ann', 'laptop', [])], [live, by('bob', 'laptop', [])]), 'user:KEY:1'],
    ['an own deploy of the same value', history([live, ann], [live, ofBob]), ''],
    ['an own deploy of another service', history([live, ann], [live, by('bob', 'desktop', [])]), 'user:KEY:1'],
    ['an own rollback', history([live, ann], [test2, ofBob], [live, { user: 'bob', rollbackOf: 1 }]), 'user:KEY:1'],
    ['a rollback by a colleague', history([live, ofBob], [test2, ann], [live, { user: 'ann', rollbackOf: 1 }]), ''],
  ])('after %s', (_title, releases, found) => {
    expect(namesIn(live, test2, { ...bob, releases })).toBe(found && `values-of-other-${found}`);
  });

  const built = (value: string, args: object = { URL: '$KEY' }) =>
    web({ image: undefined, build: { context: '.', args } }, { ...dotEnv(value), Dockerfile: 'FROM a' });
  const builtBy = (version: Version, { origin, user }: typeof ann, more = {}) =>
    [
      version,
      { user, origin: { ...origin, buildValues: buildValuesOf(fileValues(converted(version).conversion)) }, ...more },
    ] as const;
  const [own, other] = [built('test'), built('live')];

  test.each<[string, readonly Release[], string]>([
    ['a colleague with another value', history(builtBy(other, ann)), 'user:KEY:1'],
    ['a colleague with the same value', history(builtBy(own, ann)), ''],
    ['an own build with another value', history(builtBy(other, ofBob)), ''],
    ['an own build and that of a colleague', history(builtBy(built('old'), ofBob), builtBy(other, ann)), 'user:KEY:2'],
    ['a deploy of another service', history(builtBy(other, ann), [other, ofBob]), 'user:KEY:1'],
    ['a rollback', history(builtBy(other, ann), builtBy(own, ofBob), [other, { rollbackOf: 1 }]), 'user:KEY:1'],
    ['a release that has recorded none', history([other, ann]), ''],
    ['no release', [], ''],
  ])('a build argument after %s', (_title, releases, found) => {
    expect(namesIn(other, own, { ...bob, releases })).toBe(found && `values-of-other-${found}`);
  });

  test('a build argument counts without a value, but not from the shell or for a service that stays', () => {
    const releases = history(builtBy(other, ann));
    expect(namesIn(other, built('test', ['KEY']), { ...bob, releases })).toBe('values-of-other-user:KEY:1');
    expect(namesIn(other, { ...own, variables: { KEY: 'next' } }, { ...bob, releases })).toBe('');
    expect(namesIn(other, own, { releases, checkout: { ...bob.checkout, buildValues: undefined } })).toBe('');
    expect(buildValuesOf(fileValues(converted(live).conversion))).toBeUndefined();
  });

  test('the message names the variable, the file and the author, and no value', () => {
    const text = reviewed(live, test2, bob).findings.map(findingText).join();
    expect(text).toMatch(/values of KEY, which ann deployed in release 1, with those of this machine's \.env/);
    expect(text).not.toMatch(/live|test/);
  });
});

describe('commits', () => {
  const version = web({}, {});
  const id = (name: string) => name.repeat(12);
  const commit = (name: string, time: number, ancestors = '', more = {}): GitCommit => ({
    id: id(name),
    tree: name,
    time,
    ancestors: [...ancestors].map(id),
    ...more,
  });
  const recorded = (git: GitCommit) => ({ git });
  const old = (name: string) => ({ commit: `${name.repeat(40)}-dirty` });
  const main = { branch: 'main' };
  const third = [recorded(commit('c', 3, 'b', main))];
  const from = (user, checkout) => ({ origin: { user, checkout, untracked: [] } });
  const full = { isShallow: false };
  const hotfix = commit('c', 3, 'b', { isUnpushed: true });

  test.each<[string, readonly Partial<Release>[], GitCommit, Partial<GitFacts>, string]>([
    ['the same commit', [old('c')], commit('c', 1), full, ''],
    ['its child with a wrong clock', third, commit('d', 1, 'c'), {}, ''],
    ['a later commit', third, commit('e', 5, 'd'), {}, ''],
    ['an earlier time with a history', third, commit('a', 1, '9'), {}, 'older'],
    ['its parent', third, commit('b', 4, 'a'), {}, 'older'],
    ['an earlier time', third, commit('a', 1, '', main), {}, 'older'],
    ['an earlier time without a branch', third, commit('a', 1), full, 'older'],
    ['an earlier time than a detached HEAD', [recorded(commit('c', 3))], commit('a', 1, '', main), {}, 'older'],
    ['an ancestor by Git', [old('c')], commit('a', 1), { ...full, relation: 'behind' }, 'older'],
    ['an earlier time by Git', [old('c')], commit('a', 1), { deployed: commit('c', 3) }, 'older'],
    ['an earlier release of 0.5.0', [old('a'), old('c')], commit('a', 1), {}, 'older'],
    ['an earlier release in the same second', [old('a'), ...third], commit('a', 3), {}, 'older'],
    ['an unknown commit in the same second', [old('f'), ...third], commit('a', 3), {}, ''],
    ['an earlier release with a later time', [old('e'), ...third], commit('e', 5), {}, ''],
    [
      'the commit that a rollback has undone',
      [old('a'), old('c'), { ...old('a'), rollbackOf: 1 }],
      commit('c', 3),
      {},
      '',
    ],
    ['the commit before a failed release', [old('b'), { ...third[0], result: 'failed' }], commit('b', 2), {}, ''],
    ['an equal tree', third, commit('a', 1, '', { tree: 'c' }), {}, ''],
    ['a squash merge', third, commit('e', 5), { ...full, relation: 'contained' }, ''],
    ['another branch by its name', third, commit('f', 1, '', { branch: 'fix' }), {}, 'missing'],
    ['a commit after one that was not pushed', [recorded(hotfix)], commit('f', 5, 'e'), {}, 'missing'],
    ['the child of one that was not pushed', [recorded(hotfix)], commit('f', 5, 'c'), {}, ''],
    ['an own commit that was not pushed', [{ git: hotfix, ...from('ann', 'laptop') }], commit('f', 5, 'e'), {}, ''],
    ['another branch by its ancestors', third, commit('f', 1, 'ab'), full, 'missing'],
    ['another branch by Git', third, commit('f', 1), { ...full, deployed: commit('c', 3) }, 'missing'],
    [
      'a commit of the same checkout',
      [{ ...third[0], ...from('ann', 'laptop') }],
      commit('f', 1, 'ab'),
      full,
      'replaced',
    ],
    ['a commit of a colleague', [{ ...third[0], ...from('bob', 'laptop') }], commit('f', 1, 'ab'), full, 'missing'],
    [
      'a commit of another checkout',
      [{ ...third[0], ...from('ann', 'desktop') }],
      commit('f', 1, 'ab'),
      full,
      'missing',
    ],
    ['a sibling in a shallow clone', third, commit('f', 4, 'b'), {}, 'missing'],
    ['a merge in a shallow clone', third, commit('f', 4, 'be'), {}, ''],
    ['a release without a commit', [{}], commit('a', 1), full, ''],
  ])('%s', (_title, records, head, git, found) => {
    const releases = records.map((more, index) => releaseOf(version, index + 1, more));
    const codes = reviewed(version, version, { releases, checkout: { git: { head, isShallow: true, ...git } } }).found;
    expect(codes.map((each) => each.split('-')[0]).join()).toBe(found);
  });
});

test('a checkout without Git is not compared', () => {
  const version = web({}, {});
  expect(reviewed(version, version, { releases: [releaseOf(version, 1, { commit: 'a'.repeat(40) })] }).found).toEqual(
    [],
  );
});

test('a rollback names the values that return, and the services that it starts or skips', () => {
  const version = (value: string): Version => {
    const environment = { A: value, B: 'same' };
    const services = {
      web: { image: 'a', environment },
      job: { image: 'a', environment },
      [value]: { image: 'a', environment },
    };
    return {
      services,
      texts: { key: value, same: 'a' },
      top: { secrets: { key: { file: 'key' }, same: { file: 'same' } }, configs: { c: { content: value } } },
    };
  };
  const returnsTo = releaseOf(version('one'), 1, { oneOff: ['job'] });
  expect(reviewed(version('two'), version('one'), { returnsTo, checkout: false }).findings.map(findingText)).toEqual([
    expect.stringMatching(/^key returns to a value that has been replaced/),
    'These variables return to an earlier value: A (web)',
    'These one-off services are stopped, and do not run before the next deploy: job',
  ]);
});

describe('a rollback over migrated data', () => {
  const version = web({}, {});
  const [fails, works] = ['fails', 'works'].map((rollback) => ({ rehearsal: { rollback } }));

  test.each<[string, readonly (object | undefined)[], number, readonly string[]]>([
    ['asks about the latest release whose rehearsal has shown that', [{}, fails, fails, works], 1, ['migrated-data:3']],
    ['does not ask about its own release or an earlier one', [fails, fails, works], 2, []],
    [
      'asks if it returns to the code of an earlier release',
      [{}, fails, { rollbackOf: 1 }, {}],
      3,
      ['migrated-data:2'],
    ],
    ['does not ask after the latest restore', [{}, { restoreOf: 'a' }, fails, { restoreOf: 'b' }], 1, []],
    ['asks about a release since the restore', [{}, { restoreOf: 'a' }, fails], 1, ['migrated-data:3']],
  ])('%s', (_title, records, number, expected) => {
    const releases = records.map((more, index) => releaseOf(version, index + 1, more));
    const found = (returnsData: boolean) =>
      reviewed(version, version, { releases, returnsTo: releases[number - 1], returnsData }).found.filter((each) =>
        each.startsWith('migrated-data'),
      );
    expect([found(false), found(true)]).toEqual([expected, []]);
  });
});

test('an acceptance covers its code or its subject, and never an obstacle', () => {
  const all = [
    finding('other-data', 'a', ''),
    finding('other-data', 'ab', ''),
    finding('lost-host', 'a', ''),
    finding('obstacle', '', ''),
  ];
  const refused = (consent: object, standing = []) => {
    const { obstacles, open } = decide({ findings: [...all, finding('new-inputs', '', '')], standing }, consent);
    return [...open, ...obstacles].map((each) => all.indexOf(each));
  };
  expect(refused({ accepted: ['other-data:a', 'obstacle'] })).toEqual([1, 2, 3]);
  expect([refused({ accepted: ['other-data'] }), refused({ yes: true })]).toEqual([[2, 3], [3]]);
  expect(refused({}, ['other-data', 'lost-host:a'])).toEqual([0, 1, 3]);
  expect(['other-data:db:/a', 'other-date', 'obstacle'].map(acceptanceFault)).toEqual([
    undefined,
    expect.stringContaining('did you mean other-data?'),
    expect.stringContaining('expected one of other-data'),
  ]);
});
