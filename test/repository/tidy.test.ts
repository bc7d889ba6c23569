import { expect, test } from 'vitest';
import { readCode, readSource, sourceFiles } from './source-tree.ts';

const isGenerated = (file: string): boolean => file.includes('/generated/') || file.includes('/fixtures/');
const files = sourceFiles().filter((file) => !isGenerated(file));
const typescript = files.filter((file) => file.endsWith('.ts') || file.endsWith('.tsx'));
const sources = typescript.filter((file) => /^packages\/[^/]+\/src\//.test(file));
const texts = files.filter((file) =>
  /\.(?:ts|tsx|mjs|cjs|json|md|proto|sh|sql|yml|yaml|html|txt)$|\/[A-Za-z]+$/.test(file),
);
/** This file names what it forbids. */
const notThis = (file: string): boolean => file !== 'test/repository/tidy.test.ts';
/** Tests and their helpers. Benchmarks wait for as long as they measure. */
const testCode = typescript.filter((file) => /(?:^|\/)test\//.test(file) && !/bench/.test(file)).filter(notThis);

function offenders(among: readonly string[], isBad: (text: string) => boolean): readonly string[] {
  return among.filter((file) => isBad(readSource(file)));
}

function offendingCode(among: readonly string[], isBad: (code: string) => boolean): readonly string[] {
  return among.filter((file) => isBad(readCode(file)));
}

test('no source file is longer than 400 lines: one concept a file', () => {
  // The index of a package is only a list of names.
  const modules = sources.filter((file) => !file.endsWith('/src/index.ts'));
  expect(offenders(modules, (text) => text.split('\n').length > 401)).toEqual([]);
});

test('no file is called utils, helpers, common, misc, types or manager', () => {
  expect(
    typescript.filter((file) => /(?:^|\/)(?:utils?|helpers?|common|misc|types|manager)\.tsx?$/.test(file)),
  ).toEqual([]);
});

test('nothing is exported wholesale or by default', () => {
  expect(offendingCode(sources, (code) => /^export \*(?! as )/m.test(code) || /^export default/m.test(code))).toEqual(
    [],
  );
});

test('sources print through the logger or the terminal, never through console', () => {
  expect(offendingCode(sources, (code) => /\bconsole\.(?:log|error|warn|info|debug)\(/.test(code))).toEqual([]);
});

test('no `any` escapes the type checker', () => {
  expect(offendingCode(sources, (code) => /: any\b|<any>|\bas any\b/.test(code))).toEqual([]);
  expect(offenders(typescript.filter(notThis), (text) => /@ts-(?:ignore|nocheck)/.test(text))).toEqual([]);
});

test('code is written in forms that Node runs by stripping types', () => {
  const forms = /^\s*(?:export )?(?:const )?(?:enum|namespace) \w|\bconstructor\([^)]*\b(?:private|public|protected) /m;
  expect(offendingCode(typescript.filter(notThis), (code) => forms.test(code))).toEqual([]);
});

test('what is left open has an issue number', () => {
  expect(offenders(typescript.filter(notThis), (text) => /\b(?:TODO|FIXME|XXX|HACK)\b(?!\(#\d+\))/.test(text))).toEqual(
    [],
  );
});

test('no test is switched off', () => {
  expect(
    offenders(typescript.filter(notThis), (text) =>
      /\b(?:it|test|describe)\.(?:skip|todo|only|skipIf|runIf)\b/.test(text),
    ),
  ).toEqual([]);
  expect(offendingCode(testCode, (code) => /\(\{[^}]*\bskip\b[^}]*\}\) =>|\bskip\(['`]/.test(code))).toEqual([]);
});

test('tests wait for states, not for time', () => {
  const tests = typescript.filter((file) => file.endsWith('.test.ts')).filter(notThis);
  expect(offenders(tests, (text) => /await (?:sleep|setTimeout)\(\s*\d/.test(text))).toEqual([]);
});

test('tests poll with `until`, which has a deadline, and not with a loop', () => {
  const endless = /\bfor \(;;\)|\bwhile \(true\)/;
  const onlyAwaits = /^ *while \(.*\)\s+await /m;
  const hasNoBody = /^ *while \((?!.*\) [a-z]).*\bawait .*\);$/m;
  expect(offendingCode(testCode, (code) => [endless, onlyAwaits, hasNoBody].some((loop) => loop.test(code)))).toEqual(
    [],
  );
});

test('concurrent suites use neither `expect.poll` nor `expect.soft`, which need a single current test', () => {
  const concurrent = testCode.filter(
    (file) =>
      /^test\/system\/(?:local-cluster|scenarios|support)\//.test(file) ||
      /\.concurrent\b|\bconcurrent: true/.test(readCode(file)),
  );
  expect(offendingCode(concurrent, (code) => /\bexpect\s*\.(?:poll|soft)\(/.test(code))).toEqual([]);
});

test('no test says how fast a machine has to be: what hangs is ended by the limits in vitest.config.ts', () => {
  const tests = typescript.filter((file) => /\.(?:test|system)\.ts$/.test(file)).filter(notThis);
  const limits = /vi\.setConfig\(|^(?:test|it|describe)\b.*\{\s*timeout: \d|^\s*\},\s+\d[\d_]{3,},?\s*\);/m;
  expect(offenders(tests, (text) => limits.test(text))).toEqual([]);
});

test('no package manager output, lock addresses or build output is committed', () => {
  expect(files.filter((file) => /(?:^|\/)(?:node_modules|dist|out|coverage)\//.test(file))).toEqual([]);
  expect(readSource('package-lock.json')).not.toContain('"resolved": "http');
});

test('no path of somebody’s machine is written down', () => {
  const home = /(?<![\w.$}/-])\/(?:home|Users|root|workspace)\/[a-z]/;
  expect(offenders(texts.filter(notThis), (text) => home.test(text))).toEqual([]);
});

test('no private key and no token is committed', () => {
  const key = /-----BEGIN [A-Z ]*PRIVATE KEY-----\s+[A-Za-z0-9+/=\s]{60}/;
  const token = /\bberth1\.(?:server|agent)\.[a-z0-9]{10}\.(?!0123456789abcdef)[0-9a-f]{32}\./;
  expect(offenders(texts.filter(notThis), (text) => key.test(text) || token.test(text))).toEqual([]);
});
