export { repositoryOf } from '@berth/api/internal';
export { anonymousVolumeAnnotation } from '@berth/api/stack';
export {
  type Content,
  contentKey,
  contentsOf,
  isContent,
  isVersion,
  plainKey,
  type VersionedContents,
  withContentVersions,
} from './cluster/content-versions.ts';
export type { DeployContext, DeployingProgram, Login, ReadStack } from './cluster/deploy-context.ts';
export { podProblem } from './cluster/pod-problem.ts';
export { type ScheduleState, scheduleState } from './cluster/schedule-state.ts';
export {
  isStoppedService,
  type RolledOutWorkload,
  rollbackOf,
  type ServiceState,
  serviceState,
} from './cluster/service-state.ts';
export { forgetReads, withSharedReads } from './cluster/shared-reads.ts';
export { isPolicy, isRouting, managedKinds, mayWritePolicies, stackMembers } from './cluster/stack-kinds.ts';
export { checkStackName } from './cluster/stack-name.ts';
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
} from './cluster/stack-objects.ts';
export { hasNamespace, selectorOf } from './cluster/stack-scope.ts';
export { type LiveService, liveServiceOf, liveServices } from './cluster/stack-view.ts';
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
export { type Problem, Problems, problemText } from './document/problems.ts';
export { type KeySupport, keyRows } from './keys/key-support.ts';
export { configKeys, networkKeys, projectKeys, secretKeys, volumeKeys } from './keys/project-keys.ts';
export { serviceKeys } from './keys/service-keys.ts';
export { type DynamicFile, traefikDynamicFile } from './migration/dynamic-file.ts';
export { type StackSurvey, surveyStack, type TraefikContainer } from './migration/stack-survey.ts';
export { finishDeploy } from './phases/client-completion.ts';
export { restartsWith } from './phases/dependent-restarts.ts';
export { canRestartInPlace, type RestartFailure, replacePods, restartInPlace } from './phases/service-restart.ts';
export { hasAppliedTemplate } from './phases/stack-completion.ts';
export {
  beginDeploy,
  patchWorkload,
  restartPods,
  writeStack,
} from './phases/stack-writes.ts';
export { type ImageInspections, type InspectionRequest, inspectImages } from './planning/image-inspection.ts';
export {
  type CheckedPlan,
  checkPlan,
  createNamespace,
  notPrepared,
  prepareInNamespace,
  rejectForeignObjects,
} from './planning/plan-checks.ts';
export { removals, surplusObjects, unusedContents } from './planning/pruning-exports.ts';
export { accountPullSecrets, type RegistryAuth, registryAuth, registryOfServer } from './planning/registry-auth.ts';
export { prepareRollback } from './planning/rollback-plan.ts';
export { selectServices } from './planning/service-selection.ts';
export { convertSingleFile, type SingleFile } from './planning/single-file.ts';
export {
  objectsIn,
  objectsOfNewStack,
  type PlanOptions,
  planStack,
  type StackPlan,
} from './planning/stack-plan.ts';
export { releaseExternal, stackSurplus } from './planning/stack-pruning.ts';
export { objectsWithRetries, plannedRestarts } from './planning/unchanged-services.ts';
export { loadProject, type Project, type ProjectRequest } from './project/load-project.ts';
export type { FileKind, ProjectFiles } from './project/project-files.ts';
export { releaseCells, stackReleases } from './records/release-history.ts';
export {
  type Release,
  type ReleaseDetails,
  releaseSelector,
  removeReleases,
  summaryOf,
} from './records/release-records.ts';
export { type SnapshotSet, snapshotSets } from './records/release-snapshots.ts';
export { rollbackNotes } from './review/plan-review.ts';
export { createOneOff } from './services/one-off-pod.ts';
export {
  missingService,
  missingStack,
  type ResolvedService,
  resolveService,
  serviceNames,
} from './services/service-lookup.ts';
export { startServices, stopServices } from './services/stopped-services.ts';
