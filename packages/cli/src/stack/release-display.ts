import { isReleaseFinished, type ReleaseLine, type StackReleaseStatus } from '@berth/api/stack';
import { pruneWaitSeconds } from '@berth/client';
import { RolloutDisplay, type ServiceLogs } from './rollout-display.ts';
import type { WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

/** Why the command stops to watch: the release has ended, waits for approval, is written, or takes too long. */
type WatchEnd = 'finished' | 'manualStep' | 'written' | 'timedOut';

export interface WatchResult {
  readonly end: WatchEnd;
  readonly status: StackReleaseStatus;
  readonly failures: readonly ServiceLogs[];
}

/** Prints each new status of a release, and decides when the command has waited enough. */
export class ReleaseDisplay {
  readonly #context: StackContext;
  readonly #options: WaitOptions;
  readonly #services: RolloutDisplay;
  #printed = 0;
  #isCompleting = false;
  #failures: readonly ServiceLogs[] | undefined;
  /** Snapshots and restores take as long as their data needs, so the timeout begins with the rollout. */
  #deadlineMs: number | undefined;

  constructor(context: StackContext, options: WaitOptions) {
    this.#context = context;
    this.#options = options;
    this.#services = new RolloutDisplay(context, () => context.namespace);
  }

  get leftMs(): number {
    return (this.#deadlineMs ?? Infinity) - this.#context.world.clock.monotonicMs();
  }

  /** `problem` is why the cluster cannot be reached. Undefined while the command has to wait. */
  async show(status: StackReleaseStatus, problem?: string): Promise<WatchResult | undefined> {
    const { terminal, world } = this.#context;
    const { message, output = [], phase, rolloutStartedAt, services = [] } = status;
    const { wait } = this.#options;
    const timeoutSeconds = wait ? this.#options.timeoutSeconds : pruneWaitSeconds;
    const isWritten = rolloutStartedAt !== undefined;
    if (isWritten || problem !== undefined) this.#deadlineMs ??= world.clock.monotonicMs() + timeoutSeconds * 1_000;
    else this.#deadlineMs = undefined;
    const lines = output.slice(this.#printed);
    this.#printed = output.length;
    this.#print(lines.filter((line) => line.phase !== 'Completing'));
    const end = this.#endOf(status, problem !== undefined);
    if (!wait && status.deferred && !this.#isCompleting)
      terminal.line(`waiting up to ${pruneWaitSeconds} s for the rollout, to complete the deploy`);
    this.#isCompleting = status.deferred === true;
    if (!isWritten || !wait) terminal.status(end ? '' : (problem ?? message ?? ''));
    else if (this.#failures === undefined) {
      await this.#services.show(services, problem ?? (phase === 'CheckingHosts' ? message : undefined));
      if (end !== undefined || phase === 'Completing') this.#failures = await this.#services.end();
    }
    this.#print(lines.filter((line) => line.phase === 'Completing'));
    return end && { end, status, failures: this.#failures ?? [] };
  }

  #endOf(status: StackReleaseStatus, isUnreachable: boolean): WatchEnd | undefined {
    const { deferred, error, phase, rolloutStartedAt } = status;
    const isLate = this.leftMs <= 0 && (phase !== 'Completing' || isUnreachable);
    const end = isReleaseFinished({ status })
      ? 'finished'
      : phase === 'AwaitingApproval'
        ? 'manualStep'
        : isLate
          ? 'timedOut'
          : undefined;
    if (this.#options.wait || rolloutStartedAt === undefined || (deferred && error !== undefined)) return end;
    return deferred && end === undefined ? undefined : 'written';
  }

  #print(lines: readonly ReleaseLine[]): void {
    const { terminal } = this.#context;
    for (const { isDetail, isWarning, text } of lines)
      if (!(isDetail && this.#options.isBrief)) (isWarning ? terminal.error : terminal.line)(text);
  }
}
