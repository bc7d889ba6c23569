export { isBuildOf, isRemoteContext } from './convert/build-plan.ts';
export { isIdle } from './convert/idle-workloads.ts';
export type { HostCryptography } from './convert/object-parts.ts';
export { type OtherProfiles, otherProfilesOf } from './convert/profile-groups.ts';
export { changesOfNewStack, changesOfPlan, openedPlaces, type StackChange } from './deploy/change-summary.ts';
export type { Codec } from './deploy/deploy-context.ts';
export { exposureChanges } from './deploy/exposure-changes.ts';
export { deployedBuild } from './deploy/image-references.ts';
export { warnOfOmission, withOtherProfiles } from './deploy/other-profiles.ts';
export { plannedLogins } from './deploy/registry-auth.ts';
export {
  inputChanges,
  inputsOf,
  type PresentInputs,
  type ReleaseInputs,
  releaseWithInputs,
  replacedRelease,
} from './deploy/release-inputs.ts';
export { recordName, storedReleases } from './deploy/release-records.ts';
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
} from './deploy/settings-record.ts';
export { newStackOf } from './deploy/stack-plan.ts';
export { deferredObjects } from './deploy/stack-writes.ts';
export { EnvFileError } from './document/env-file.ts';
export { variableFault } from './document/process-limits.ts';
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
export { finishingLabel, keptDataLines } from './release/data-phases.ts';
export {
  laterWorkloadLine,
  laterWorkloads,
  listKind,
  stackNameOf,
  stopDirectoryUsers,
  stopWorkloads,
} from './release/later-workloads.ts';
export { claimsIn, podSpecsOf } from './release/pod-claims.ts';
export { releaseOrder } from './release/release-order.ts';
export { carryOut } from './release/release-phases.ts';
export { type DataReturn, parseRequest, type ReleaseRequest, requestBytesMax } from './release/release-request.ts';
export type { PodRequest } from './release/release-run.ts';
export {
  activityOf,
  awaitTurn,
  releaseObjects,
  removeReleaseObjects,
  StackBusy,
  stackReleasePath,
  submitRelease,
  type Turn,
} from './release/release-submission.ts';
export {
  type FollowedService,
  type LiveLookup,
  RolloutProgress,
  type RolloutVerdict,
  rejectReplaced,
  verdictOf,
} from './release/rollout-progress.ts';
export { claimsOf, dataNames, snapshotsPath, uncoveredMounts, writableMounts } from './release/stack-snapshots.ts';
export { shellWord } from './syntax/shell-words.ts';
