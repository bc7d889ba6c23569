import { provenAnnotation, rolledBackAnnotation } from '@berth/api';
import { followsConfig } from '../config-rollout.ts';
import type { AnyObject, EventDraft } from '../controller.ts';
import type { Failure } from './rollout-verdict.ts';

/** The condition type and event reason of an automatic rollback. */
export const rolledBack = 'RolledBack';

export interface Rollback {
  /** The signal that decided, e.g. `Crash`. */
  readonly signal: string;
  readonly why: string;
}

/** A revision that was rolled out completely is considered good. Later failures do not cause a rollback. */
export function isProven({ metadata }: AnyObject): boolean {
  return metadata.annotations?.[provenAnnotation] !== undefined;
}

export function rollbackOf(revision: AnyObject | undefined): Rollback | undefined {
  const text = revision?.metadata.annotations?.[rolledBackAnnotation];
  if (text === undefined) return undefined;
  const [signal = '', ...why] = text.split(': ');
  // Earlier releases wrote that the revision "goes on", whether or not it ran.
  return { signal, why: why.join(': ').replace(/; revision (\d+) goes on$/, '; rolling back to revision $1') };
}

/**
 * The message of the `RolledBack` condition. `isDown` means that the workload wants pods, but none of the earlier
 * revision is ready.
 */
export function rollbackMessage(
  workload: AnyObject,
  { signal, why }: Rollback,
  { isDown }: { readonly isDown: boolean },
): string {
  if (!isDown) return `${signal}: ${why}`;
  const advice = followsConfig(workload) ? ': a rollback does not restore ConfigMaps and Secrets, so correct them' : '';
  return `${signal}: ${why}, but none of its pods is ready${advice}`;
}

/** Its message is the value of `rolledBackAnnotation` too. */
export function rollbackEvent(
  about: AnyObject,
  { signal, why }: Failure,
  revisions: { readonly failed: bigint | number; readonly good: bigint | number },
): EventDraft {
  const message = `${signal}: revision ${revisions.failed} failed: ${why}; rolling back to revision ${revisions.good}`;
  return { about, type: 'Warning', reason: rolledBack, message };
}
