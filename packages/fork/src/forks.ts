export { type Fork, type ForkOptions, openFork } from './fork/fork.ts';
export { ForkDriver } from './fork/fork-driver.ts';
export { checkMigration } from './migration/check-migration.ts';
export { planForks } from './plan/plan-forks.ts';
export { serveFork } from './serve/fork-server.ts';
export { openSimulatedCluster } from './serve/simulated-cluster.ts';
export { readSource } from './state/fork-source.ts';
export { type ForkState, forkStateOf } from './state/fork-state.ts';
