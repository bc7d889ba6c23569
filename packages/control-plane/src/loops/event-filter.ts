import { BoundedMap } from '@berth/api';
import type { Clock } from '@berth/world';
import { type EventReport, sourceOf } from './event-report.ts';

/** Kubernetes' limits. */
const similarMax = 10;
const similarWindowMs = 600_000;
const burst = 25;
const refillMs = 300_000;
const cacheSize = 4_096;
/** These reasons have their own rate limit, so that the many pod events of a rollout do not suppress its outcome. */
const separatelyLimited: ReadonlySet<string> = new Set(['RolledBack', 'RolloutWaiting']);

interface Similar {
  readonly messages: Set<string>;
  lastMs: number;
}

interface Bucket {
  tokens: number;
  filledMs: number;
}

/**
 * Aggregates and rate-limits events, like Kubernetes' event correlator. More than ten messages with one reason about
 * one object in ten minutes are combined into one event with a count. After 25 events about one object, a source is
 * limited to one every five minutes.
 */
export class EventFilter {
  readonly #clock: Clock;
  readonly #similar = new BoundedMap<string, Similar>(cacheSize);
  readonly #buckets = new BoundedMap<string, Bucket>(cacheSize);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the event to write, possibly with a combined message, or undefined if it exceeds the rate limit. */
  admit(report: EventReport): EventReport | undefined {
    const source = sourceOf(report);
    const combined = this.#combine(report, source);
    return this.#takeToken(separatelyLimited.has(report.reason) ? `${source} ${report.reason}` : source)
      ? combined
      : undefined;
  }

  #combine(report: EventReport, source: string): EventReport {
    const key = `${source} ${report.type} ${report.reason}`;
    const nowMs = this.#clock.monotonicMs();
    const known = this.#similar.get(key);
    const similar =
      known !== undefined && nowMs - known.lastMs <= similarWindowMs
        ? known
        : { messages: new Set<string>(), lastMs: nowMs };
    similar.lastMs = nowMs;
    if (similar.messages.size < similarMax) similar.messages.add(report.message);
    this.#similar.set(key, similar);
    if (similar.messages.has(report.message)) return report;
    return { ...report, message: `(combined from similar events): ${report.message}`, isCombined: true };
  }

  #takeToken(source: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const bucket = this.#buckets.get(source) ?? { tokens: burst, filledMs: nowMs };
    const refilled = Math.floor((nowMs - bucket.filledMs) / refillMs);
    bucket.tokens = Math.min(burst, bucket.tokens + refilled);
    bucket.filledMs += refilled * refillMs;
    this.#buckets.set(source, bucket);
    if (bucket.tokens === 0) return false;
    bucket.tokens -= 1;
    return true;
  }
}
