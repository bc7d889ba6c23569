/** Searches for objects that stall a server. See docs/internals/object-cost.md. */

import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { searchCases } from './search-cases.ts';
import { SearchProcess, type Timing, turnMsMax } from './search-process.ts';

/** A server ends the session of an agent that is silent for this long. */
const agentMsMax = 1000;
const caseTimeoutMs = 180_000;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string' }, jobs: { type: 'string' } },
});
const jobs = Number(values.jobs ?? Math.min(8, availableParallelism()));
if (!(Number.isInteger(jobs) && jobs > 0)) throw new Error(`--jobs: got "${values.jobs}"; expected a positive integer`);
if (![undefined, 'growth', 'time'].includes(values.only))
  throw new Error(`--only: got "${values.only}"; expected growth or time`);
const matching = searchCases.filter(
  ({ name, seed }) =>
    positionals.length === 0 ||
    positionals.some((text) => (/^[A-Z]\w+$/.test(text) ? seed.kind.kind === text : name.includes(text))),
);
if (matching.length === 0)
  throw new Error(`no case matches ${positionals.join(', ')}; expected a kind or a field path`);
const chosen = matching.filter(({ isRepeat, name }) => !isRepeat || positionals.includes(name));
let findings = 0;

function report(label: 'ok' | 'FOUND' | 'not raised', name: string, text: string): void {
  if (label === 'FOUND') findings += 1;
  console.log(`${label.padEnd(10)} ${name}: ${text}`);
}

async function searchGrowth(): Promise<void> {
  using child = new SearchProcess('count', 5 * caseTimeoutMs);
  for (const [type, cases] of Map.groupBy(
    chosen.filter((each) => each.type !== 'field'),
    (each) => each.type,
  )) {
    const growth = await child.run(cases.map(({ name }) => name));
    if (growth instanceof Error) report('FOUND', `growth of ${type}`, growth.message);
    else {
      for (const { large, place, small } of growth.places)
        report('FOUND', place, `${small} steps become ${large} when ${type} double`);
      for (const name of growth.rejected) report('not raised', name, 'the fields are rejected together');
      console.log(`Counted the work of ${growth.fieldCount} ${type}.`);
    }
  }
}

function reportTiming(name: string, timing: Timing | string | Error): void {
  if (timing instanceof Error) report('FOUND', name, timing.message);
  else if (typeof timing === 'string') report('not raised', name, timing.slice(0, 200));
  else {
    const { agentMs, heapBytes, hot, size, turnMs } = timing;
    const text = `size ${size}, turn ${turnMs.toFixed()} ms, agent ${agentMs.toFixed()} ms, heap ${heapBytes >> 20} MiB`;
    if (turnMs > turnMsMax) report('FOUND', name, `${text}; ${hot}`);
    else report(agentMs > agentMsMax ? 'FOUND' : 'ok', name, text);
  }
}

async function searchTime(): Promise<void> {
  const waiting = chosen.values();
  let unraised = 0;
  const work = async (): Promise<void> => {
    using child = new SearchProcess('time', caseTimeoutMs);
    for (const { name, type } of waiting) {
      const timing = await child.run([name]);
      if (typeof timing === 'string' && type === 'field') unraised += 1;
      reportTiming(name, timing);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  const fields = chosen.filter(({ type }) => type === 'field').length;
  console.log(`Raised ${fields - unraised} of ${fields} fields one by one. Statuses are not searched.`);
  console.log(
    `${matching.length - chosen.length} more fields repeat a definition, such as the pod spec in other kinds.`,
  );
  console.log('They are raised only together with others, or by their full name.');
}

if (values.only !== 'time') await searchGrowth();
if (values.only !== 'growth') await searchTime();
console.log(`${findings} findings.`);
process.exitCode = findings === 0 ? 0 : 1;
