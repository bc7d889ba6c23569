export type { Fork } from './fork/fork.ts';
export { fieldAt, kindRole, migrationGroups } from './migration/input-kinds.ts';
export type * from './migration/migration-report.ts';
export type {
  MigrationInput,
  MigrationReport,
  Note,
  PlacedObject,
  RouterInput,
  TraefikInput,
  Verdict,
} from './migration/migration-report.ts';
export { traefikSettings } from './migration/traefik-settings.ts';
export { runPlan, serverPlanner } from './plan/plan-process.ts';
export type { SimulationStatus } from './serve/fork-server.ts';
export type { SimulatedTopology } from './serve/simulated-cluster.ts';
export type { ForkSource } from './state/fork-source.ts';

/** Loads the parts that run a fork in this process. They import the whole control plane, which `runPlan` does not. */
export function loadForks(): Promise<typeof import('./forks.ts')> {
  return import('./forks.ts');
}
