// Times the everyday commands for a stack of five services, with a package of Berth and with Docker Compose on the same
// engine.

import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { composeProgram } from '../../long/compose/orchestrators.ts';
import { BareMachines } from '../../system/support/bare-machines.ts';
import { image, importArguments, writeTestImageFiles } from '../../system/support/test-image.ts';
import { benchedPackage } from '../machine/benched-package.ts';
import {
  berthContender,
  type Contender,
  composeContender,
  measureRound,
  quoted,
  type Shell,
  type Timing,
} from './contenders.ts';

const { values } = parseArgs({
  options: {
    /** An unpacked package. Default: a build of this checkout. */
    package: { type: 'string' },
    /** Another unpacked package, such as the last release. It gets a machine and an engine of its own. */
    baseline: { type: 'string' },
    'same-machine': { type: 'boolean' },
    rounds: { type: 'string', default: '3' },
  },
});
if (!/^[1-9]\d*$/.test(values.rounds)) throw new Error(`--rounds: expected a positive number, got ${values.rounds}`);

const program = await composeProgram();
await using directory = await temporaryDirectory('compose-bench');
const home = await benchedPackage(values.package, directory.path);
const archive = await writeTestImageFiles(directory.path);
await using machines = new BareMachines(values.baseline === undefined ? 1 : 2);
const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopped.abort());
await machines.boot();

async function preparedMachine(name: string): Promise<Shell> {
  const shell: Shell = (commands) => {
    stopped.signal.throwIfAborted();
    return machines.shell(name, `export DOCKER_HOST=unix:///run/docker.sock\n${commands}`);
  };
  await shell(`docker ${importArguments(archive, image).map(quoted).join(' ')}`);
  return shell;
}

const compose = composeContender(program, await preparedMachine('machine-1'));
const berth = await berthContender('Berth', home, compose.shell);
const others = [compose];
if (values.baseline !== undefined)
  others.push(await berthContender('baseline', resolve(values.baseline), await preparedMachine('machine-2')));

const results: (Timing & { readonly contender: Contender; readonly step: string })[] = [];
for (let round = 1; round <= Number(values.rounds); round++)
  for (const contender of [...others, berth])
    for (const [step, timing] of await measureRound(contender, round)) {
      results.push({ ...timing, contender, step });
      process.stderr.write(
        `${contender.name}: ${step}: ${timing.seconds.toFixed(2)} s, ${timing.watchedSeconds.toFixed(2)} s watched\n`,
      );
    }

const head = ['step', 'Berth', 'watch period', ...others.flatMap(({ name }) => [name, `Berth / ${name}`])];
const body = [...Map.groupBy(results, ({ step }) => step)].map(([step, all]) => {
  const median = (of: Contender, value = (each: Timing) => each.seconds - each.watchedSeconds): number => {
    const sorted = all
      .filter(({ contender }) => contender === of)
      .map(value)
      .sort((one, other) => one - other);
    return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
  };
  const own = [median(berth), median(berth, ({ watchedSeconds }) => watchedSeconds)];
  const compared = others.flatMap((other) => [
    `${median(other).toFixed(2)} s`,
    (median(berth) / median(other)).toFixed(2),
  ]);
  return [step, ...own.map((seconds) => `${seconds.toFixed(2)} s`), ...compared];
});
for (const cells of [head, head.map(() => '---'), ...body]) process.stdout.write(`| ${cells.join(' | ')} |\n`);
process.stdout.write(
  `\nMedians of ${values.rounds} rounds. A deploy also takes the watch period, which the other columns exclude.\n`,
);
