import type { AdmissionAttributes, AdmissionOperation, Kind, MergeType } from '@berth/api';
import type { ObjectName, WriteContext } from '../registry.ts';

/** A request as those see it who are asked about it. */
export interface AdmissionSubject {
  readonly operation: AdmissionOperation;
  /** Of the resource, in the version that the client used. */
  readonly kind: Kind;
  /** Empty for the object itself. */
  readonly subresource: string;
  readonly name: ObjectName;
  readonly context: WriteContext;
  /** How changes are merged into what is shown, where that has a form of its own, such as a Scale. */
  readonly mergeType?: MergeType | undefined;
  /** What is shown of the request, in a version of the resource. */
  attributes(version: Kind): Promise<AdmissionAttributes>;
  /** Puts another object of that version in the place of the one that was sent. Absent where nothing can be changed. */
  replace?(version: Kind, object: object): Promise<void>;
}

/** All questions about one write. The write may be decided on several times: what was answered is not asked again. */
export interface Inquiry {
  /** Whether somebody may change the object. */
  readonly mutates: boolean;
  /**
   * Lets them change it. When they did, the answer lets those who want it look again, after the server's own steps have been over the object.
   * Throws the `ApiError` of whoever refuses.
   */
  mutate(subject: AdmissionSubject): Promise<(() => Promise<void>) | undefined>;
  /** Asks those who only look. */
  validate(subject: AdmissionSubject): Promise<void>;
}

/** Those whom the people of a cluster put before its store: webhooks and policies. */
export interface DynamicAdmission {
  /** Undefined when nobody is to be asked about such requests, as for most. Of the resource `kind` is any version. */
  inquiry(kind: Kind, operation: AdmissionOperation, subresource: string): Inquiry | undefined;
}
