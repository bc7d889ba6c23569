import { readFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { getCallSites } from 'node:util';

/** How often the busiest block of each function has run, by `URL offset`, or by `URL:line` for searches of arrays. */
export type WorkCounts = ReadonlyMap<string, number>;

const session = new Session();
session.connect();
const scans = new Map<string, number>();
/** Finding the caller is slow, so one caller is charged for this many elements. */
const scanSample = 1000;

const isProduct = (url: string): boolean => /\/packages\/[^/]+\/src\//.test(url);
const shortened = (url: string): string => url.replace(/.*\/packages\//, '');

/** Call this before the product's modules are loaded, which gives their functions counters. */
export async function startCounting(): Promise<void> {
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
  let scanned = 0;
  // These methods call no function, so coverage does not see their work.
  for (const name of ['includes', 'indexOf'] as const) {
    const original = Array.prototype[name];
    function counted(this: unknown[], value: unknown, from?: number): unknown {
      if (this.length >= 50) scanned += this.length;
      if (scanned >= scanSample) {
        const { lineNumber, scriptName = '' } = getCallSites(2)[1] ?? {};
        const place = `${scriptName}:${lineNumber}`;
        if (isProduct(place)) scans.set(place, (scans.get(place) ?? 0) + scanned);
        scanned = 0;
      }
      return Reflect.apply(original, this, [value, from]);
    }
    Object.defineProperty(Array.prototype, name, { value: counted });
  }
}

/** The work since the last call. */
export async function takeCounts(): Promise<WorkCounts> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const counts = new Map(scans);
  scans.clear();
  for (const { functions, url } of result.filter((script) => isProduct(script.url)))
    for (const { ranges } of functions)
      counts.set(`${url} ${ranges[0]?.startOffset}`, Math.max(...ranges.map(({ count }) => count)));
  return counts;
}

/** The file and line of a key of `WorkCounts`. */
export function placeOf(key: string): string {
  const [url = '', offset] = key.split(' ');
  if (offset === undefined) return shortened(url);
  return `${shortened(url)}:${readFileSync(new URL(url), 'utf8').slice(0, Number(offset)).split('\n').length}`;
}

/** Profiles the work, and names the functions that took most of the period that it returns, with their callers. */
export async function hotFunctions(work: () => Promise<{ fromUs: number; toUs: number }>): Promise<string> {
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  const { fromUs, toUs } = await work();
  const { nodes, samples = [], startTime, timeDeltas = [] } = (await session.post('Profiler.stop')).profile;
  const stacks = new Map<number, readonly string[]>();
  for (const { callFrame, children = [], id } of nodes) {
    const isNamed = isProduct(callFrame.url) && callFrame.functionName !== '';
    const stack = [...(stacks.get(id) ?? []), ...(isNamed ? [callFrame.functionName] : [])];
    for (const each of [id, ...children]) stacks.set(each, stack);
  }
  let atUs = startTime;
  const inside = samples.filter((_, at) => {
    atUs += timeDeltas[at] ?? 0;
    return atUs >= fromUs && atUs <= toUs;
  });
  const names = inside.flatMap((id) => [...new Set(stacks.get(id))]);
  return [...Map.groupBy(names, (name) => name)]
    .filter(([, { length }]) => length >= inside.length / 5)
    .slice(-10)
    .map(([name, { length }]) => `${name} ${Math.round((100 * length) / inside.length)}%`)
    .join(', ');
}
