export {
  ApiFailure,
  type FailureCause,
  found,
  type JsonClient,
  type JsonRequest,
  noneIfForbidden,
} from '@berth/api';
export { type Applied, type ApplyCommand, type ApplyOutcome, applyOne, type LiveObject } from './apply.ts';
export {
  type ApplySet,
  asMember,
  openApplySet,
  pruneApplySet,
  recordApplySet,
  surplusOf,
} from './apply-set.ts';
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
export type { RolloutOutcome, Surplus } from './prune-decision.ts';
export { planPruning, prune, pruneWaitSeconds, surplusText, targetName, unlessGone } from './pruner.ts';
export {
  discover,
  pathOf,
  qualifiedName,
  type ResourceInfo,
  resolveResource,
  type Selection,
  selectionsOf,
  type Target,
  targetOf,
} from './resources.ts';
export { actOnRollout, type DeploymentName, type RolloutAction, readRollout } from './rollout-actions.ts';
