import { expect, test } from 'vitest';
import { Problems } from '../src/document/problems.ts';
import { fromParsedSettings } from '../src/migrations/parsed-settings.ts';
import { loadProject } from '../src/project/load-project.ts';
import { withImport, withValues } from '../src/project/settings-edits.ts';
import { filesWithout, settingsValues } from '../src/project/settings-values.ts';
import { type FileReading, noSettings, noUses, type StackSettings } from '../src/project/stack-settings.ts';

test('settings of 0.5.0 give the texts and variables that it gave', () => {
  const settings = fromParsedSettings({
    files: [],
    profiles: [],
    variables: Object.entries({ X: 'a $b', PORT: '3000', Y: '2', SITE: 'hunter2', Z: '3' }),
    imports: Object.entries({ 'a.env': ['X', 'Z'], '.env': ['Y'], 'web.env': ['PORT'] }),
  });
  const text = `
    services: {web: {image: a, env_file: [.env, {path: web.env, format: raw}]}}
    secrets: {site: {environment: SITE}}`;
  const disk = {
    read: (path: string) => (path === 'compose.yaml' ? new TextEncoder().encode(text) : undefined),
    kindOf: (path: string) => (path === 'compose.yaml' ? ('file' as const) : undefined),
    list: () => undefined,
  };
  const problems = new Problems();
  const { files, variables } = loadProject({ environment: new Map(), directory: '/shop', settings }, disk, problems);
  expect(['.env', 'web.env', 'a.env'].map((path) => new TextDecoder().decode(files.read(path)))).toEqual([
    "X='a $b'\nY=2\nSITE=hunter2\nZ=3\n",
    'PORT=3000\nSITE=hunter2\n',
    "X='a $b'\nSITE=hunter2\nZ=3\n",
  ]);
  expect([variables.get('PORT'), variables.get('X')]).toEqual(['3000', 'a $b']);
  expect(problems.warnings.map(({ message, place }) => `${place}: ${message.slice(0, 19)}`)).toEqual([
    '.env: SITE feeds a secret',
    'web.env: SITE feeds a secret',
  ]);
});

test('a variable that 0.5.0 gave to every file stays there after other changes, until a file is chosen', () => {
  const parsed = {
    files: [],
    profiles: [],
    variables: Object.entries({ KEY: 'k' }),
    imports: Object.entries({ 'a.env': [], 'b.env': [] }),
  };
  const { uses } = settingsWith({ 'a.env': '', 'b.env': '' }, { secret: 'KEY', dotEnv: true });
  const changed = withValues({ ...fromParsedSettings(parsed), earlierDotEnv: undefined, uses }, new Map([['A', '1']]));
  const lacking = (settings: StackSettings) => filesWithout(settings, settingsValues(settings), 'KEY');
  expect(lacking(changed)).toEqual([]);
  expect(lacking(withValues(changed, new Map([['KEY', 'k']]), 'a.env'))).toEqual(['b.env', '.env']);
  const imported = withImport(changed, 'a.env', { text: 'KEY=new' }).settings;
  expect(settingsValues(imported).project.get('KEY')).toBe('new');
});

/** `prod.env` is the project file, and services read the others. */
function settingsWith(
  texts: Record<string, string>,
  { lines = '', named = '', secret = '', dotEnv = false },
): StackSettings {
  const read = [...Object.keys(texts).filter((path) => path !== 'prod.env'), ...(dotEnv ? ['.env'] : [])];
  const readings = new Map(
    read.map((path): [string, FileReading[]] => [path, [path === 'raw.env' ? 'raw' : 'default']]),
  );
  return {
    ...noSettings,
    envFiles: new Map(Object.entries(texts).map(([path, text]) => [path, { text }])),
    projectEnvFiles: 'prod.env' in texts ? ['prod.env'] : [],
    lines,
    uses: { ...noUses, readings, named: [named, secret], secret: [secret] },
  };
}
