// Times each `berth stack`, `backup` and `volume` command and the stack's page, beside Compose, restic or rsync. It needs
// what `bench:compose` needs, and HAProxy, restic, rsync, OpenSSL and Chromium.
//
//   --size small|large    may be repeated; default: both
//   --services, --releases, --gigabytes, --files, --requests    replace one figure of the chosen sizes
//   --only PATTERN        only the parts (see command-table.ts, and `page`) or commands that match
//   --program PATH        the `berth` of another checkout, for the laptop and for the machines
//   --rounds N            of the commands that change nothing; the others run once

import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { root } from '../../system/support/command.ts';
import { median } from '../cluster/report.ts';
import { roundTripMs } from '../compose/laptop-and-server.ts';
import { type BenchedStack, openStack } from './benched-stack.ts';
import { parts, type Step } from './command-table.ts';
import { pageSeconds } from './stack-page.ts';
import { type StackSize, stackSizes } from './stack-size.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    size: { ...text, multiple: true, default: Object.keys(stackSizes) },
    ...{ services: text, releases: text, gigabytes: text, files: text, requests: text },
    only: { ...text, default: '' },
    program: { ...text, default: `${root}berth` },
    rounds: { ...text, default: '3' },
  },
});

function positive(flag: keyof typeof values): number {
  if (Number(values[flag]) > 0) return Number(values[flag]);
  throw new Error(`--${flag}: expected a positive number, got ${values[flag]}`);
}

function sizeOf(name: string): StackSize {
  const size = stackSizes[name];
  if (size === undefined) throw new Error(`--size: expected ${Object.keys(stackSizes).join(' or ')}, got ${name}`);
  const given = (Object.keys(size) as (keyof StackSize)[]).filter((flag) => values[flag] !== undefined);
  const chosen = { ...size, ...Object.fromEntries(given.map((flag) => [flag, positive(flag)])) };
  if (chosen.services < 3) throw new Error(`--services: expected at least 3, got ${chosen.services}`);
  return chosen;
}

const [sizes, rounds] = [new Map(values.size.map((name) => [name, sizeOf(name)])), positive('rounds')];
const only = new RegExp(values.only);
const titleOf = ({ command, title }: Step): string => title ?? command.replace(/^berth | --yes/g, '');
const chosen = parts.flatMap(({ name, steps }) => {
  const isChosen = (step: Step): boolean => only.test(name) || only.test(titleOf(step));
  const needsAll = steps.some((step) => isChosen(step) && !(step.isRead && step === steps[0]));
  const due = steps.filter((step) => isChosen(step) || (needsAll && !step.isRead));
  return due.length > 0 ? [{ name, steps: due }] : [];
});
if (chosen.length === 0 && !only.test('page')) throw new Error(`--only: nothing matches ${values.only}`);

const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopped.abort());
const progress = (line: string) => process.stderr.write(`${line}\n`);

/** The medians of Berth and of the peer. The two take turns at being first. */
async function measure({ shells }: BenchedStack, step: Step): Promise<readonly number[]> {
  const { after = '', before = '', command, isRead, peer, place = 'laptop' } = step;
  if (step.onNode !== undefined) await shells.node(step.onNode);
  const commands = [...[command, ...(peer ? [peer[1]] : [])].entries()];
  const seconds = commands.map((): number[] => []);
  for (let round = 0; round < (isRead ? rounds : 1); round++) {
    const timed = (round % 2 ? commands : commands.toReversed()).map(
      ([at, each]) => `start=$(date +%s%N)\n${each}\necho ${at} $(($(date +%s%N) - start)) >&3`,
    );
    const lines = await shells[place](['exec 3>&1 >&2', before, ...timed, after].join('\n'));
    for (const [, at, nanoseconds] of lines.matchAll(/^(\d) (\d+)$/gm))
      seconds[Number(at)]?.push(Number(nanoseconds) / 1e9);
  }
  return seconds.map(median);
}

/** By title: the peer's name, and the cells of each size. */
const rows = new Map<string, { readonly peer: string; readonly cells: Map<string, readonly string[]> }>();

async function record(size: string, title: string, peer: string, work: () => Promise<readonly number[]>) {
  const cells = await work().then(
    ([own = 0, other]) => [
      `${own.toFixed(2)} s`,
      ...(other ? [`${other.toFixed(2)} s`, (own / other).toFixed(2)] : []),
    ],
    (error: unknown) => {
      stopped.signal.throwIfAborted();
      progress(messageOf(error).slice(-2_000));
      process.exitCode = 1;
      return ['failed'];
    },
  );
  progress(`${size}: ${title}: ${cells.join(', ')}`);
  rows.getOrInsert(title, { peer, cells: new Map() }).cells.set(size, cells);
}

for (const [name, size] of sizes) {
  const startMs = performance.now();
  await using stack = await openStack({
    ...{ size, program: resolve(values.program), signal: stopped.signal },
    withCompose: chosen.some(({ steps }) => steps.some(({ peer }) => peer?.[0] === 'Compose')),
    withNode: chosen.some((part) => part.name === 'nodes'),
  });
  progress(`${name}: prepared in ${((performance.now() - startMs) / 1_000).toFixed(0)} s`);
  if (only.test('page'))
    await record(name, "the stack's page", '', async () => [median(await pageSeconds(stack, rounds))]);
  for (const part of chosen) {
    if (part.name === 'nodes') await stack.addNode();
    for (const step of part.steps) await record(name, titleOf(step), step.peer?.[0] ?? '', () => measure(stack, step));
  }
}

const head = ['command', 'peer', ...sizes.keys().flatMap((name) => [`${name}: Berth`, 'peer', 'ratio'])];
const body = [...rows].map(([title, { cells, peer }]) => [
  ...[title, peer],
  ...sizes.keys().flatMap((name) => [0, 1, 2].map((at) => cells.get(name)?.[at] ?? '')),
]);
for (const cells of [head, head.map(() => '---'), ...body]) process.stdout.write(`| ${cells.join(' | ')} |\n`);
for (const [name, size] of sizes) process.stdout.write(`\n${name}: ${JSON.stringify(size)}`);
process.stdout.write(
  `\nMedians of ${rounds} rounds for reads, with a round trip of ${roundTripMs} ms. Load average ${loadavg()[1]?.toFixed(1)}.\n`,
);
