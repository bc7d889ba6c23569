export type { Codec } from './cluster/deploy-context.ts';
export { isStoppedService } from './cluster/service-state.ts';
export { SharedReads, type SharingClient } from './cluster/shared-reads.ts';
export { created } from './cluster/stack-objects.ts';
export { stackCommandLine } from './cluster/stack-scope.ts';
export { isBuildOf, isRemoteContext } from './convert/build-plan.ts';
export { copyRunOf } from './convert/copy-settings.ts';
export { type FileValue, fileValues } from './convert/file-facts.ts';
export { isIdle } from './convert/idle-workloads.ts';
export type { HostCryptography } from './convert/object-parts.ts';
export { type OtherProfiles, otherProfilesOf } from './convert/profile-groups.ts';
export { runCopy } from './copies/copy-phases.ts';
export type { BackupPlacement, ClaimPlace, CopyPorts, PreviewCertificates, RefusalReport } from './copies/copy-run.ts';
export type { CopyOptions } from './copies/copy-submission.ts';
export {
  createCopy,
  removeCopy,
  stackCopies,
  stackCopyPath,
  submitCopy,
  withStoredPlan,
} from './copies/copy-submission.ts';
export { previewObstacle } from './copies/preview-phases.ts';
export { hostsIn, isCovered, previewSettingsName, previewVariables } from './copies/preview-routes.ts';
export { EnvFileError } from './document/env-file.ts';
export { variableFault } from './document/process-limits.ts';
export { releaseFromClient } from './phases/client-release.ts';
export { finishingLabel, keptDataLines } from './phases/data-phases.ts';
export {
  laterWorkloadLine,
  laterWorkloads,
  listKind,
  stackNameOf,
  stopWorkloads,
} from './phases/later-workloads.ts';
export { claimsIn, podSpecsOf } from './phases/pod-claims.ts';
export { releaseOrder } from './phases/release-order.ts';
export { carryOut } from './phases/release-phases.ts';
export { type DataReturn, parseRequest, type ReleaseRequest, requestBytesMax } from './phases/release-request.ts';
export type { PodRequest, PodResponse } from './phases/release-run.ts';
export {
  activityOf,
  awaitActiveRelease,
  awaitTurn,
  releaseObjects,
  removeReleaseObjects,
  StackBusy,
  stackReleasePath,
  submitRelease,
  type Turn,
} from './phases/release-submission.ts';
export {
  type FollowedService,
  type LiveLookup,
  RolloutProgress,
  type RolloutVerdict,
  rejectReplaced,
  verdictOf,
} from './phases/rollout-progress.ts';
export { claimsOf, dataNames, snapshotsPath, uncoveredMounts, writableMounts } from './phases/stack-snapshots.ts';
export { deployedBuild } from './planning/image-references.ts';
export { warnOfOmission, withOtherProfiles } from './planning/other-profiles.ts';
export { checkPlan } from './planning/plan-checks.ts';
export { plannedLogins } from './planning/registry-auth.ts';
export { imageWatchOf, imageWatchPath } from './planning/rejected-images.ts';
export { servedRelease, settledRelease } from './planning/repeated-release.ts';
export { planRollback } from './planning/rollback-plan.ts';
export { newStackOf } from './planning/stack-plan.ts';
export { envText } from './project/env-reading.ts';
export { canonicalPath, checkoutRoot, projectRoots } from './project/project-root.ts';
export {
  filesWith,
  SettingsRefusal,
  withImport,
  withoutVariables,
  withPipedLines,
  withProjectEnvFiles,
  withRole,
  withValues,
} from './project/settings-edits.ts';
export {
  isSameFile,
  type ProjectUses,
  type SettingsPlace,
  settingsUses,
  storedPathOf,
} from './project/settings-files.ts';
export {
  allValues,
  filesWithout,
  settingsValues,
  shellReferences,
  type ValueChanges,
  valueChanges,
} from './project/settings-values.ts';
export {
  definedNames,
  isServiceFile,
  noSettings,
  type StackSettings,
  type StoredFile,
} from './project/stack-settings.ts';
export { rehearsalCell, userName } from './records/release-history.ts';
export {
  commitOf,
  type GitCommit,
  inputsOf,
  type PresentInputs,
  type ReleaseInputs,
  releaseWithInputs,
  replacedRelease,
} from './records/release-inputs.ts';
export { decodeText, encodeText, recordName, secretPath, storedReleases } from './records/release-records.ts';
export {
  type CurrentSettings,
  changeSettings,
  hasSettings,
  haveSettingsChanged,
  isSharedFormat,
  keepVersion,
  removeSettings,
  SettingsChanged,
  type SettingsVersion,
  settingsBytesMax,
  settingsStamp,
  settingsVersion,
  storedSettings,
} from './records/settings-record.ts';
export { isIncomplete, resumptionNote, withOrphans, writeAll } from './restore/object-writes.ts';
export {
  objectPath,
  type PastObject,
  type RestoreWriter,
  type TargetRestoration,
  titleOf,
} from './restore/restoration.ts';
export { executeRestore, orderedData, type RestoreOrder } from './restore/restore-execution.ts';
export { filledClaims, planRestore, type RestoreContent, type RestorePlan } from './restore/restore-plan.ts';
export { carryOutRestore } from './restore/restore-release.ts';
export { stopCompletedJobs } from './restore/stack-jobs.ts';
export type { StackChange } from './review/change-summary.ts';
export type { CheckoutFacts, GitFacts, ReviewFacts } from './review/comparison.ts';
export {
  acceptanceFault,
  acceptanceOf,
  acceptFlags,
  accepts,
  decide,
  type Finding,
  finding,
  findingText,
  harms,
} from './review/findings.ts';
export {
  type ReviewedPlan,
  type ReviewRequest,
  reviewNewStack,
  reviewPlan,
  reviewRestore,
} from './review/plan-review.ts';
export { review, type StackReview } from './review/stack-review.ts';
export { shellWord } from './syntax/shell-words.ts';
export { planUpdates, pullUpdates } from './updates/update-release.ts';
export { nextCheckMs, watchedImages, withServing } from './updates/update-rules.ts';
export { type WatchStep, watchStep, withCheckResult } from './updates/update-steps.ts';
