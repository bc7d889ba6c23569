export { type Applied, type ApplyCommand, applyOne, type LiveObject } from './apply.ts';
export { type ApplySet, asMember, openApplySet, pruneApplySet, recordApplySet, surplusOf } from './apply-set.ts';
export { definedResources, discoverKindOf, inApplyOrder, serves } from './definitions.ts';
export { cordon, evict, isUnmanaged, podsToMove } from './eviction.ts';
export { ComposeFileError, type Manifest, type ManifestObject, parseManifests, placeText } from './manifests.ts';
export { imagesOnlyOn, listLoadedImages, snapshotsOnlyOn, volumesOnlyOn } from './node-data.ts';
export {
  deleteMaintenance,
  drainStatus,
  MaintenanceUnavailable,
  maintenancesPath,
  startDrain,
  stopDrain,
} from './node-maintenance.ts';
export { found } from './object-lookup.ts';
export {
  podOf,
  podSelection,
  qualifiedKind,
  type Reference,
  referenceOf,
  referencesOf,
  valuesAt,
} from './object-references.ts';
export { inParallel } from './parallel-work.ts';
export { refuseOldServers } from './previous-release/server-check.ts';
export type { RolloutOutcome, Surplus } from './prune-decision.ts';
export { planPruning, prune, pruneWaitSeconds, surplusText, targetName, unlessGone } from './pruner.ts';
export { askReach, type ReachEnd, type ReachQuestion } from './reach-question.ts';
export { type ResourceInfo, resolveResource, type Selection, type Target, targetOf } from './resources.ts';
export {
  type Deadlines,
  type HistoryClient,
  keptDataLookupMs,
  keptDeletion,
  keptDeletionsInTime,
  presentRevision,
  restoreCommand,
  revisionBeforeDeletion,
} from './restore/claim-deletions.ts';
export { localityTest } from './restore/claim-locality.ts';
export { claimRestoration } from './restore/claim-restoration.ts';
export { deletedVolume } from './restore/deleted-volume.ts';
export { jobRestoration } from './restore/job-restoration.ts';
export { type ObjectSource, type Restoration, writeRestoration } from './restore/restoration.ts';
export { findObject, patchForRestore, type RestoreClient } from './restore/restore-client.ts';
export { plainRestoration, planRestoration, restoreObstacle, wouldBeRetaken } from './restore/restore-plan.ts';
export {
  canHoldVolumes,
  checkRestoreRole,
  mayCreate,
  requestRestore,
  restoresPath,
} from './restore/restore-request.ts';
export { revisionRestoration, stableRevisionIn } from './restore/revision-restoration.ts';
export { roleRemedy, userName } from './role-remedy.ts';
export { actOnRollout, type DeploymentName, type RolloutAction, readRollout } from './rollout-actions.ts';
export { serversLack } from './server-features.ts';
