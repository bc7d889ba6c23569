export type { AdmissionRequest, AdmissionStep, WriteOperation } from './admission/admission-step.ts';
export type { AdmissionSubject, DynamicAdmission, Inquiry } from './admission/dynamic-admission.ts';
export { containsAddress, formatIpv4, type Ipv4Range, parseIpv4, parseIpv4Range } from './allocation/ipv4-range.ts';
export { type ObjectCache, type ObjectCacheOptions, type ObjectChange, openObjectCache } from './cache/object-cache.ts';
export { type IndexName, type KindCache, ObjectIndex } from './cache/object-index.ts';
export { type Cause, controllerCause, parseCause, type Trigger } from './history/cause.ts';
export { type CauseChain, keyOf, type Origin } from './history/cause-chain.ts';
export type { Moment } from './history/moment.ts';
export type { Past } from './history/past.ts';
export { foundBytesMax, type PastChange, type PastChanges } from './history/past-changes.ts';
export { KindDirectory } from './kind-directory.ts';
export { createRegistry, type RegistryOptions } from './open-registry.ts';
export { listObjects, type ObjectPage } from './read/list-objects.ts';
export {
  type ListOptions,
  parseListOptions,
  parseResourceVersion,
  parseWatchOptions,
  type Query,
  queryFlag,
  queryInt64,
  queryInteger,
  queryText,
  type WatchOptions,
} from './read/list-options.ts';
export { type Selection, type SelectionRequest, selectionOf } from './read/object-selection.ts';
export type {
  ChangedPart,
  DeleteRequest,
  ObjectName,
  Outcome,
  PodBinding,
  Registry,
  RepeatedKeys,
  Requester,
  StoredObject,
  WriteContext,
} from './registry.ts';
export { HistoryGoneError, type Selects, type Transition, transitionOf } from './stored/object-transition.ts';
export { isStorableName, objectKey, parseStorageKey, storageKey, storageRange } from './stored/resource-key.ts';
export { type Doing, toApiError } from './stored/store-failure.ts';
export { framed, type ListHead, listBytes, type StoredBytes, withResourceVersion } from './stored/stored-bytes.ts';
export { decodeStored } from './stored/stored-object.ts';
export { Written } from './stored/written.ts';
export { type BodyKind, readValue, type Strictness } from './versions/body-kind.ts';
export { ShownEvents } from './versions/shown-events.ts';
export { showAll } from './versions/shown-objects.ts';
export type { ApplyPatch } from './write/apply-object.ts';
export { bindingKind, podBindingOf } from './write/bind-pod.ts';
export type { Companions } from './write/companions.ts';
export { deleteRequestOf } from './write/delete-request.ts';
export { evictionKind } from './write/evict-pod.ts';
export type { ObjectDraft } from './write/object-draft.ts';
export { applyPatch, type ObjectPatch, type PatchType } from './write/patch-object.ts';
export { scaleKind, scaleOf } from './write/scale-object.ts';
