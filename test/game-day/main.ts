// Requires: root, docker, dockerd, kubectl, ip, nft, iptables, conntrack, haproxy, wg, wireguard-go, socat, rsync, restic, openssl, dpkg-deb, locust

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { ensureRequirements } from '../../scripts/test-requirements.mjs';
import { interruptionSignal, kindsOf, log, seedOf } from '../load/command-line.ts';
import { publish, type Report } from '../load/report.ts';
import { root } from '../system/support/command.ts';
import { runGameDay } from './game-day.ts';
import type { GameDayRecord } from './record.ts';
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

function reportOfFile(path: string): Report {
  const text = readFileSync(path, 'utf8');
  try {
    return reportOf(JSON.parse(text) as GameDayRecord);
  } catch (cause) {
    throw new Error(`${path} has other content; expected the record.json of a game day`, {
      cause,
    });
  }
}

/** Prints the table of a saved record, saves its picture, and returns the exit code. */
function report(path: string): number {
  return publish(reportOfFile(path), resolve(dirname(path), 'game-day.svg'));
}

async function main(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const options = { seed: text, only: text, out: text, report: text, help: { type: 'boolean' } } as const;
  const { values } = parseArgs({ args: [...args], options });
  if (values.help === true) {
    process.stdout.write(usage);
    return 0;
  }
  if (values.report !== undefined) return report(values.report);

  const seed = seedOf(values.seed);
  const timeline = timelineOf(seed, kindsOf('--only', values.only, eventKinds));
  await ensureRequirements(['test/game-day/main.ts']);
  const directory = resolve(values.out ?? join(root, 'out/game-day'));
  mkdirSync(directory, { recursive: true });
  const signal = interruptionSignal();
  log(`timeline: ${timeline.map((stage) => stage.map(({ kind }) => kind).join(' with ')).join('; ')}`);
  const path = join(directory, 'record.json');
  // A run that fails before its load starts must not leave the results of an earlier one.
  for (const file of [path, join(directory, 'game-day.svg')]) rmSync(file, { force: true });
  let hasFailed = false;
  const save = (record: Omit<GameDayRecord, 'seed'>) => writeFileSync(path, JSON.stringify({ seed, ...record }));
  await runGameDay({ timeline, directory, signal, save, log }).catch((error: unknown) => {
    process.stderr.write(`game day: ${messageOf(error)}\n`);
    hasFailed = true;
  });
  log('done');
  return existsSync(path) && report(path) === 0 && !hasFailed ? 0 : 1;
}

const code = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`game day: ${messageOf(error)}\n`);
  return 2;
});
// The waits of an interrupted event would keep the process alive.
process.exit(code);
