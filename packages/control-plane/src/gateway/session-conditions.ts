import type { NodeCondition } from '@berth/api';
import { clockSkewMsMax, offsetText } from './clock-skew.ts';
import { silenceTickMs } from './gateway-limits.ts';

/** Heartbeats per measurement of the clock. */
const samplesPerMeasurement = 10;
/** A rejected agent retries every 5 to 10 seconds. */
const duplicateTicks = 60_000 / silenceTickMs;

/**
 * The conditions of a node that its server observes in a session. A condition is absent until the session knows enough to judge it, so that a change of
 * servers does not clear it.
 */
export class SessionConditions {
  readonly #onChange: () => void;
  #samples: number[] = [];
  /** The offset that the condition names; 0 while the clocks agree. */
  #reportedOffsetMs: number | undefined;
  #duplicate: NodeCondition | undefined;
  #ticksSinceDuplicate = 0;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  get current(): readonly NodeCondition[] {
    const clock = this.#reportedOffsetMs === undefined ? undefined : clockCondition(this.#reportedOffsetMs);
    return [clock, this.#duplicate].filter((condition) => condition !== undefined);
  }

  /** `offsetMs` is the agent's clock when it sent a heartbeat, minus the server's clock when it arrived. */
  noteClock(offsetMs: number): void {
    if (this.#samples.push(offsetMs) < samplesPerMeasurement) return;
    // Delays only lower a sample, so the highest is the most exact.
    const measuredMs = Math.max(...this.#samples);
    this.#samples = [];
    const reportedMs = this.#reportedOffsetMs;
    // The condition neither flaps at the limit nor is rewritten for every small drift.
    const limitMs = reportedMs === undefined || reportedMs === 0 ? clockSkewMsMax : clockSkewMsMax / 2;
    const nextMs = Math.abs(measuredMs) < limitMs ? 0 : measuredMs;
    if (reportedMs !== undefined && Math.abs(nextMs - reportedMs) <= Math.abs(reportedMs) / 4) return;
    this.#reportedOffsetMs = nextMs;
    this.#onChange();
  }

  /** Another agent with the identity of this node was rejected. */
  noteDuplicate(address: string): void {
    this.#ticksSinceDuplicate = 0;
    if (this.#duplicate?.status === 'True') return;
    this.#duplicate = {
      type: 'DuplicateAgent',
      status: 'True',
      reason: 'IdentityCopied',
      message: `a second agent at ${address} has the identity of this node and is rejected. On the machine that is the clone, stop the agent, empty its data directory and join with another name`,
    };
    this.#onChange();
  }

  tick(): void {
    if (++this.#ticksSinceDuplicate !== duplicateTicks) return;
    this.#duplicate = {
      type: 'DuplicateAgent',
      status: 'False',
      reason: 'SingleAgent',
      message: 'only one agent has the identity of this node',
    };
    this.#onChange();
  }
}

// The messages do not name the server, so that switching servers causes no write.
function clockCondition(offsetMs: number): NodeCondition {
  const type = 'ClockSkew';
  if (offsetMs === 0)
    return { type, status: 'False', reason: 'ClockInSync', message: "the node's clock agrees with its server's" };
  return {
    type,
    status: 'True',
    reason: offsetMs > 0 ? 'ClockAhead' : 'ClockBehind',
    message: `the node's clock is about ${offsetText(offsetMs)} its server's. Check the time service on the node and on the servers: timedatectl status`,
  };
}
