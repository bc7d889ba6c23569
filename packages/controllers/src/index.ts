export { allControllers, backupControllers } from './all-controllers.ts';
export { reconcileWithoutMetrics } from './autoscaler/autoscaler-controller.ts';
export { firstBatch, nextBatch, verificationBatch } from './backup/backup-batches.ts';
export {
  awaitedSource,
  claimsToBackUp,
  claimUsers,
  expectedVolumes,
  isInPlace,
  unfilledReason,
} from './backup/backup-claims.ts';
export { backupTaskSource } from './backup/backup-node-tasks.ts';
export { expiredBackups, lastGoodBackups, type RetainedCopy } from './backup/backup-retention.ts';
export { targetQueueOf } from './backup/backup-slots.ts';
export { namespacesInProgress, withVerification } from './backup/backup-status.ts';
export { type TargetResult, type TargetTask, targetTasks, withTargetResult } from './backup/backup-target-tasks.ts';
export { claimsSharingCopies, type SavedGroup, savedGroups } from './backup/saved-groups.ts';
export { withCurrentConfiguration } from './config-rollout.ts';
export {
  type AnyObject,
  type ApiServerAddress,
  type ContainerUsage,
  type Controller,
  type DemandReadings,
  type EventDraft,
  type ExtensionContent,
  type ExtensionRemainder,
  everyKind,
  type KindView,
  type MetricReadings,
  type MetricSubject,
  type NewObject,
  type NoBlockingDependents,
  type NodeAbsence,
  type NodeSession,
  type Now,
  type OwnerIsGone,
  type OwnerKind,
  type Plan,
  type PodTraffic,
  type PodUsage,
  type Resource,
  type RevisionTraffic,
  type View,
  type Write,
  type WriteRejection,
} from './controller.ts';
export { CountedMap } from './counted-map.ts';
export { replicaSetOf } from './deployment-revision.ts';
export { lostFeatures, usedBy } from './feature-uses.ts';
export { blocksOwnerDeletion, isOwnerGone } from './garbage-collector/assumptions.ts';
export { holdInputs, holdReason, servicesHeldBy } from './held-services.ts';
export {
  heartbeatFactor,
  heartbeatIntervalMs,
  highestHeartbeatFactor,
  reconnectDelayMs,
  serverTimeoutFactor,
} from './large-clusters.ts';
export { reviewBalancer } from './load-balancer/balancer-warnings.ts';
export { nodesForClients } from './load-balancer/node-addresses.ts';
export { heldAddress, poolOf } from './load-balancer/pool-allocation.ts';
export { poolCandidates } from './load-balancer/pool-candidates.ts';
export { isBalanced, portGrantMessage } from './load-balancer/port-claims.ts';
export { slotObstacle } from './maintenance/disruption-slots.ts';
export { nodeMaintenanceController } from './maintenance/maintenance-controller.ts';
export { controllerOf } from './ownership.ts';
export { wasReadyWhenDisconnected } from './pod-disconnection.ts';
export { clusterAddresses, nodeRanges } from './proxy/cluster-addresses.ts';
export type { RouteCompiler } from './proxy/proxy-service-controller.ts';
export { listenPortOf, proxyServices } from './proxy/proxy-services.ts';
export { publicZone } from './public-zone.ts';
export { replacedPod } from './replica-set/replacement.ts';
export type { CertificateRequest } from './routes/certificates/certificate-requests.ts';
export { suggestsInternal } from './routes/entrances/entrances.ts';
export { connectRouteCompiler } from './routes/inputs/compiler-ports.ts';
export { parsedKeyPair } from './routes/inputs/key-pair.ts';
export { ProxyAccess } from './routes/inputs/proxy-access.ts';
export {
  controllerName,
  dnsZone,
  reachesAllPorts,
  routeInputs,
  servedSecret,
  systemNamespace,
} from './routes/inputs/route-inputs.ts';
export { type RequestOutcome, RequestOutcomes, type RouteRequest } from './routes/status/request-outcomes.ts';
export {
  entranceFindings,
  type MissingReference,
  missingReference,
  type RouteFindings,
  routeFindings,
} from './routes/status/route-findings.ts';
export { reviewedResources, reviewRouteObject, routeReview } from './routes/status/route-review.ts';
export {
  areRoutesCompiled,
  certificateRequests,
  publicHosts,
  routeCompiler,
  routeTable,
  servedCertificates,
  untilRoutesCompiled,
} from './routes/table/route-compiler.ts';
export { type ControllerSettings, defaultTimings, type NodeLossSettings } from './settings.ts';
export { claimSource } from './snapshot/clone-source.ts';
export { cloneTaskSources } from './snapshot/clone-tasks.ts';
export { snapshotFiles } from './snapshot/snapshot-parts.ts';
export { stacksIn } from './survival/stack-parts.ts';
export { affectingNodes, stackSurvival } from './survival/stack-survival.ts';
export { templatePods } from './template-pods.ts';
export { claimSharing } from './volume/claim-sharing.ts';
export { dataSourceOf, localProvisioningError, newLocalVolume } from './volume/local-provisioning.ts';
export { isProvisionedExternally } from './volume/pending-claim.ts';
export { boundStatus, volumeStatus, withClaim, withVolume } from './volume/volume-binding.ts';
export { classOf, findVolume, freeVolumes } from './volume/volume-matching.ts';
