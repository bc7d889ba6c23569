import { type FieldDifference, removalField } from './object-difference.ts';

/** One change as `berth history`, `berth why` and the dashboard are told of it. */
export interface ToldChange {
  readonly revision: number;
  readonly time: string;
  readonly type: 'created' | 'changed' | 'deleted';
  readonly object: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly namespace?: string;
    /** Absent: the asker may not read it. */
    readonly name?: string;
  };
  readonly by: {
    /** `user`, `controller`, `node`, `scheduler`, `server`…; empty: it was not noted. */
    readonly kind: string;
    readonly name?: string;
    /** The program that a user wrote with, as it calls itself. */
    readonly client?: string;
  };
  /** The revision of the change that made a control loop look. */
  readonly follows?: number;
  readonly fields: readonly FieldDifference[];
  /** Fields that changed beyond those. */
  readonly moreFields: number;
  /** The change is older than the kept history: only its writer, object and time are known. */
  readonly valuesDropped?: true;
}

/** Whether this is the wish to delete the object; that it is gone is a change of its own. */
export function beginsRemoval({ fields: [first], type }: Pick<ToldChange, 'fields' | 'type'>): boolean {
  return type === 'changed' && first?.field === removalField && first.before === undefined;
}
