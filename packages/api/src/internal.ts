export { isOnlyInconsistent } from './berth/v1/backup.ts';
export type { BackupFile, BackupFileList } from './berth/v1/backup-files.ts';
export { targetUnusableCondition } from './berth/v1/backup-schedule.ts';
export { targetReadObstacle, targetWriteObstacle } from './berth/v1/backup-target.ts';
export {
  type ImageUpdate,
  type ImageWatch,
  type ImageWatchSpec,
  type ImageWatchStatus,
  windowStartMs,
} from './berth/v1/image-watch.ts';
export {
  awaitsPlan,
  copiedPartName,
  copyDataExpiryMs,
  copyExpiryMs,
  copyNamespace,
  copyNamespacePrefix,
  hasVerdict,
  isLastingCopy,
  isOwnedByCopy,
  lastProof,
  type PreviewSpec,
  type StackCopy,
  setAsideKind,
  snapshotPartAnnotation,
  tooManyPreviews,
} from './berth/v1/stack-copy.ts';
export {
  type ActiveCopyPhase,
  type CopiedBackup,
  type CopyVerdict,
  copyActivities,
  type PreviewStatus,
  type ReportLine,
  type StackCopyStatus,
} from './berth/v1/stack-copy-status.ts';
export {
  isMoveFinished,
  type StackMove,
  type StackMoveSpec,
  type StackMoveStatus,
  type StackMoveVolume,
} from './berth/v1/stack-move.ts';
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
  type ConversionPhase,
  type ConversionPlan,
  type ConversionReport,
  isConversionFinished,
  type StorageConversion,
  type StorageConversionSpec,
  type StorageConversionStatus,
} from './berth/v1/storage-conversion.ts';
export { storedBackupPhase } from './berth/v1/stored-backup.ts';
export { isCount } from './berth/v1/task-report.ts';
export { backupPauseSecondsMax } from './core/v1/backup-annotations.ts';
export { standbyAnnotations } from './core/v1/claim-requests.ts';
export {
  optionalSurgeAnnotation,
  routedPort,
  routedPortsAnnotation,
  startPeriodAnnotation,
} from './core/v1/docker-restarts.ts';
export { failoverCommand } from './core/v1/failover-command.ts';
export { digestsOf, type ImageOrigin, imageOrigin } from './core/v1/image-origin.ts';
export {
  abbreviatedImage,
  formatImage,
  hasDigest,
  imageBaseName,
  imageTag,
  isDatabaseImage,
  isImageId,
  isPinnedImage,
  isSameImage,
  isSameRepository,
  parseImage,
  repositoryOf,
  withDefaultTag,
  withDigest,
} from './core/v1/image-reference.ts';
export { shortListLengthMax } from './core/v1/json-annotation.ts';
export { isOwnerTag, withoutNamespace } from './core/v1/namespace-images.ts';
export {
  type CopySource,
  copyOfAnnotation,
  copySourceOf,
  isCopyNamespace,
  isSealed,
  type RefusedConnection,
  sealAnnotation,
} from './core/v1/namespace-seal.ts';
export { copyMarginBytes, copyMemoryBytesMin, diskReserveShare, reserveBytes } from './core/v1/node-reserves.ts';
export { dependenciesError } from './core/v1/pod-dependencies.ts';
export { configSecrets, podSecrets, secretContents } from './core/v1/pod-secrets.ts';
export { isRestoredDirectory, isTimeZoneFile, sealObstacle } from './core/v1/seal-obstacles.ts';
export {
  type AttachedPath,
  type CopiedFiles,
  type CopyWriter,
  convertedFromAnnotation,
  copiedFilesAnnotation,
  copiedFilesOf,
  copyWritersAnnotation,
  copyWritersOf,
  pendingConversion,
  projectPathsAnnotation,
  projectPathsOf,
} from './core/v1/stack-data-records.ts';
export { deployedDigests, imageIdAnnotation } from './core/v1/stack-images.ts';
export { extraHostsAnnotation, extraHostsOf, isExtraHost } from './core/v1/stack-names.ts';
export {
  type ClaimProtection,
  defaultIntervals,
  expectedAgeSeconds,
  isLeftUnprotected,
  protectedAnnotations,
  protectionFault,
  protectionLabel,
  protectionName,
  protectionObject,
  protectionOf,
  protectionRecordOf,
  type StackProtection,
} from './core/v1/stack-protection.ts';
export { setAsideDirectory } from './core/v1/volume-history.ts';
export { composeVolumeAnnotation, pathLabel, volumeLabelOf } from './core/v1/volume-labels.ts';
export { holdsData, type NamedVolume, namedVolumes, resolveVolume } from './core/v1/volume-lookup.ts';
export { type VolumeNames, volumeNamesOf, withVolumeNames } from './core/v1/volume-wording.ts';
export { hasLongLists } from './earlier-releases/long-lists.ts';
export { neededFeatures } from './features/feature-table.ts';
export { type ExpiringCertificate, expiringCertificateAnnotation, expiryMessage } from './health/certificate-health.ts';
export { stacksOfClaim } from './health/claim-health.ts';
export { proofProblems, stackProofs } from './health/copy-health.ts';
export { actionTest, dividedProblems, listedProblems, nodeLossConsequences } from './health/problem-order.ts';
export { releaseProblem, releaseTitle } from './health/release-health.ts';
export { overdueSchedule } from './health/schedule-health.ts';
export {
  type LossOutcome,
  outcomeText,
  type StackSurvival,
  type StackSurvivalList,
  type SurvivalOutcome,
  survivalOutcomes,
  survivalPath,
} from './health/stack-survival.ts';
export { problemTexts } from './health/volume-problems.ts';
export { releaseImages } from './images/release-images.ts';
export { annotationsBytesMax, annotationsFit } from './meta/v1/object-meta-validation.ts';
export {
  isolationPolicyName,
  type RefusedFlow,
  type SealEntry,
  type SealOpenings,
  sealOpeningSection,
  sealPath,
  sealSection,
} from './network-policy/seal-section.ts';
export {
  type FailureMinute,
  failureMinutesMax,
  type LoggedNamespace,
  type LoggedRelease,
  type MissingRecords,
  type NodeAnswer,
  type NodeQuestion,
  nodeRequestsPath,
  type RequestLogSettings,
  type RouteFailures,
} from './requests/node-requests.ts';
export {
  addTotals,
  detached,
  figuresOf,
  latencyBucket,
  noTotals,
  otherKey,
  pathRank,
  type RequestFigures,
  type RequestTotals,
  requestsOf,
  statusClass,
  type TotalsByKey,
  TotalsTable,
} from './requests/request-counts.ts';
export { type RequestFilter, type RequestTest, requestTests } from './requests/request-filter.ts';
export {
  type RequestReason,
  type RequestRecord,
  recordText,
  requestReasons,
  requestRetentionMs,
} from './requests/request-record.ts';
export {
  gapTexts,
  type NodeRequestRecord,
  type PathFigures,
  type ReleaseMark,
  type RequestGaps,
  type RequestHistory,
  type RequestList,
  type RequestSummary,
  type RequestView,
  requestRecordsMax,
  requestsPath,
  type UsualPage,
  type UsualPageList,
  usualPages,
} from './requests/request-responses.ts';
export { localityTest } from './restore/claim-locality.ts';
export { savedClaims } from './restore/saved-claims.ts';
export { isContainedKind, isWorkloadKind, podTemplateIn, withinSeal } from './restore/sealed-objects.ts';
export { rolloutStateOf } from './rollout/rollout-state.ts';
export type { ConversionTask, SwitchResult } from './storage/v1/conversion-task.ts';
export { disposableAnnotation, isDisposable } from './storage/v1/local-volume.ts';
export {
  automaticSnapshotLabel,
  conversionStallMs,
  describeFileSystem,
  fileSystemSection,
  oldDataRemedy,
  type SnapshotCost,
  snapshotCost,
  storageCommand,
  type VolumeFileSystem,
  volumeFileSystemOf,
} from './storage/v1/volume-file-system.ts';
export { checkDnsLabel } from './text/name-format.ts';
export { isSecretName, masked, secretsOf } from './text/secret-masking.ts';
export { shellWord } from './text/shell-word.ts';
export {
  type CountedDatabase,
  manyRows,
  parseTableCounts,
  sqliteTablesPath,
  tableLine,
  uncountedRows,
} from './text/table-counts.ts';
