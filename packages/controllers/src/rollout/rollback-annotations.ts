import { followsConfig, logsCommand } from '@berth/api';
import type { AnyObject, EventDraft } from '../controller.ts';
import type { Failure } from './rollout-verdict.ts';

/** The condition type and event reason of an automatic rollback. */
export const rolledBack = 'RolledBack';

export interface Rollback {
  /** The signal that decided, e.g. `Crash`. */
  readonly signal: string;
  readonly why: string;
}

/** Parses a verdict. */
export function rollbackOf(text: string | undefined): Rollback | undefined {
  if (text === undefined) return undefined;
  const [signal = '', ...why] = text.split(': ');
  return { signal, why: why.join(': ') };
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

/** Its message is the value of `rolledBackAnnotation` too. `selector` selects the pods of the failed revision. */
export function rollbackEvent(
  about: AnyObject,
  { signal, why }: Failure,
  revisions: { readonly failed: bigint | number; readonly good: bigint | number },
  selector: string,
): EventDraft {
  const output = `for its output, run "${logsCommand(about.kind ?? '', about.metadata, selector)}"`;
  const message = `${signal}: revision ${revisions.failed} failed: ${why}; ${output}; rolling back to revision ${revisions.good}`;
  return { about, type: 'Warning', reason: rolledBack, message };
}
