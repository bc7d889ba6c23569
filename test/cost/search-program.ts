// The child process of `SearchProcess`.
import '../fast-imports.ts';
import { startCounting } from './work-counters.ts';

const isCounting = process.argv[2] === 'count';
if (isCounting) await startCounting();
const { countCases, timeCase } = await import('./case-runs.ts');
process.on('message', async (names: string[]) =>
  process.send?.(await (isCounting ? countCases(names) : timeCase(names[0] ?? ''))),
);
process.on('disconnect', () => process.exit());
