import type { FieldErrorList, Kind } from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredObject } from '../contract/stored-object.ts';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { StateReader } from '../transaction/state-reader.ts';

/**
 * What a request does to an object. `bind` assigns a pod to a node; `resize` changes the resources of a running pod.
 */
export type WriteOperation = 'create' | 'update' | 'status' | 'delete' | 'bind' | 'resize';

/** One write, as admission steps see it. */
export interface AdmissionRequest {
  readonly operation: WriteOperation;
  readonly kind: Kind;
  readonly name: ObjectName;
  readonly context: WriteContext;
  /** The stored object; absent for a new one. */
  readonly before?: StoredObject;
  /** Reads the state that a decision depends on. If that state turns out to be stale, admission runs again. */
  readonly reader: StateReader;
  /** Allocations, releases and conditions that go into the same transaction as the object. */
  readonly additionalOps: AdditionalOperations;
}

/**
 * A built-in admission plugin: it mutates or rejects an object based on other cluster state. Rules that need only the
 * object are in `@berth/api`. To reject, throw an `ApiError` or add a field error to `faults`. Change a draft only by
 * replacing its top-level fields: nested values may be shared with an earlier attempt.
 */
export interface AdmissionStep {
  /** A readable name in kebab-case, e.g. `namespace-lifecycle`. */
  readonly name: string;
  /** `admit` allocates nothing and gives all pods of one template the same verdict, so it checks only the first. */
  readonly admitsTemplate?: true;
  appliesTo(kind: Kind, operation: WriteOperation): boolean;
  /** Checks whether the write is allowed at all, regardless of its content. Runs first. */
  permit?(request: AdmissionRequest): Promise<void> | void;
  /** Fills in what the client omitted, before the object is validated. */
  complete?(draft: ObjectDraft, request: AdmissionRequest): Promise<void> | void;
  /** Whether `admit` has nothing to do for this write. Asking costs less than calling an asynchronous function. */
  skipsAdmit?(draft: ObjectDraft, request: AdmissionRequest): boolean;
  /** Checks a valid object and allocates what it needs. For a deletion, it receives the stored object. */
  admit?(draft: ObjectDraft, request: AdmissionRequest, errors: FieldErrorList): Promise<void> | void;
  /** Releases the allocations of a deleted object. Called for kinds whose `delete` operation `concerns` accepts. */
  release?(
    object: StoredObject,
    additionalOps: AdditionalOperations,
    request: Pick<AdmissionRequest, 'context' | 'kind'>,
  ): Promise<void> | void;
}
