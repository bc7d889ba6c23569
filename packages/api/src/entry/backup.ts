// `@berth/api/backup`: backups and restores.

export {
  type Backup,
  type BackupBatches,
  type BackupStatus,
  inconsistencyOf,
  isBackupFinished,
  isOnlyInconsistent,
} from '../berth/v1/backup.ts';
export {
  type BackupRetention,
  type BackupSchedule,
  nextBackupTime,
  targetUnusableCondition,
} from '../berth/v1/backup-schedule.ts';
export {
  type BackupTarget,
  clusterBackupNamespace,
  mayUseTarget,
  raiseLimitAdvice,
  targetLocation,
  targetReadObstacle,
  targetUrlError,
  targetWriteObstacle,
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
export { type RestoreObjects, type RestoreWorkload, restoreCommandOf } from '../berth/v1/restore-objects.ts';
export {
  type BackupContents,
  type BackupOmission,
  hasBackupName,
  qualifiedBackupName,
  type StoredBackup,
  storedBackupNote,
  storedBackupPhase,
  storedBackups,
  type VerificationEvent,
} from '../berth/v1/stored-backup.ts';
export {
  isCount,
  type TaskFailure,
  type TaskProgress,
  type TaskReport,
  taskReportsOf,
} from '../berth/v1/task-report.ts';
export {
  isOmission,
  type MountCoverage,
  mountCoverage,
  mountSource,
  omissionText,
  omittedHostPaths,
  type WorkloadMount,
  workloadMounts,
} from '../restore/backup-coverage.ts';
export { type DeletedVolume, deletionAdvice } from '../restore/deleted-data.ts';
export { hasRestorableResult, jobResultOf } from '../restore/job-results.ts';
export { configuresSource, copiedObject, sourceReference } from '../restore/namespace-copy.ts';
export {
  annotationsOf,
  type ComparedObject,
  declaredState,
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
  withoutAllocations,
  withSpec,
} from '../restore/restorable-object.ts';
export { replacementDirectory, restoreTaskOf, restoreTaskSource } from '../restore/restore-tasks.ts';
export { replicaWarnings, restoreWarnings } from '../restore/restore-warnings.ts';
export { restoredDataLines } from '../restore/restored-data.ts';
export { trialReport } from '../restore/trial-restore.ts';
export {
  awaitsRestore,
  backupExcludeAnnotation,
  backupHooksOf,
  backupPauseAnnotation,
  backupPauseSecondsMax,
  backupPauseSecondsOf,
  type CopyCaveats,
  frozenReason,
  lastBackupAnnotations,
  lastBackupBytesAnnotation,
  lastBackupErrorAnnotation,
  lastBackupInconsistencyAnnotation,
  lastBackupOf,
  lastBackupTimeAnnotation,
  localRestoreSource,
  noLastBackup,
  objectsWrittenAnnotation,
  postBackupPrefix,
  preBackupPrefix,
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
} from '../volume/backup-annotations.ts';
export {
  distinctCopies,
  type HostDirectoryCopy,
  type HostPathRules,
  hostDirectoriesAnnotation,
  hostDirectoriesOf,
  hostMountsOf,
  isHostDirectory,
  isHostDirectoryCopy,
  isPinClaim,
  isSystemPath,
  lastHostBackupOf,
  normalHostPath,
  type OmittedPath,
  outermostPaths,
  parseHostDirectories,
  type RestoredHostDirectory,
  savedFileName,
  savedHostDirectory,
  savedNoDataName,
  usesHostDirectory,
} from '../volume/host-directories.ts';
