import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readCode, readSource, root, sourceFiles } from './source-tree.ts';

/** The only allowed edges between packages (docs: ARCHITECTURE.md). Adding one is a visible decision. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  api: [],
  raft: [],
  world: [],
  wire: ['world'],
  scheduler: ['api'],
  proxy: ['api'],
  controllers: ['api', 'proxy'],
  client: ['api'],
  compose: ['api', 'client'],
  stack: ['api', 'client', 'compose'],
  flags: ['api'],
  restic: ['api', 'world'],
  upgrade: ['api', 'world'],
  scenario: ['api'],
  store: ['raft', 'wire', 'world'],
  registry: ['api', 'store', 'world'],
  dashboard: ['api', 'client', 'compose', 'scenario', 'stack'],
  'control-plane': [
    'api',
    'client',
    'compose',
    'controllers',
    'dashboard',
    'flags',
    'proxy',
    'raft',
    'registry',
    'restic',
    'scenario',
    'scheduler',
    'stack',
    'store',
    'upgrade',
    'wire',
    'world',
  ],
  'node-agent': ['api', 'flags', 'proxy', 'restic', 'upgrade', 'wire', 'world'],
  fork: ['api', 'control-plane', 'controllers', 'registry', 'scenario', 'store', 'upgrade', 'world'],
  simulation: [
    'api',
    'client',
    'compose',
    'control-plane',
    'controllers',
    'dashboard',
    'flags',
    'fork',
    'node-agent',
    'proxy',
    'raft',
    'registry',
    'restic',
    'scenario',
    'scheduler',
    'stack',
    'store',
    'upgrade',
    'wire',
    'world',
  ],
  cli: [
    'api',
    'client',
    'compose',
    'control-plane',
    'fork',
    'node-agent',
    'restic',
    'scenario',
    'stack',
    'store',
    'upgrade',
    'wire',
    'world',
  ],
  testing: ['world'],
};

const files = sourceFiles();
const importOf = /(?:from\s+|import\(\s*|^import\s+)'([^']+)'/gm;

function imports(file: string): readonly string[] {
  return [...readSource(file).matchAll(importOf)].map((match) => match[1] ?? '');
}

test('every package stands in the table of edges', () => {
  expect(Object.keys(mayImport).sort()).toEqual(readdirSync(`${root}packages`).sort());
});

test('the table of packages in ARCHITECTURE.md says the same', () => {
  const [table] = tablesOf(readSource('ARCHITECTURE.md')).filter(({ columns }) => columns[0] === 'package');
  const rows = (table?.rows ?? []).map(([name = '', , edges = '']) => ({ name: name.replaceAll('`', ''), edges }));
  const described = rows.map(({ name, edges }, index) => {
    const named = [...edges.matchAll(/`([a-z-]+)`/g)].map(([, edge = '']) => edge);
    return [name, (edges === 'all above' ? rows.slice(0, index).map((row) => row.name) : named).sort()];
  });
  expect(Object.fromEntries(described)).toEqual(mayImport);
});

test.each(Object.entries(mayImport))('%s imports only what lies below it', (name, allowed) => {
  for (const file of files.filter((each) => each.startsWith(`packages/${name}/src/`) && /\.tsx?$/.test(each))) {
    for (const target of imports(file)) {
      if (target.startsWith('@berth/')) {
        expect(allowed, `${file} imports ${target}`).toContain(target.split('/')[1]);
      }
      expect(target, `${file} reaches into another package`).not.toMatch(
        /\.\.\/(?:\.\.\/)*(?:packages|[a-z-]+\/src)\//,
      );
    }
  }
});

/** Packages of others that a pure one may use: they only calculate. */
const calculating: Readonly<Record<string, readonly string[]>> = {
  api: ['re2js'],
};

/** They calculate: everything else comes to them as an argument. */
const pure = ['api', 'raft', 'scheduler', 'proxy', 'controllers', 'compose'];
/** They wait for requests and for time, but only through the interfaces that they are given. */
const throughPorts = ['client', 'stack', 'scenario'];

test.each(pure)('%s is pure: it waits for nothing', (name) => {
  const sources = files.filter((each) => each.startsWith(`packages/${name}/src/`) && each.endsWith('.ts'));
  const withoutTexts = (file: string) => readCode(file).replaceAll(/'[^'\n]*'|"[^"\n]*"/g, '');
  expect(sources.filter((file) => /\b(?:await|async)\s/.test(withoutTexts(file)))).toEqual([]);
});

test.each([...pure, ...throughPorts])('%s has no input, output, clock or randomness of its own', (name) => {
  const forbidden =
    /\b(?:Date\.now|new Date\(\)|Math\.random|performance\.|process\.|setTimeout|setInterval|setImmediate|queueMicrotask|globalThis\.)/;
  for (const file of files.filter((each) => each.startsWith(`packages/${name}/src/`) && each.endsWith('.ts'))) {
    for (const target of imports(file)) {
      expect(
        /^(?:\.{1,2}\/|@berth\/)/.test(target) || (calculating[name] ?? []).includes(target),
        `${file} imports ${target}`,
      ).toBe(true);
    }
    const code = readCode(file);
    expect(code.match(forbidden)?.[0], `${file} bypasses its ports`).toBeUndefined();
  }
});

test('helpers that the tests of several packages import are in test/support', () => {
  const testsOf = (path: string) => /^(?:packages\/[^/]+\/test|test\/support)\//.exec(path)?.[0];
  const foreign = files
    .filter((file) => testsOf(file) !== undefined && file.endsWith('.ts'))
    .flatMap((file) =>
      imports(file)
        .filter((target) => ![undefined, 'test/support/', testsOf(file)].includes(testsOf(join(dirname(file), target))))
        .map((target) => `${file} imports ${target}`),
    );
  expect(foreign).toEqual([]);
});
