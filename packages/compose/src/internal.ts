export { isBuildOf, isRemoteContext } from './convert/build-plan.ts';
export { isIdle } from './convert/idle-workloads.ts';
export { type OtherProfiles, otherProfilesOf } from './convert/profile-groups.ts';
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
export { storedReleases } from './deploy/release-records.ts';
export { changeSettings, hasSettings, removeSettings, storedSettings } from './deploy/settings-record.ts';
export { EnvFileError, parseEnvFile } from './document/env-file.ts';
export { InterpolationError } from './document/interpolation.ts';
export { type StackSettings, serviceEnvFiles } from './project/stack-settings.ts';
export { shellWord } from './syntax/shell-words.ts';
