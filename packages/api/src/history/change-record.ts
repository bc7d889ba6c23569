import { deletionTimestampField, type FieldDifference } from './object-difference.ts';

/** One change, as reported to `berth history`, `berth why` and the dashboard. */
export interface ChangeRecord {
  readonly revision: number;
  readonly time: string;
  readonly type: 'created' | 'changed' | 'deleted';
  readonly object: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly namespace?: string;
    /** Absent if the requester may not read it. */
    readonly name?: string;
  };
  readonly by: {
    /** `user`, `controller`, `node`, `scheduler`, `server`…; empty if it was not recorded. */
    readonly kind: string;
    readonly name?: string;
    /** The self-reported name of the user's client program. */
    readonly client?: string;
  };
  /** The revision of the change that triggered the control loop. */
  readonly follows?: number;
  readonly fields: readonly FieldDifference[];
  /** The number of additional fields that changed. */
  readonly moreFields: number;
  /** The change is older than the kept history: only its writer, object and time are known. */
  readonly valuesDropped?: true;
}

/** Whether this change requests the deletion of the object. The final removal is a separate change. */
export function requestsDeletion({ fields: [first], type }: Pick<ChangeRecord, 'fields' | 'type'>): boolean {
  return type === 'changed' && first?.field === deletionTimestampField && first.before === undefined;
}
