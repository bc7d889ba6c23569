// How the status of a container says that Berth has stopped it, and why.
import type { ContainerStateTerminated } from '../core/v1/container-status.ts';

/** The reason of a termination because of a fault, such as a failed health check, an eviction or a deadline. */
export const killedReason = 'KilledByBerth';
/** The reason of any other termination that no user has asked for, such as at a shutdown of the node. */
export const stoppedReason = 'StoppedByBerth';

export interface StopCause {
  readonly reason: typeof killedReason | typeof stoppedReason;
  /** Completes "Berth stopped the container, because". */
  readonly because: string;
}

/** The first line of the message is the cause. What the container has left as its own message follows it. */
export function withStopCause(
  ended: ContainerStateTerminated,
  { because, reason }: StopCause,
): ContainerStateTerminated {
  const lines = [`Berth stopped the container, because ${because.replaceAll(/\s+/g, ' ')}`, ended.message];
  return { ...ended, reason, message: lines.filter(Boolean).join('\n') };
}

/** A sentence that names the container and the cause. Undefined unless Berth has stopped it. */
export function stopCauseText(
  container: string,
  ended: Partial<ContainerStateTerminated> | undefined,
): string | undefined {
  if (ended?.reason !== killedReason && ended?.reason !== stoppedReason) return undefined;
  const [line = ''] = (ended.message ?? '').split('\n', 1);
  return line.replace('the container', () => `container ${container}`) || `Berth stopped container ${container}`;
}
