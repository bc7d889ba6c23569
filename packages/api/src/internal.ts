export type { BackupFile, BackupFileList } from './berth/v1/backup-files.ts';
export { targetUnusableCondition } from './berth/v1/backup-schedule.ts';
export { targetReadObstacle, targetWriteObstacle } from './berth/v1/backup-target.ts';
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
