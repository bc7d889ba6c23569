import type { AdmissionAttributes, AdmissionOperation, Kind, MergeType } from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { ObjectName } from '../contract/stored-object.ts';

/** A request as admission webhooks and policies see it. */
export interface AdmissionSubject {
  readonly operation: AdmissionOperation;
  /** The kind of the resource, in the version that the client used. */
  readonly kind: Kind;
  /** Empty for the object itself. */
  readonly subresource: string;
  readonly name: ObjectName;
  readonly context: WriteContext;
  /** How patches are merged if the subresource has its own kind, such as Scale. */
  readonly mergeType?: MergeType | undefined;
  /** The attributes of the request, converted to a version of the resource. */
  attributes(version: Kind): Promise<AdmissionAttributes>;
  /** Replaces the submitted object with a mutated one of that version. Absent if the request cannot be mutated. */
  replace?(version: Kind, object: object): Promise<void>;
}

/** Dynamic admission of one write. Responses are reused when the write is retried. */
export interface AdmissionSession {
  /** Whether a mutating webhook or policy may change the object. */
  readonly mutates: boolean;
  /**
   * Runs the mutating phase. If the object changed, returns a function that reinvokes the webhooks and policies that
   * ask for it; call it after the built-in steps have run again. Throws an `ApiError` if the request is denied.
   */
  mutate(subject: AdmissionSubject): Promise<(() => Promise<void>) | undefined>;
  /** Runs the validating phase. */
  validate(subject: AdmissionSubject): Promise<void>;
}

/** The admission webhooks and policies that users have configured. */
export interface DynamicAdmission {
  /** Undefined if no webhook or policy matches such requests, which is the usual case. `kind` may be any version. */
  admissionSession(kind: Kind, operation: AdmissionOperation, subresource: string): AdmissionSession | undefined;
}
