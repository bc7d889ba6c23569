import { expect, test } from 'vitest';
import { Flags, UsageError } from '../src/index.ts';

const table = {
  name: { value: 'NAME', help: 'a name' },
  label: { value: 'KEY=VALUE', multiple: true, help: 'a label' },
  wait: { value: 'DURATION', help: 'a duration' },
  force: { value: '', help: 'a switch' },
} as const;
const parse = (...argv: readonly string[]): Flags => new Flags(argv, table);

test('a value follows its flag after a space or an equals sign, and the last one wins', () => {
  const flags = parse('--name', 'a', '--label=x=1', '--force', '--name=--b', '--label', '-');
  expect([flags.text('name'), flags.texts('label'), flags.has('force')]).toEqual(['--b', ['x=1', '-'], true]);
  expect([parse().text('name'), parse().texts('label'), parse().has('force')]).toEqual([undefined, [], false]);
});

test.each([
  ['0', 0],
  ['50ms', 50],
  ['1.5s', 1_500],
  ['1h30m', 5_400_000],
  ['7d', 604_800_000],
])('the duration %s is %d milliseconds', (text, ms) => {
  expect(parse('--wait', text).durationMs('wait')).toBe(ms);
});

test.each([
  [['--name', '--force'], '--name needs a value, but is followed by --force'],
  [['--name'], "option '--name <value>' argument missing"],
  [['--nmae', 'a'], "unknown option '--nmae'\n(Did you mean --name?)"],
  [['--force=no'], "unknown option '--force=no'"],
  [['extra'], 'unexpected argument "extra"'],
  [['--wait', '1h30'], '--wait must be a duration such as 500ms, 90s, 1h30m or 7d, got "1h30"'],
])('%j is rejected', (argv, message) => {
  const parsing = (): unknown => parse(...argv).durationMs('wait');
  expect(parsing).toThrow(UsageError);
  expect(parsing).toThrow(message);
});
