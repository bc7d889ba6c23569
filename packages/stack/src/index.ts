export { variablesOf, withInlineValues } from './cluster/container-variables.ts';
export { contentKey, isContent, isVersion } from './cluster/content-versions.ts';
export type { Codec, DeployContext, DeployingProgram, Login, ReadStack } from './cluster/deploy-context.ts';
export { failureLines, failureLinesRead, type LogQuery, lastLinesOf } from './cluster/failure-lines.ts';
export { podProblem } from './cluster/pod-problem.ts';
export { type ScheduleState, scheduleState } from './cluster/schedule-state.ts';
export { isStoppedService, type RolledOutWorkload, type ServiceState, serviceState } from './cluster/service-state.ts';
export { isWorking, replicaState, type ServiceStatus, serviceStatus } from './cluster/service-status.ts';
export { forgetReads, SharedReads, type SharingClient, withSharedReads } from './cluster/shared-reads.ts';
export { plainUrl, siteUrls } from './cluster/site-urls.ts';
export { isPolicy, isRouting, managedKinds, mayCreate } from './cluster/stack-kinds.ts';
export { checkStackName } from './cluster/stack-name.ts';
export {
  applyObject,
  beginRemoval,
  created,
  manifestOf,
  nameOf,
  objectsOf,
  removeObject,
  resourceOf,
  type StackObject,
  targetOfObject,
} from './cluster/stack-objects.ts';
export { hasNamespace, selectorOf, stackCommandLine, stackNamespace } from './cluster/stack-scope.ts';
export { type LiveService, liveServiceOf, liveServices } from './cluster/stack-view.ts';
export { runCopy } from './copies/copy-phases.ts';
export type { BackupPlacement, ClaimPlace, CopyPorts, PreviewCertificates, RefusalReport } from './copies/copy-run.ts';
export {
  type CopyOptions,
  createCopy,
  removeCopy,
  stackCopies,
  stackCopyPath,
  submitCopy,
  withStoredPlan,
} from './copies/copy-submission.ts';
export { previewObstacle } from './copies/preview-phases.ts';
export { hostsIn, isCovered, previewSettingsName, previewVariables } from './copies/preview-routes.ts';
export { momentsOf, partsAt, partTitle, stackParts } from './planning/earlier-moments.ts';
export { inspectImages } from './planning/image-inspection.ts';
export { deployedBuild } from './planning/image-references.ts';
export { warnOfOmission, withOtherProfiles } from './planning/other-profiles.ts';
export {
  type CheckedPlan,
  checkPlan,
  createNamespace,
  notPrepared,
  prepareInNamespace,
  rejectForeignObjects,
} from './planning/plan-checks.ts';
export { accountPullSecrets, plannedLogins, registryAuth } from './planning/registry-auth.ts';
export { imageWatchOf, imageWatchPath } from './planning/rejected-images.ts';
export { servedRelease, settledRelease } from './planning/repeated-release.ts';
export { planRollback } from './planning/rollback-plan.ts';
export { selectServices } from './planning/service-selection.ts';
export { convertSingleFile, projectNameOf, type SingleFile } from './planning/single-file.ts';
export {
  newStackOf,
  objectsIn,
  objectsOfNewStack,
  type PlanOptions,
  planStack,
  type StackPlan,
} from './planning/stack-plan.ts';
export { stackSurplus } from './planning/stack-pruning.ts';
export { objectsWithRetries, plannedRestarts } from './planning/unchanged-services.ts';
export { clusterSecrets, projectSecrets } from './records/masked-values.ts';
export { releaseAt } from './records/release-at.ts';
export { asApplied } from './records/release-content.ts';
export { rehearsalCell, releaseCells, stackReleases } from './records/release-history.ts';
export {
  commitOf,
  type GitCommit,
  inputsOf,
  type PresentInputs,
  type ReleaseInputs,
  releaseWithInputs,
  replacedRelease,
} from './records/release-inputs.ts';
export { releaseFailure, rollbackTargets, servingRelease } from './records/release-outcomes.ts';
export {
  decodeText,
  encodeText,
  type Release,
  type ReleaseDetails,
  recordName,
  releaseSelector,
  removeReleases,
  secretPath,
  storedReleases,
  summaryOf,
} from './records/release-records.ts';
export { type SnapshotSet, snapshotSets } from './records/release-snapshots.ts';
export {
  type CurrentSettings,
  changeSettings,
  hasSettings,
  haveSettingsChanged,
  keepVersion,
  removeSettings,
  SettingsChanged,
  type SettingsVersion,
  settingsBytesMax,
  settingsStamp,
  settingsVersion,
  storedSettings,
} from './records/settings-record.ts';
export { finishingLabel, keptDataLines } from './releases/data-phases.ts';
export { restartsWith } from './releases/dependent-restarts.ts';
export { laterWorkloadLine, laterWorkloads, listKind, stackNameOf, stopWorkloads } from './releases/later-workloads.ts';
export { claimsIn, podSpecsOf } from './releases/pod-claims.ts';
export { templatesHash, unrehearsed } from './releases/release-gate.ts';
export { releaseOrder } from './releases/release-order.ts';
export { carryOut } from './releases/release-phases.ts';
export { type DataReturn, parseRequest, type ReleaseRequest, requestBytesMax } from './releases/release-request.ts';
export type { PodRequest, PodResponse } from './releases/release-run.ts';
export {
  activityOf,
  awaitTurn,
  PlanTooLarge,
  readTurnAhead,
  releaseObjects,
  removeReleaseObjects,
  StackBusy,
  stackReleasePath,
  submitRelease,
  type Turn,
} from './releases/release-submission.ts';
export {
  type FollowedService,
  type LiveLookup,
  RolloutProgress,
  type RolloutVerdict,
  rejectReplaced,
  verdictOf,
} from './releases/rollout-progress.ts';
export { canRestartInPlace, type RestartFailure, replacePods, restartInPlace } from './releases/service-restart.ts';
export { claimsOf } from './releases/stack-data.ts';
export { dataNames, snapshotsPath, uncoveredMounts, writableMounts } from './releases/stack-snapshots.ts';
export { patchWorkload } from './releases/stack-writes.ts';
export { carryOutImport } from './restore/import-release.ts';
export { isIncomplete, resumptionNote, withOrphans, writeAll } from './restore/object-writes.ts';
export { objectPath, type PastObject, type TargetRestoration, titleOf } from './restore/restoration.ts';
export { executeRestore, orderedData, type RestoreOrder } from './restore/restore-execution.ts';
export { filledClaims, planRestore, type RestoreContent, type RestorePlan } from './restore/restore-plan.ts';
export { carryOutRestore } from './restore/restore-release.ts';
export { stopCompletedJobs } from './restore/stack-jobs.ts';
export { acceptedSubjects } from './review/acceptances.ts';
export type { GitFacts, ReviewFacts } from './review/comparison.ts';
export { deletedData } from './review/deleted-data.ts';
export { emptyVariables, serviceFilesOf } from './review/empty-variables.ts';
export {
  acceptanceFault,
  acceptanceOf,
  acceptancesOf,
  acceptFlags,
  accepts,
  decide,
  type Finding,
  finding,
  findingText,
} from './review/findings.ts';
export {
  type ReviewedPlan,
  type ReviewRequest,
  restoredData,
  reviewNewStack,
  reviewPlan,
  reviewRestore,
} from './review/plan-review.ts';
export type { StackReview } from './review/stack-review.ts';
export { buildValuesOf } from './review/value-findings.ts';
export { createOneOff } from './services/one-off-pod.ts';
export {
  databaseOf,
  missingService,
  missingStack,
  type ResolvedService,
  resolveService,
  serviceNames,
} from './services/service-lookup.ts';
export { startServices, stopServices } from './services/stopped-services.ts';
export type { TimelineEntry } from './timeline/timeline-entries.ts';
export { readTimeline, type Timeline } from './timeline/timeline-reading.ts';
export { watchTraffic } from './traffic/traffic-watch.ts';
export { planUpdates, pullUpdates } from './updates/update-release.ts';
export { havePassed, nextCheckMs, watchedImages, withServing } from './updates/update-rules.ts';
export { type WatchStep, watchStep, withCheckResult } from './updates/update-steps.ts';
