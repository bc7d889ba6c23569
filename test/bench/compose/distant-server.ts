// The README's path: `./berth` from a clone, a distant server, and a large image that two services share.

import { get } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { temporaryDirectory } from '@berth/testing';
import { composeProgram } from '../../long/compose/orchestrators.ts';
import { BareMachines } from '../../system/support/bare-machines.ts';
import { root } from '../../system/support/command.ts';
import { quoted } from './contenders.ts';
import { imageMegabytes, prepareMachines, roundTripMs } from './laptop-and-server.ts';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } });
if (!/^[1-9]\d*$/.test(values.rounds)) throw new Error(`--rounds: expected a positive number, got ${values.rounds}`);

const pollMs = 25;
/** A version that does not answer within this time fails the benchmark. */
const answerMsMax = 240_000;

const compose = `DOCKER_CONTEXT=server ${(await composeProgram()).map(quoted).join(' ')} -p peer`;
const berth = quoted(`${root}berth`);
const contenders = [
  { name: 'Berth', port: 8080, up: `${berth} stack deploy shop`, exec: `${berth} stack exec shop web` },
  { name: 'Compose', port: 8081, up: `${compose} up -d --build --wait`, exec: `${compose} exec -T web` },
] as const;
type Contender = (typeof contenders)[number];

interface Timing {
  /** Absent if the step has no new version. */
  readonly answerSeconds?: number;
  readonly endSeconds: number;
}

await using directory = await temporaryDirectory('compose-bench');
await using machines = new BareMachines(2);
const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopped.abort());
process.stderr.write('preparing a laptop and a server\n');
await machines.boot();
const laptop = await prepareMachines(machines, directory.path);

/** The time at which the server first answers with this page. The requests bypass the delay. */
async function firstAnswerMs(port: number, page: string, ended: AbortSignal): Promise<number> {
  const signal = AbortSignal.any([ended, stopped.signal, AbortSignal.timeout(answerMsMax)]);
  for (; ; await sleep(pollMs, undefined, { signal })) {
    const answer = await new Promise<string>((resolve, reject) => {
      const request = { host: machines.addresses[1], port, agent: false, signal: AbortSignal.timeout(250) };
      get(request, (response) => resolve(text(response))).on('error', reject);
    }).catch(() => '');
    if (answer.trim() === page) return Date.now();
  }
}

/** With `version`, the project first gets that variable and that code. */
async function timed({ name, port }: Contender, command: string, version?: readonly [string, string]): Promise<Timing> {
  stopped.signal.throwIfAborted();
  if (version !== undefined)
    await laptop(`cd ${name}; printf 'PORT=${port}\\nGREETING=${version[0]}\\n' >.env; echo ${version[1]} >code`);
  const ended = new AbortController();
  const [times, answerMs] = await Promise.all([
    laptop(`cd ${name}; date +%s%3N\n${command} >&2\ndate +%s%3N`),
    version && firstAnswerMs(port, version.join(' '), ended.signal),
  ]).finally(() => ended.abort());
  const [startMs = 0, endMs = 0] = times.split('\n').map(Number);
  return { endSeconds: (endMs - startMs) / 1_000, ...(answerMs && { answerSeconds: (answerMs - startMs) / 1_000 }) };
}

for (const contender of contenders) {
  const { name, up } = contender;
  await laptop(`cp -r ${quoted(join(import.meta.dirname, 'distant-shop'))} ${name}`);
  const { endSeconds } = await timed(contender, up, ['0', `${name}-0`]);
  process.stderr.write(`${name}: first deploy: ${endSeconds.toFixed(2)} s\n`);
}

const results: (Timing & { readonly contender: Contender; readonly step: string })[] = [];
for (let round = 1; round <= Number(values.rounds); round++)
  for (const contender of contenders) {
    const { exec, name, up } = contender;
    const steps = {
      'no change': () => timed(contender, up),
      'one changed variable': () => timed(contender, up, [String(round), `${name}-${round - 1}`]),
      'one changed file': () => timed(contender, up, [String(round), `${name}-${round}`]),
      '`exec`': () => timed(contender, `${exec} echo`),
    };
    for (const [step, measure] of Object.entries(steps)) {
      const timing = await measure();
      results.push({ ...timing, contender, step });
      process.stderr.write(`${name}: ${step}: ${JSON.stringify(timing)}\n`);
    }
  }

function medianCell(seconds: readonly number[]): string {
  const sorted = seconds.toSorted((one, other) => one - other);
  const median = ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
  return sorted.length === 0 ? 'n/a' : `${median.toFixed(1)} s`;
}

const columns = (['answerSeconds', 'endSeconds'] as const).flatMap((field) =>
  contenders.map((contender) => ({ contender, field })),
);
const titles = { answerSeconds: 'new version answers', endSeconds: 'command ends' };
const head = ['step', ...columns.map(({ contender, field }) => `${contender.name}: ${titles[field]}`)];
const body = [...Map.groupBy(results, ({ step }) => step)].map(([step, all]) => [
  step,
  ...columns.map(({ contender, field }) =>
    medianCell(all.flatMap((each) => (each.contender === contender ? (each[field] ?? []) : []))),
  ),
]);
for (const cells of [head, head.map(() => '---'), ...body]) process.stdout.write(`| ${cells.join(' | ')} |\n`);
process.stdout.write(
  `\nMedians of ${values.rounds} rounds, with a round trip of ${roundTripMs} ms and an image of ${imageMegabytes} MB.\n`,
);
