// `@berth/api/databases`: the kinds of database servers, those that run in a pod, and the reports on the data of a copy.
export {
  baselineClaimName,
  copyDataPath,
  type DataEvent,
  type DataGap,
  type DataLoss,
  type DataPlace,
  type DataRename,
  type DataReport,
  type DataRequest,
  type DataStep,
  type DataTask,
  joinedReports,
  type ServerState,
  scriptsClaimName,
  type TableLock,
  type VolumeContent,
} from '../databases/data-reports.ts';
export type { DatabaseKind } from '../databases/database-kind.ts';
export {
  databaseKindOfImage,
  databaseKindOfProgram,
  databaseKinds,
  declaredDataDirectory,
  isDatabaseImage,
  isDatabasePort,
  storeAtHostPort,
} from '../databases/database-table.ts';
export { databaseCondition, type RunningDatabase, runningDatabases } from '../databases/running-databases.ts';
export {
  fittingServers,
  parseSavedServers,
  type SavedContent,
  type SavedDatabase,
  type SavedServer,
  savedServersLengthMax,
} from '../databases/saved-servers.ts';
export { isServerCommand, mayRunSameServer, serverKindOf } from '../databases/server-commands.ts';
export { mountOf, overlap, type SharedMount, sharedMounts } from '../databases/shared-mounts.ts';
export {
  type LogBase,
  type LogHistory,
  type LogPiece,
  type LogRecovery,
  type LogShape,
  piecesAfter,
  type SavedLogBase,
} from '../wal/log-histories.ts';
