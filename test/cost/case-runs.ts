import { bodyBounds } from '../../packages/control-plane/src/http/json-text.ts';
import { requestLimits } from '../../packages/store/src/index.ts';
import { contextState, MeteredCluster } from './metered-cluster.ts';
import { int32Max } from './schema-fields.ts';
import {
  commonSize,
  elementsWithin,
  isRepeat,
  type Raising,
  raising,
  type SearchCase,
  searchCases,
} from './search-cases.ts';
import { type Growth, type Timing, turnMsMax } from './search-process.ts';
import { hotFunctions, placeOf, takeCounts, type WorkCounts } from './work-counters.ts';

const state = await contextState();
/** Only for dry runs. */
const admission = await MeteredCluster.open(state, 'virtual');

const caseOf = (name: string): SearchCase => searchCases.find((each) => each.name === name) as SearchCase;
const isCount = ({ fields }: SearchCase): boolean => fields[0]?.type === 'count';

function raised(each: SearchCase): Promise<Raising | string> {
  return raising(each, async (object) => !(await admission.create(each.seed.kind, object, { dryRun: true })));
}

/** The size at which the object reaches a limit of its schema, of request bodies or of the store. */
function sizeMax(each: SearchCase, { objectAt }: Raising): number {
  const { schema, type } = (each.type === 'field' && each.fields[0]) || {};
  if (isCount(each)) return schema?.maximum ?? int32Max;
  const [small = '', large = ''] = [40, 41].map((size) => JSON.stringify(objectAt(size)));
  const room = (limit: number, measure: (text: string) => number): number =>
    (0.95 * limit) / (measure(large) - measure(small));
  const entries = room(bodyBounds.entries, (text) => text.split(/[,[{]/).length);
  const bytes = room(requestLimits.txnBytes, (text) => text.length);
  const own = Math.max(...each.fields.map(elementsWithin));
  return Math.floor(Math.min(entries, bytes, own, type === 'map' ? 0.95 * bodyBounds.keys : own));
}

/** Creates the object within a quarter of the largest size that is accepted. Returns that size, or the rejection. */
async function createLargest(
  cluster: MeteredCluster,
  each: SearchCase,
  found: Raising,
  most: number,
): Promise<number | string> {
  const create = (size: number, dryRun = false) => cluster.create(each.seed.kind, found.objectAt(size), { dryRun });
  let [low, high] = [1, most];
  if ((await create(high)) === undefined) return high;
  while (high > Math.max(low + 1, low * 1.25)) {
    const middle = Math.round(Math.sqrt(low * high));
    [low, high] = (await create(middle, true)) === undefined ? [middle, high] : [low, middle];
  }
  // A dry run does not check the limits of a transaction.
  for (; ; low = Math.floor(low * 0.8)) {
    const rejection = await create(low);
    if (rejection === undefined || low === 1) return rejection ?? low;
  }
}

/** Measures a case at its largest size. A string says why it could not be raised. */
export async function timeCase(name: string): Promise<Timing | string> {
  const each = caseOf(name);
  const found = await raised(each);
  if (typeof found === 'string') return found;
  const run = async (most: number) => {
    await using cluster = await MeteredCluster.open(state, 'cpu');
    const size = await createLargest(cluster, each, found, most);
    if (typeof size === 'number') await cluster.exercise(each.seed);
    const { agentMs, heapBytes, world } = cluster;
    return { most, size, agentMs, heapBytes, turn: world.longestTurn, hasRefusals: await cluster.hasRefusals() };
  };
  const first = await run(sizeMax(each, found));
  if (typeof first.size === 'string') return first.size;
  // The objects that controllers derive can be larger, and reach a limit first.
  const second = first.hasRefusals && !isCount(each) ? await run(Math.ceil(first.size / 2)) : first;
  const { heapBytes, most, size, turn } = second.turn.cpuMs > first.turn.cpuMs ? second : first;
  const timing = {
    size: Number(size),
    heapBytes,
    agentMs: Math.max(first.agentMs, second.agentMs),
    turnMs: turn.cpuMs,
    hot: '',
  };
  // The garbage of an earlier case, or code that is not yet optimized, can make one run slow.
  if (turn.cpuMs > turnMsMax)
    timing.hot = await hotFunctions(async () => {
      const again = (await run(most)).turn;
      timing.turnMs = Math.min(turn.cpuMs, again.cpuMs);
      return again;
    });
  return timing;
}

/**
 * Counts the work of cases at two sizes. Twice the elements may cause twice the work, and a larger count none. All
 * cases must have the same type.
 */
export async function countCases(names: readonly string[]): Promise<Growth> {
  const cases: (SearchCase & Raising)[] = [];
  for (const each of names.map(caseOf)) {
    const found = await raised({ ...each, fields: each.fields.filter((field) => !isRepeat(each.seed, field)) });
    if (typeof found !== 'string') cases.push({ ...each, ...found });
  }
  const rejected = new Set<SearchCase>();
  const countAt = async (size: number): Promise<WorkCounts> => {
    for (const each of cases) {
      await using cluster = await MeteredCluster.open(state, 'virtual');
      // The work of a rejection must be counted at both sizes.
      if ((await cluster.create(each.seed.kind, each.objectAt(size))) || rejected.has(each)) rejected.add(each);
      else await cluster.exercise(each.seed);
    }
    return await takeCounts();
  };
  const [size, factor, least] = cases.some(isCount) ? [100_000, 1.5, 90_000] : [commonSize, 3, commonSize ** 2 / 3];
  await takeCounts();
  const [large, small] = [await countAt(size), await countAt(size / 2)];
  return {
    fieldCount: cases.reduce((sum, each) => sum + (rejected.has(each) ? 0 : each.fieldCount), 0),
    rejected: [...rejected].map(({ name }) => name),
    places: [...large]
      .filter(([key, count]) => count >= least && count > factor * (small.get(key) ?? 0))
      // Cubic work grows by 8. More comes from code that runs only above some size.
      .filter(([key, count]) => cases.some(isCount) || count < 10 * (small.get(key) ?? 0))
      .map(([key, count]) => ({ place: placeOf(key), small: small.get(key) ?? 0, large: count })),
  };
}
