export type { AdmissionRequest, AdmissionStep } from './admission/admission-step.ts';
export type { AdmissionSession, AdmissionSubject, DynamicAdmission } from './admission/dynamic-admission.ts';
export { heldAllocations } from './allocation/held-allocations.ts';
export { listenerCallCount } from './cache/change-listeners.ts';
export { type ObjectCache, type ObjectChange, openObjectCache } from './cache/object-cache.ts';
export { type KindCache, ObjectIndex } from './cache/object-index.ts';
export type { CauseChain, HistoryChange, Moment, ObjectHistory } from './contract/history.ts';
export { KindDirectory } from './contract/kind-directory.ts';
export type { ListOptions, ObjectPage, Selection, WatchOptions } from './contract/list.ts';
export type {
  ApplyPatch,
  ChangedPart,
  DeleteRequest,
  ObjectPatch,
  PatchType,
  Registry,
  RepeatedKeys,
  Requester,
  SiblingGroup,
  WriteContext,
} from './contract/registry.ts';
export {
  decodeStored,
  type ObjectName,
  parsedObjectCount,
  type StoredBytes,
  type StoredObject,
  Written,
} from './contract/stored-object.ts';
export { controllerCause, parseCause, type Trigger } from './history/cause.ts';
export { keyOf } from './history/cause-chain.ts';
export { foundBytesMax } from './history/change-history.ts';
export { createRegistry, type RegistryOptions } from './open-registry.ts';
export { listObjects } from './read/list-objects.ts';
export {
  parseListOptions,
  parseResourceVersion,
  parseWatchOptions,
  type Query,
  queryFlag,
  queryInt64,
  queryInteger,
  queryText,
} from './read/list-options.ts';
export { type SelectionRequest, selectionOf } from './read/object-selection.ts';
export { HistoryGoneError, type Selects, type Transition, transitionOf } from './stored/object-transition.ts';
export { isStorableName, objectKey, parseStorageKey, storageKey, storageRange } from './stored/resource-key.ts';
export { toApiError } from './stored/store-errors.ts';
export { framed, listBytes, withResourceVersion } from './stored/stored-bytes.ts';
export type { ObjectDraft } from './transaction/object-draft.ts';
export { type BodyKind, readValue, type Strictness } from './versions/body-kind.ts';
export { convertAll } from './versions/convert-objects.ts';
export { ConvertingWatchSink } from './versions/converting-watch-sink.ts';
export { bindingKind, podBindingOf } from './write/bind-pod.ts';
export { deleteRequestOf } from './write/delete-request.ts';
export { evictionKind } from './write/evict-pod.ts';
export { applyPatch } from './write/patch-object.ts';
export { scaleKind, scaleOf } from './write/scale-object.ts';
