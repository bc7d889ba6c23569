export { repositoryOf } from '@berth/api/internal';
export { anonymousVolumeAnnotation } from '@berth/api/stack';
export type { BuildPlan } from './convert/build-plan.ts';
export { type ClusterFacts, type ImageFacts, imageFactsAnnotation } from './convert/cluster-facts.ts';
export { type DifferenceId, differences } from './convert/difference-table.ts';
export type { ExpectedObject } from './convert/expected-objects.ts';
export { literalValues } from './convert/literal-values.ts';
export { copyRoot } from './convert/local-files.ts';
export { objectName, serviceLabel, stackLabel } from './convert/object-parts.ts';
export { type ServiceImage, type Stack, type StackService, stackOf } from './convert/stack.ts';
export type { DirectoryCopy, Handover } from './convert/stack-storage.ts';
export { type Condition, type Dependency, dependencyOf, inStartOrder } from './convert/start-order.ts';
export type { RouterResult } from './convert/traefik-stack.ts';
export { templateOf } from './convert/workload-template.ts';
export { type Workload, withPodAnnotations, withTemplate } from './convert/workloads.ts';
export {
  type Content,
  contentKey,
  contentsOf,
  isContent,
  isVersion,
  plainKey,
  type VersionedContents,
  withContentVersions,
} from './deploy/content-versions.ts';
export { restartsWith } from './deploy/dependent-restarts.ts';
export type { DeployContext, DeployingProgram, Login, ReadStack } from './deploy/deploy-context.ts';
export { type ImageInspections, type InspectionRequest, inspectImages } from './deploy/image-inspection.ts';
export { createOneOff } from './deploy/one-off-pod.ts';
export {
  type CheckedPlan,
  checkPlan,
  createNamespace,
  notPrepared,
  prepareInNamespace,
  rejectForeignObjects,
} from './deploy/plan-checks.ts';
export { podProblem } from './deploy/pod-problem.ts';
export { removals, surplusObjects, unusedContents } from './deploy/pruning-exports.ts';
export { accountPullSecrets, type RegistryAuth, registryAuth, registryOfServer } from './deploy/registry-auth.ts';
export { releaseCells, stackReleases } from './deploy/release-history.ts';
export {
  type Release,
  type ReleaseDetails,
  releaseSelector,
  removeReleases,
  summaryOf,
} from './deploy/release-records.ts';
export { type SnapshotSet, snapshotSets } from './deploy/release-snapshots.ts';
export { rollbackNotes } from './deploy/rollback-notes.ts';
export { prepareRollback } from './deploy/rollback-plan.ts';
export { type ScheduleState, scheduleState } from './deploy/schedule-state.ts';
export {
  missingService,
  missingStack,
  type ResolvedService,
  resolveService,
  serviceNames,
} from './deploy/service-lookup.ts';
export { canRestartInPlace, type RestartFailure, replacePods, restartInPlace } from './deploy/service-restart.ts';
export { selectServices } from './deploy/service-selection.ts';
export {
  isStoppedService,
  type RolledOutWorkload,
  rollbackOf,
  type ServiceState,
  serviceState,
} from './deploy/service-state.ts';
export { forgetReads, withSharedReads } from './deploy/shared-reads.ts';
export { convertSingleFile, type SingleFile } from './deploy/single-file.ts';
export { hasAppliedTemplate } from './deploy/stack-completion.ts';
export { isPolicy, isRouting, managedKinds, mayWritePolicies, stackMembers } from './deploy/stack-kinds.ts';
export { checkStackName } from './deploy/stack-name.ts';
export {
  applyObject,
  beginRemoval,
  created,
  manifestOf,
  missingObjects,
  nameOf,
  objectsOf,
  removeObject,
  replaceableKinds,
  resourceOf,
  type StackObject,
  targetOfObject,
} from './deploy/stack-objects.ts';
export {
  objectsIn,
  objectsOfNewStack,
  type PlanOptions,
  planStack,
  type StackPlan,
} from './deploy/stack-plan.ts';
export { releaseExternal, stackSurplus } from './deploy/stack-pruning.ts';
export { hasNamespace, selectorOf } from './deploy/stack-scope.ts';
export { type LiveService, liveServiceOf, liveServices } from './deploy/stack-view.ts';
export {
  beginDeploy,
  patchWorkload,
  restartPods,
  writeStack,
} from './deploy/stack-writes.ts';
export { startServices, stopServices } from './deploy/stopped-services.ts';
export { objectsWithRetries, plannedRestarts } from './deploy/unchanged-services.ts';
export { type Problem, Problems, problemText } from './document/problems.ts';
export { type KeySupport, keyRows } from './keys/key-support.ts';
export { configKeys, networkKeys, projectKeys, secretKeys, volumeKeys } from './keys/project-keys.ts';
export { serviceKeys } from './keys/service-keys.ts';
export { type DynamicFile, traefikDynamicFile } from './migration/dynamic-file.ts';
export { type StackSurvey, surveyStack, type TraefikContainer } from './migration/stack-survey.ts';
export { loadProject, type Project, type ProjectRequest } from './project/load-project.ts';
export type { FileKind, ProjectFiles } from './project/project-files.ts';
export { finishDeploy } from './release/client-completion.ts';
