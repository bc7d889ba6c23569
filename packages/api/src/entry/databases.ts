// `@berth/api/databases`: the kinds of database servers, and those that run in a pod.
export type { DatabaseKind } from '../databases/database-kind.ts';
export {
  countedKinds,
  databaseKindOfImage,
  databaseKindOfProgram,
  databaseKinds,
  declaredDataDirectory,
  isCountedDirectory,
  isCountedImage,
  isDatabaseImage,
  isDatabasePort,
  storeAtHostPort,
} from '../databases/database-table.ts';
export { databaseCondition, type RunningDatabase, runningDatabases } from '../databases/running-databases.ts';
export { databaseScriptBase } from '../databases/script-directory.ts';
export { isServerCommand, mayRunSameServer, serverKindOf } from '../databases/server-commands.ts';
export { mountOf, overlap, type SharedMount, sharedMounts } from '../databases/shared-mounts.ts';
