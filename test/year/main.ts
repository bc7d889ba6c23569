// Requires: root, docker, dockerd, ip, nft, iptables, conntrack, haproxy, rsync, restic, ssh, sshd, dpkg-deb, locust, git, script, pebble, docker-registry

import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { ensureRequirements } from '../../scripts/test-requirements.mjs';
import { interruptionSignal, kindsOf, log, seedOf } from '../load/command-line.ts';
import { publish } from '../load/report.ts';
import { root } from '../system/support/command.ts';
import { calendarOf } from './calendar.ts';
import { events } from './event-table.ts';
import { reportOf } from './report.ts';
import { runYear } from './year.ts';

const usage = `npm run test:year [-- --seed N] [--events EVENT,...] [--berth PROGRAM]

Takes a Compose application through a small team's year, under continuous orders. It needs root and Debian 12.
test/year/README.md describes the method.

  --seed N            choose the events (default: 1)
  --events EVENT,...  run these instead, in this order: ${Object.keys(events).join(', ')}
  --berth PROGRAM     test the command of another checkout or package
`;

async function main(args: readonly string[]): Promise<number> {
  const text = { type: 'string' } as const;
  const options = { seed: text, events: text, berth: text, help: { type: 'boolean' } } as const;
  const { values } = parseArgs({ args: [...args], options });
  if (values.help === true) {
    process.stdout.write(usage);
    return 0;
  }
  const seed = seedOf(values.seed) ?? 1;
  const calendar = kindsOf('--events', values.events, Object.keys(events)) ?? calendarOf(seed, events);
  const program = resolve(values.berth ?? join(root, 'berth'));
  if (statSync(program, { throwIfNoEntry: false })?.isFile() !== true)
    throw new Error(`--berth: ${program} is not a file; expected a program, such as usr/bin/berth of a package`);
  await ensureRequirements(['test/year/main.ts']);
  const directory = join(root, 'out/year', values.events === undefined ? `seed-${seed}` : 'events');
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  log(`events: ${calendar.join(',')}`);
  log(`the transcript and the logs are in ${directory}`);
  const record = await runYear({ calendar, directory, program, signal: interruptionSignal() });
  writeFileSync(join(directory, 'record.json'), JSON.stringify(record));
  return publish(reportOf(record), join(directory, 'year.svg'));
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`year: ${messageOf(error)}\n`);
  return 2;
});
