// Requires: root, docker, dockerd, kubectl, ip, nft, iptables, conntrack, haproxy, wg, wireguard-go, socat, rsync, restic, openssl, dpkg-deb, locust

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { ensureRequirements } from '../../scripts/test-requirements.mjs';
import { root } from '../system/support/command.ts';
import { runGameDay } from './game-day.ts';
import type { EventKind, GameDayRecord } from './record.ts';
import { reportOf } from './report.ts';
import { eventKinds, timelineOf } from './timeline.ts';

const usage = `npm run game-day [-- --seed N] [--only EVENT,...] [--out DIR] [--report FILE]

Runs examples/shop on three isolated data centers under load, while it is scaled, released, backed up, cut off and
upgraded. It needs root and Debian 12. test/game-day/README.md describes the method.

  --seed N          shuffle the events, and let them overlap
  --only EVENT,...  run only some of ${eventKinds.join(', ')}
  --out DIR         directory for the record, the picture and the logs (default: out/game-day)
  --report FILE     print the table of a saved record.json, and draw its picture beside it
`;

function log(line: string): void {
  const elapsed = new Date(performance.now()).toISOString().slice(14, 19);
  process.stdout.write(`${elapsed}  ${line}\n`);
}

function seedOf(text: string | undefined): number | undefined {
  if (text !== undefined && !/^\d{1,15}$/.test(text))
    throw new Error(`--seed is "${text}"; expected a whole number of at most 15 digits`);
  return text === undefined ? undefined : Number(text);
}

function kindsOf(text: string | undefined): readonly EventKind[] | undefined {
  return text?.split(',').map((word) => {
    const kind = eventKinds.find((each) => each === word);
    if (kind === undefined) throw new Error(`--only has "${word}"; expected some of ${eventKinds.join(', ')}`);
    return kind;
  });
}

function readRecord(path: string): GameDayRecord {
  const text = readFileSync(path, 'utf8');
  try {
    const record = JSON.parse(text) as GameDayRecord;
    const lists = [record.requests, record.samples, record.statuses, record.events, record.orders.lost];
    if (lists.every(Array.isArray)) return record;
  } catch {
    // The error below covers this case too.
  }
  throw new Error(`--report names ${path}, which has other content; expected the record.json of a game day`);
}

/** Prints the table, saves the picture, and returns the exit code. */
function report(record: GameDayRecord, directory: string): number {
  const { table, svg, holds } = reportOf(record);
  const picture = join(directory, 'game-day.svg');
  writeFileSync(picture, svg);
  process.stdout.write(`\nThe picture is ${picture}\n\n${table}\n`);
  return holds ? 0 : 1;
}

async function main(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const options = { seed: text, only: text, out: text, report: text, help: { type: 'boolean' } } as const;
  const { values } = parseArgs({ args: [...args], options });
  if (values.help === true) {
    process.stdout.write(usage);
    return 0;
  }
  if (values.report !== undefined) return report(readRecord(values.report), dirname(resolve(values.report)));

  const seed = seedOf(values.seed);
  const timeline = timelineOf(seed, kindsOf(values.only));
  await ensureRequirements(['test/game-day/main.ts']);
  const directory = resolve(values.out ?? join(root, 'out/game-day'));
  mkdirSync(directory, { recursive: true });
  const interruption = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(name, () => interruption.abort(new Error(`interrupted by ${name}`)));
  log(`timeline: ${timeline.map((stage) => stage.map(({ kind }) => kind).join(' with ')).join('; ')}`);
  const record = { seed, ...(await runGameDay({ timeline, directory, signal: interruption.signal, log })) };
  writeFileSync(join(directory, 'record.json'), JSON.stringify(record));
  log('done');
  return report(record, directory);
}

const code = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`game day: ${messageOf(error)}\n`);
  return 1;
});
// The waits of an interrupted event would keep the process alive.
process.exit(code);
