// `@berth/api/backup`: backups and restores.

export {
  type Backup,
  type BackupBatches,
  type BackupStatus,
  inconsistencyOf,
  isBackupFinished,
} from '../berth/v1/backup.ts';
export { type BackupRetention, type BackupSchedule, nextBackupTime } from '../berth/v1/backup-schedule.ts';
export {
  type BackupTarget,
  clusterBackupNamespace,
  mayUseTarget,
  targetLocation,
  targetUrlError,
} from '../berth/v1/backup-target.ts';
export type { BackupVolume } from '../berth/v1/backup-volume.ts';
export {
  hasUnwrittenObjects,
  isRestoreFinished,
  isRestoreRetrying,
  isRestoreSwitched,
  type Restore,
  type RestoreClaim,
  type RestoreClaimStatus,
  type RestoreStatus,
} from '../berth/v1/restore.ts';
export {
  type RestoreObjects,
  type RestoreWorkload,
  restoreCommandOf,
} from '../berth/v1/restore-objects.ts';
export {
  type BackupContents,
  hasBackupName,
  qualifiedBackupName,
  type StoredBackup,
  storedBackupNote,
  storedBackups,
  type VerificationEvent,
} from '../berth/v1/stored-backup.ts';
export { type TaskFailure, type TaskProgress, type TaskReport, taskReportsOf } from '../berth/v1/task-report.ts';
export {
  awaitsRestore,
  backupExcludeAnnotation,
  backupHooksOf,
  backupPauseSecondsOf,
  type CopyCaveats,
  lastBackupAnnotation,
  lastBackupAnnotations,
  lastBackupBytesAnnotation,
  lastBackupErrorAnnotation,
  lastBackupInconsistencyAnnotation,
  lastBackupOf,
  lastBackupTimeAnnotation,
  localRestoreSource,
  objectsWrittenAnnotation,
  type RestoreSource,
  recoveredAtAnnotation,
  recoveryRetentionDays,
  restoredAnnotation,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreOwnersAnnotation,
  restoreProgressAnnotation,
  restoreSourceOf,
  restoringAnnotation,
  resumeFailedCondition,
  withoutVolumeState,
} from '../core/v1/backup-annotations.ts';
export {
  distinctCopies,
  type HostDirectoryCopy,
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  hostMountsOf,
  isHostDirectory,
  isHostDirectoryCopy,
  isPinClaim,
  isSystemPath,
  isWithin,
  lastHostBackupOf,
  lastHostBackupsAnnotation,
  normalHostPath,
  outermostPaths,
  parseHostDirectories,
  type RestoredHostDirectory,
  savedHostDirectory,
  usesHostDirectory,
} from '../core/v1/host-directories.ts';
export { earlierRestoreWarning, lacksObjectRestores, serversLack } from '../earlier-releases/object-restores.ts';
export { type MountCoverage, mountCoverage, omissionAdvice, omittedHostPaths } from '../restore/backup-coverage.ts';
export { claimRestoration } from '../restore/claim-restoration.ts';
export { type DeletedVolume, deletedVolume, deletionAdvice } from '../restore/deleted-volume.ts';
export { hasRestorableResult, jobRestoration, jobResultOf } from '../restore/job-restoration.ts';
export { configuresSource, copiedObject, sourceReference } from '../restore/namespace-copy.ts';
export {
  annotationsOf,
  type ComparedObject,
  desiredState,
  forCreation,
  forUpdate,
  hasRestoredStatus,
  isCustomResource,
  isSameIncarnation,
  kindOf,
  managingOwner,
  ownersOf,
  restoredState,
  specOf,
  withMetadata,
  withSpec,
} from '../restore/restorable-object.ts';
export { type ObjectSource, type Restoration, writeRestoration } from '../restore/restoration.ts';
export { findObject, patchForRestore, type RestoreClient } from '../restore/restore-client.ts';
export { plainRestoration, planRestoration, restoreObstacle, wouldBeRetaken } from '../restore/restore-plan.ts';
export { canHoldVolumes, mayCreate, requestRestore, restoresPath } from '../restore/restore-request.ts';
export { replacementDirectory, restoreTaskOf, restoreTaskSource } from '../restore/restore-tasks.ts';
export { replicaWarnings, restoreWarnings } from '../restore/restore-warnings.ts';
export { restoredDataLines } from '../restore/restored-data.ts';
export { revisionRestoration, stableRevisionIn } from '../restore/revision-restoration.ts';
