export { type BuildPlan, isBuildOf, isRemoteContext } from './convert/build-plan.ts';
export {
  appliedTemplate,
  type ClusterFacts,
  deployedVolumes,
  type ImageFacts,
  isBound,
  onlyImageFacts,
  recordedImageFacts,
  withImageFacts,
} from './convert/cluster-facts.ts';
export { copyRunOf, destinationFault, preparingObstacles } from './convert/copy-settings.ts';
export { type StoredDatabase, secondInstanceText, storedDatabase } from './convert/database-services.ts';
export { declaredMounts } from './convert/declared-mounts.ts';
export { type DifferenceId, differences } from './convert/difference-table.ts';
export { withDeployedOwners } from './convert/docker-containers.ts';
export type { ExpectedObject } from './convert/expected-objects.ts';
export { type FileFacts, type FileValue, fileValues } from './convert/file-facts.ts';
export { idleLabel, isIdle } from './convert/idle-workloads.ts';
export { literalValues } from './convert/literal-values.ts';
export { copyRoot, namesText } from './convert/local-files.ts';
export { policyName } from './convert/network-policies.ts';
export { nodePaths } from './convert/node-groups.ts';
export {
  type Conversion,
  type HostCryptography,
  labelsOf,
  literalText,
  maskedLabel,
  objectName,
  present,
  serviceLabel,
  serviceObjectName,
  stackLabel,
} from './convert/object-parts.ts';
export { passwordHosts } from './convert/plain-passwords.ts';
export { type PublicTexts, withPrivateValues } from './convert/private-values.ts';
export { type OtherProfiles, otherProfilesOf } from './convert/profile-groups.ts';
export { withoutRevisionPorts, withRevisionPorts } from './convert/revision-ports.ts';
export { backendsOf, routedPortsOf, withoutPortProbes, withRoutedPorts } from './convert/routed-workloads.ts';
export { type ServiceImage, type Stack, type StackService, stackOf } from './convert/stack.ts';
export type { DirectoryCopy } from './convert/stack-storage.ts';
export { type Dependency, dependencyOf, inStartOrder, orderAnnotations } from './convert/start-order.ts';
export { dockerNameOf } from './convert/volume-claims.ts';
export { type Mount, mountsIn, writtenMounts } from './convert/workload-mounts.ts';
export { templateOf } from './convert/workload-template.ts';
export { type Workload, withContainers, withPodAnnotations, withTemplate } from './convert/workloads.ts';
export { valueMark, wholeFile } from './document/compose-value.ts';
export { EnvFileError } from './document/env-file.ts';
export { type Problem, Problems, problemText } from './document/problems.ts';
export { variableFault } from './document/process-limits.ts';
export { type KeySupport, keyRows } from './keys/key-support.ts';
export { configKeys, networkKeys, projectKeys, secretKeys, volumeKeys } from './keys/project-keys.ts';
export { serviceKeys } from './keys/service-keys.ts';
export { traefikDynamicFile } from './migration/dynamic-file.ts';
export { type StackSurvey, surveyStack, type TraefikContainer } from './migration/stack-survey.ts';
export { fromParsedSettings, type ParsedSettings } from './migrations/parsed-settings.ts';
export { envText, readEnvFile } from './project/env-reading.ts';
export { loadProject, type Project } from './project/load-project.ts';
export type { MountedFiles } from './project/mounted-files.ts';
export type { FileKind, ProjectFiles } from './project/project-files.ts';
export { canonicalPath, checkoutRoot, projectRoots } from './project/project-root.ts';
export { serviceEnvFiles } from './project/project-uses.ts';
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
  type FileReading,
  isServiceFile,
  noSettings,
  type SettingsUses,
  type StackSettings,
  type StoredFile,
} from './project/stack-settings.ts';
export { baseName, pathBelow, relativePath, resolvePath } from './syntax/file-path.ts';
export { shellWord, shellWords } from './syntax/shell-words.ts';
