export { Repository, type Snapshot } from './repository.ts';
export { ResticError } from './restic-error.ts';
export { credentialKeys, type RepositoryAccess, type ResticHost } from './restic-process.ts';
export { SpaceReserve } from './space-reserve.ts';
export {
  type ArchiveTask,
  archiveRequest,
  type CopiedVolume,
  heartbeatMs,
  type LogAccess,
  type TaskEvent,
  type VolumeTask,
  volumeTaskRequest,
} from './volume-task.ts';
