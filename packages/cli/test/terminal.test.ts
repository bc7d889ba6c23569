import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { objectDiff, printDiff } from '../src/apply/object-difference.ts';
import { outline } from '../src/commands/outline.ts';
import { cellText } from '../src/terminal/plain-text.ts';
import { progressDisplay } from '../src/terminal/progress-display.ts';
import { terminalSteps } from '../src/terminal/steps.ts';
import { columnWidths, formatRow, formatTable } from '../src/terminal/table.ts';
import { streamTerminal } from '../src/terminal/terminal.ts';

function screen(options: {
  readonly isTTY: boolean;
  readonly columns?: number;
  readonly env?: Record<string, string>;
}) {
  const output = Object.assign(new PassThrough(), { isTTY: options.isTTY, columns: options.columns ?? 80 });
  const errors = new PassThrough();
  const terminal = streamTerminal({ output, errors, env: options.env ?? {} });
  return { terminal, text: () => String(output.read(output.readableLength) ?? '') };
}

test('columns align, three spaces apart, colours not counted, no spaces at the end', () => {
  expect(
    formatTable([
      ['NAME', 'STATE', 'NOTE'],
      ['a', '\u001b[32mready\u001b[39m', ''],
      ['longer-name', 'x', 'y'],
    ]),
  ).toEqual(['NAME          STATE   NOTE', 'a             \u001b[32mready\u001b[39m', 'longer-name   x       y']);
});

test('in a diff, only removed lines are red and only added lines are green', () => {
  const { terminal, text } = screen({ isTTY: true });
  const side = (replicas: number) => ({ label: 'then', object: { metadata: { name: 'web' }, spec: { replicas } } });
  printDiff(terminal, objectDiff('deployment/web', side(3), side(5)));
  const lines = text().split('\n');
  expect(lines).toContain('\u001b[31m-  replicas: 3\u001b[39m');
  expect(lines).toContain('\u001b[32m+  replicas: 5\u001b[39m');
  expect(lines).toContain(' spec:');
});

test('a later row keeps the widths of its table', () => {
  const widths = columnWidths([['NAME', 'AGE']]);
  expect(formatRow(['a', '1s'], widths)).toBe('a      1s');
  expect(formatRow(['longer', '1s'], widths)).toBe('longer   1s');
});

test('on a terminal, running steps share one status line and each finished step gets its own line', async () => {
  const { terminal, text } = screen({ isTTY: true, env: { NO_COLOR: '1' } });
  const steps = terminalSteps(terminal, { monotonicMs: () => 0, wallMs: () => 0 });
  const first = Promise.withResolvers<void>();
  const one = steps.run('one', () => first.promise);
  const two = steps.run('two', async (progress) => progress('half'));
  await two;
  expect(text()).toBe('… one\r\u001b[2K… one | two\r\u001b[2K… one | two: half\r\u001b[2K✓ two half 0.0 s\n… one');
  first.resolve();
  await one;
  expect(text()).toBe('\r\u001b[2K✓ one 0.0 s\n');
});

test('without a terminal, only finished steps are printed, without colours or control characters', async () => {
  const { terminal, text } = screen({ isTTY: false });
  const steps = terminalSteps(terminal, { monotonicMs: () => 0, wallMs: () => 0 });
  await steps.run('one', async (progress) => progress('4 of 4'));
  await expect(steps.run('two', () => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(text()).toBe('✓ one 4 of 4 0.0 s\n✗ two 0.0 s\n');
});

test('a status line is cut to the terminal width, because a wrapped line cannot be erased', () => {
  const { terminal, text } = screen({ isTTY: true, columns: 10, env: { NO_COLOR: '1' } });
  terminal.status('0123456789abcdef');
  expect(text()).toBe('01234567…');
});

test('a terminal that reports the size 0 shows a whole status line', () => {
  const output = Object.assign(new PassThrough(), { isTTY: true, columns: 0, rows: 0 });
  streamTerminal({ output, errors: output, env: { NO_COLOR: '1' } }).status('removing pods');
  expect(String(output.read())).toBe('removing pods');
});

test('colours are used only on a terminal and without NO_COLOR', () => {
  expect(screen({ isTTY: true }).terminal.style('red', 'x')).toBe('\u001b[31mx\u001b[39m');
  expect(screen({ isTTY: true, env: { NO_COLOR: '1' } }).terminal.style('red', 'x')).toBe('x');
  expect(screen({ isTTY: false }).terminal.style('red', 'x')).toBe('x');
  expect(screen({ isTTY: true, env: { TERM: 'dumb' } }).terminal.isInteractive).toBe(false);
});

test('an outline shows fields, named list items and multi-line text, and omits empty values', () => {
  const value = {
    containers: [{ name: 'web', args: ['a', 'b'], ports: [{ containerPort: 80 }] }],
    script: 'line 1\nline 2\n',
    empty: {},
    none: null,
    list: [],
  };
  expect(outline('spec', value, 0)).toEqual([
    'spec:',
    '  containers:',
    '    web:',
    '      name: web',
    '      args: a, b',
    '      ports:',
    '        1:',
    '          containerPort: 80',
    '  script:',
    '    | line 1',
    '    | line 2',
    '  empty: <empty>',
  ]);
});

const clearing = 'well\u001b[2J\u001b[31m\r\u0007\u009b2Jdone';

test('untrusted control characters never reach the terminal through any output method', () => {
  const { terminal, text } = screen({ isTTY: true });
  terminal.line(clearing);
  terminal.line(terminal.style('green', clearing));
  terminal.status(clearing);
  const foreign = text().replaceAll('\u001b[32m', '').replaceAll('\u001b[39m', '');
  expect(foreign).toContain('well^[[2J');
  for (const control of ['\u001b[2J', '\u0007', '\u009b']) expect(foreign).not.toContain(control);
  expect(cellText(clearing)).toBe('well^[[2J^[[31m...');
  expect(outline('state', { message: clearing }, 0)).toEqual(['state:', '  message: well^[[2J^[[31m^M^G\\u009b2Jdone']);
});

test('a message of several lines takes one row', () => {
  expect(cellText('Started\nAll is well')).toBe('Started...');
});

test('concurrent tasks each have a line that is updated in place', () => {
  const { terminal, text } = screen({ isTTY: true, columns: 20, env: { NO_COLOR: '1' } });
  const display = progressDisplay(terminal);
  display.show([
    { name: 'db', note: 'starts', mark: 'running' },
    { name: 'cache', note: 'ready', mark: 'done' },
  ]);
  expect(text()).toBe('… db     starts\n✓ cache  ready');
  display.show([{ name: 'db', note: 'has been ready for long', mark: 'done' }]);
  expect(text()).toBe('\r\u001b[2K\u001b[1A\u001b[2K✓ db  has been rea…');
  display.end();
  expect(text()).toBe('\r\u001b[2K✓ db  has been ready for long\n');
});

test('without a terminal, each change is printed on its own line', () => {
  const { terminal, text } = screen({ isTTY: false });
  const display = progressDisplay(terminal);
  for (const note of ['starts', 'starts', 'ready']) display.show([{ name: 'db', note, mark: 'running' }]);
  display.end();
  expect(text()).toBe('… db: starts\n… db: ready\n');
});
