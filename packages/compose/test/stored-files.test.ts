import { expect, test } from 'vitest';
import { withRole } from '../src/project/settings-edits.ts';
import { type FileReading, noSettings, type StackSettings, storedEnvOf } from '../src/project/stack-settings.ts';

const readings = new Map<string, FileReading[]>(['.env', 'both.env', 'web.env'].map((path) => [path, ['default']]));
const uses = { dotEnv: '.env', readings, named: ['NAMED'], secret: ['KEY', 'OWN_KEY'] };
const texts = {
  '.env': 'A=1\nOWN_KEY=1\n',
  'prod.env': 'B=1\nOWN_KEY=2\n',
  'both.env': 'C=1\n',
  'web.env': 'FREE=own\n',
};
const stored: StackSettings = {
  ...noSettings,
  envFiles: new Map(Object.entries(texts).map(([path, text]) => [path, { text }])),
  projectEnvFiles: ['.env', 'prod.env', 'both.env'],
  lines: 'KEY=1\nNAMED=1\nFREE=1\n',
  uses,
};
const earlierFiles = new Map([...stored.envFiles].map(([path, file]) => [path, { ...file, isQuoted: true }]));

test.each<[string, string, Partial<StackSettings>, string, string]>([
  ['.env', 'as a project file', {}, 'A=1\nOWN_KEY=1\nB=1\n', 'NAMED FREE'],
  ['.env', 'as a service file', { projectEnvFiles: ['prod.env'] }, texts['.env'], 'FREE'],
  ['.env', 'that is not stored', { envFiles: new Map(), projectEnvFiles: [] }, '', 'NAMED FREE'],
  [
    '.env',
    'of 0.5.0',
    { envFiles: earlierFiles, earlierNames: ['KEY'] },
    texts['.env'] + texts['prod.env'],
    'KEY NAMED FREE',
  ],
  ['both.env', 'as a project file', { earlierNames: ['KEY'] }, 'C=1\n', 'NAMED FREE'],
  ['web.env', 'as a service file', {}, 'FREE=own\n', ''],
])('%s %s gets only the variables that are meant for it', (path, _role, change, text, names) => {
  const { added, parts } = storedEnvOf({ ...stored, ...change }, path, { get: (name) => `of ${name}` });
  expect([parts.map((part) => part.text).join(''), [...added.keys()].join(' ')]).toEqual([text, names]);
  for (const [name, value] of added) expect(value).toBe(`of ${name}`);
});

const local = (...envFiles: string[]) => ({ envFiles, hasStoredSettings: false });

test.each([
  ['a file that nothing names', ['prod.env', 'other.env', 'prod.env'], undefined, 'prod.env other.env'],
  ["a service's file", ['web.env'], local('prod.env'), ''],
  ['a file that was used as --env-file', ['web.env'], local('web.env'), 'web.env'],
  [
    'files in another order',
    ['x.env', 'both.env', 'a.env', 'c.env', 'y.env'],
    local('a.env', 'both.env', 'c.env'),
    'x.env a.env both.env c.env y.env',
  ],
  ["a service's file before the first deploy", ['web.env'], undefined, ''],
  ['a file that was used twice', ['b.env', 'a.env'], local('a.env', 'b.env', 'a.env'), 'b.env a.env'],
  ['.env', ['.env'], undefined, '.env'],
  ['.env after a deploy without it', ['.env'], local(), '.env'],
  ['.env after --env-file', ['.env'], local('prod.env'), ''],
  ['.env after --env-file with stored settings', ['.env'], { envFiles: ['prod.env'], hasStoredSettings: true }, '.env'],
])('the import of %s gives the project files of Compose', (_title, paths, deployed, expected) => {
  const settings = paths.reduce<StackSettings>((each, path) => withRole(each, path, deployed), { ...noSettings, uses });
  expect([settings.projectEnvFiles.join(' '), [...settings.envFiles.keys()]]).toEqual([expected, [...new Set(paths)]]);
});

test('a repeated import keeps the role of a file', () => {
  const settings = { ...stored, projectEnvFiles: ['web.env'] };
  for (const path of ['.env', 'web.env'])
    expect(withRole(settings, path, undefined).projectEnvFiles).toEqual(['web.env']);
});
