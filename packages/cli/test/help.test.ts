import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { berthCommand } from '../src/command-line.ts';
import { commandGroups, commandPath } from '../src/help/command-groups.ts';
import { argumentSources, flagSources } from '../src/help/completion-sources.ts';
import { examples, examplesOf } from '../src/help/examples.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { parsed, visibleTree } from './parsed-command.ts';

function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({ writeOut: (part) => (text += part) }).outputHelp();
  return text;
}

const berth = await berthCommand(recordingTerminal());
const commands = new Map(visibleTree(berth).map((command) => [commandPath(command), command]));

test('the help lists every command under the heading of a task, with at most 15 under each', () => {
  const sections = helpOf(berth).split('\n\n');
  const listed = sections.flatMap((section) => {
    const [, heading = ''] = /^(?!Options|Examples)([A-Z].*):\n/.exec(section) ?? [];
    const names = Array.from(section.matchAll(/^ {2}(?!help )([a-z-]+) /gm), ([, name]) => name);
    return heading === '' ? [] : [[heading, names] as const];
  });
  expect(listed).toEqual(Object.entries(commandGroups));
  expect(listed.filter(([, names]) => names.length >= 15)).toEqual([]);
});

test('the help of every command ends with one to three examples of that command', () => {
  for (const [path, command] of commands) {
    const [, text = '', again] = helpOf(command).split('\nExamples:\n');
    const lines = text.split('\n').filter((line) => /^ {2}[^#]/.test(line));
    expect([1, 2, 3], `add examples of "berth ${path}" to help/examples.ts`).toContain(lines.length);
    expect(lines.filter((line) => !line.includes(`berth ${path}`))).toEqual([]);
    expect(again).toBeUndefined();
  }
});

test.each(Object.keys(examples))('the examples of "berth %s" are valid command lines', async (path) => {
  expect(commands.has(path)).toBe(true);
  for (const { line } of examplesOf(path)) expect(await parsed(line), line).toMatch(new RegExp(`^${path}`));
});

test.each([
  ['berth get pods --outdated', "unknown option '--outdated'"],
  ['berth get pods -o xml', 'expected one of'],
  ['berth scale deployment/web', "'--replicas <count>' not specified"],
  ['berth server install --outdated', "unknown option '--outdated'"],
  ['berth node add host -- --outdated', "unknown option '--outdated'"],
])('the example "%s" would be rejected', async (line, message) => {
  await expect(parsed(line)).rejects.toThrow(message);
});

test('the tables of completion name only arguments and flags that exist', () => {
  for (const [path, sources] of Object.entries(argumentSources))
    expect(commands.get(path)?.registeredArguments.length, path).toBeGreaterThanOrEqual(sources.length);
  const flags = [...commands].flatMap(([path, { options }]) =>
    options.flatMap(({ long }) => [long, `${path} ${long}`]),
  );
  expect(Object.keys(flagSources).filter((key) => !flags.includes(key))).toEqual([]);
});
