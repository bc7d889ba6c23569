export type { BackupFile, BackupFileList } from './berth/v1/backup-files.ts';
export { targetUnusableCondition } from './berth/v1/backup-schedule.ts';
export { targetReadObstacle, targetWriteObstacle } from './berth/v1/backup-target.ts';
export {
  currentRelease,
  isReleaseFinished,
  planSecretsMax,
  releasePlanType,
  type StackRelease,
} from './berth/v1/stack-release.ts';
export {
  type ActiveReleasePhase,
  type LogSource,
  type ReleaseEnd,
  type ReleaseLine,
  type ReleasePhase,
  releaseActivities,
  type ServiceReport,
  type ServiceStep,
  type StackReleaseStatus,
} from './berth/v1/stack-release-status.ts';
export {
  type AttachedPath,
  type CopiedFiles,
  type CopyWriter,
  copiedFilesAnnotation,
  copiedFilesOf,
  copyWritersAnnotation,
  copyWritersOf,
  projectPathsAnnotation,
  projectPathsOf,
} from './core/v1/stack-data-records.ts';
export { deployedDigests, imageIdAnnotation, isSameImage } from './core/v1/stack-images.ts';
export { composeVolumeAnnotation, pathLabel, volumeLabelOf } from './core/v1/volume-labels.ts';
export { releaseProblem, releaseTitle } from './health/release-health.ts';
export { overdueSchedule } from './health/schedule-health.ts';
export { releaseImages } from './images/release-images.ts';
export { localityTest } from './restore/claim-locality.ts';
export { rolloutStateOf } from './rollout/rollout-state.ts';
