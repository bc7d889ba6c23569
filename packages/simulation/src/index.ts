export { EventQueue, SeededRandom } from '@berth/world';
export type { Plan } from './consensus/plan.ts';
export { generatePlan } from './consensus/plan-generation.ts';
export { type Failure, type RunResult, runPlan } from './consensus/run.ts';
export { type Call, History, type Operation, type Outcome } from './history/history.ts';
export { checkByRevisions } from './history/revision-check.ts';
export { checkKey, type Verdict } from './history/wing-gong.ts';
export { Probes } from './probes.ts';
export { TraceHash } from './world/trace-hash.ts';
