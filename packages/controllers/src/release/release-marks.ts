import { followsConfig } from '../config-following.ts';
import type { AnyObject, EventDraft } from '../controller.ts';
import type { Failure } from './release-verdict.ts';

/** On the ReplicaSet or ControllerRevision of a release that was undone: `SIGNAL: why`. */
export const undoneAnnotation = 'berth.dev/undone';
/** On that of a release that was rolled out to its end. */
export const provenAnnotation = 'berth.dev/proven';

/** The condition of a workload whose release was undone, and the reason of the event. */
export const rolledBack = 'RolledBack';

export interface Undone {
  /** The signal that decided, e.g. `Crash`. */
  readonly signal: string;
  readonly why: string;
}

/** What has been rolled out to its end once is good: whatever befalls it later is no fault of the release. */
export function isProven({ metadata }: AnyObject): boolean {
  return metadata.annotations?.[provenAnnotation] !== undefined;
}

export function undoneOf(revision: AnyObject | undefined): Undone | undefined {
  const text = revision?.metadata.annotations?.[undoneAnnotation];
  if (text === undefined) return undefined;
  const [signal = '', ...why] = text.split(': ');
  // Earlier releases wrote that the revision "goes on", whether or not it ran.
  return { signal, why: why.join(': ').replace(/; revision (\d+) goes on$/, '; the rollback goes to revision $1') };
}

/** The message of the condition `RolledBack`. `isDown`: the workload wants pods, and none of the earlier revision is ready. */
export function rollbackMessage(
  workload: AnyObject,
  { signal, why }: Undone,
  { isDown }: { readonly isDown: boolean },
): string {
  if (!isDown) return `${signal}: ${why}`;
  const advice = followsConfig(workload) ? ': a rollback does not restore ConfigMaps and Secrets, so correct them' : '';
  return `${signal}: ${why}, but none of its pods is ready${advice}`;
}

/** Its message is the value of `undoneAnnotation` too. */
export function undoneEvent(
  about: AnyObject,
  { signal, why }: Failure,
  revisions: { readonly failed: bigint | number; readonly good: bigint | number },
): EventDraft {
  const message = `${signal}: revision ${revisions.failed} is undone: ${why}; the rollback goes to revision ${revisions.good}`;
  return { about, type: 'Warning', reason: rolledBack, message };
}
