import type { ObjectReference } from '@berth/api';

/** An event to record about an object. */
export interface EventReport {
  readonly about: ObjectReference;
  readonly type: 'Normal' | 'Warning';
  /** One word in CamelCase, e.g. `FailedScheduling`. */
  readonly reason: string;
  readonly message: string;
  /** The reporting component, for example `replica-set-controller` or `berth-agent`. */
  readonly component: string;
  /** The node on which the event happened, if any. */
  readonly host?: string;
  /** The message stands for several different ones. */
  readonly isCombined?: boolean;
}

/** Best effort: never waits, never fails. */
export type RecordEvent = (event: EventReport) => void;

/** A key for the reporting component and the involved object. */
export function sourceOf({ component, host = '', about }: EventReport): string {
  const { kind = '', namespace = '', name = '', uid = '', fieldPath = '' } = about;
  return [component, host, kind, namespace, name, uid, fieldPath].join(' ');
}
