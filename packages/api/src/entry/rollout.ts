// `@berth/api/rollout`: automatic rollback, canaries and the marks of revisions.
export { autoRollbackAnnotation, monitorSeconds } from '../annotation/auto-rollback.ts';
export {
  type CanaryStep,
  canaryAnnotation,
  canaryError,
  canaryPreviewAnnotation,
  canarySteps,
  type PreviewHeader,
  parsePreviewHeader,
  previewHeaderError,
} from '../annotation/canary.ts';
export { atStepStart, type CanaryState, stepElapsedMs } from '../rollout/canary-state.ts';
export {
  isRetainedFor,
  originalName,
  requiredConfig,
  resolveConfig,
  retainedCopyAnnotation,
  retainedFor,
  retainedName,
  retainingRevisions,
  revisionNeeds,
} from '../rollout/retained-config.ts';
export {
  abortVerdict,
  canaryPromotedAnnotation,
  canaryStateAnnotation,
  canaryStateOf,
  canaryWeight,
  domainStepOf,
  failureVerdict,
  isAborted,
  isLastProven,
  isPromoted,
  isProven,
  isRevisionMark,
  marksOf,
  provenAnnotation,
  type RevisionMarks,
  revisionMarksPatch,
  rolledBackAnnotation,
  verdictOf,
  verdictText,
  withMarks,
} from '../rollout/revision-marks.ts';
export {
  earlierTargets,
  earlierTargetsAnnotation,
  earlierTargetsMax,
  hasFixedTargets,
  portIndexLabel,
  portIndexOf,
  recordedPorts,
  targetPort,
  targetPortsAnnotation,
} from '../rollout/revision-ports.ts';
export {
  type CanaryStatus,
  canaryStepText,
  canaryWaitReasons,
  type RolloutStatus,
  revisionCells,
  revisionColumns,
  rolloutStatusOf,
  waitsForPromotion,
  waitsInCanaryStep,
} from '../rollout/rollout-status.ts';
export {
  hasAutoRollback,
  recordsProof,
  rolesOfRevisions,
  type ServingRevisions,
  servingPods,
  servingRevisions,
  withheldPods,
} from '../rollout/serving-revisions.ts';
export {
  answersNone,
  compareLatency,
  errorRequestsMin,
  noRequests,
  type PathTraffic,
  type RequestCounts,
  sumOfPaths,
  sumOfRequests,
  trafficShortage,
} from '../rollout/step-traffic.ts';
export { type EndpointSplit, endpointSplits, isStandby, splitAnnotations } from '../rollout/traffic-split.ts';
export {
  hasDeferred,
  restoreRevisionsAnnotation,
  sleepingAnnotation,
  withAnnotationPatch,
  withWorkloadMarks,
  workloadMarksOf,
  workloadMarksPatch,
} from '../rollout/workload-marks.ts';
export {
  configHashAnnotation,
  followsConfig,
  type RevisionedWorkload,
  revisionAnnotation,
  revisionLabelOf,
  revisionNumber,
  revisionTemplate,
  sameTemplate,
  type WorkloadRevision,
  withConfigHash,
} from '../rollout/workload-revision.ts';
