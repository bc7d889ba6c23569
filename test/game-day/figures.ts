import { hasFailed, overlaps, type RequestRecord } from '../load/requests.ts';
import { compareOrders, type Order } from '../long/shop/order-client.ts';
import type { EventKind, EventRecord, GameDayRecord, OrderComparison } from './record.ts';

export const eventNames: Readonly<Record<EventKind, string>> = {
  peak: 'peak',
  'good-canary': 'good canary',
  'bad-canary': 'bad canary',
  backup: 'backup during a drain',
  'power-failure': 'power failure',
  partition: 'partition',
  upgrade: 'upgrade of Berth',
};

/**
 * The event that a failed request counts for; undefined between events. Of overlapping events, the bad canary takes only
 * its own status 500, and a fault takes all other failures.
 */
function causeOf(request: RequestRecord, events: readonly EventRecord[]): EventRecord | undefined {
  const during = events.filter((event) => overlaps(request, event));
  return (
    during.find(({ kind }) => kind === 'bad-canary' && request.status === 500) ??
    during.findLast(({ fault }) => fault !== undefined) ??
    during.findLast(({ kind }) => kind !== 'bad-canary')
  );
}

/** The failed requests of each event, in the order of their ends. */
export function failuresByEvent({ requests, events }: GameDayRecord): Map<EventRecord | undefined, RequestRecord[]> {
  const failures = requests.filter(hasFailed).sort((a, b) => a.endMs - b.endMs);
  return Map.groupBy(failures, (request) => causeOf(request, events));
}

/**
 * The time from a fault until the last of some requests that failed before the repair. Undefined if none of them
 * succeeded between then and the repair.
 */
export function recoveryMs(event: EventRecord, requests: readonly RequestRecord[]): number | undefined {
  const repairMs = event.fault?.repairMs ?? event.endMs;
  const during = requests.filter(({ endMs }) => endMs >= event.startMs && endMs <= repairMs);
  const lastMs = during.filter(hasFailed).reduce((latest, { endMs }) => Math.max(latest, endMs), event.startMs);
  return during.some((request) => request.startMs >= lastMs && !hasFailed(request))
    ? lastMs - event.startMs
    : undefined;
}

/** The time until DNS named other sites, and no longer the failed one. Undefined if that was not before the repair. */
export function dnsRemovalMs({ samples }: GameDayRecord, { startMs, fault }: EventRecord): number | undefined {
  if (fault === undefined) return undefined;
  const during = samples.filter(({ atMs }) => atMs >= startMs && atMs <= fault.repairMs);
  const last = during.findLastIndex(({ sitesInDns }) => sitesInDns.includes(fault.site));
  const removed = during.slice(last + 1).find(({ sitesInDns }) => sitesInDns.length > 0);
  return removed === undefined ? undefined : removed.atMs - startMs;
}

export function comparisonOf(
  { sent, acknowledged }: { readonly sent: ReadonlySet<string>; readonly acknowledged: readonly Order[] },
  stored: readonly Order[],
): OrderComparison {
  const keys = new Set(acknowledged.map(([key]) => key));
  const others = stored.map(([key]) => key).filter((key) => !keys.has(key));
  return {
    ...{ acknowledged: keys.size, repeated: acknowledged.length - keys.size, stored: stored.length },
    ...compareOrders(acknowledged, stored),
    unacknowledged: others.filter((key) => sent.has(key)),
    unsent: others.filter((key) => !sent.has(key)),
  };
}

/** Requests keep failing while failures are at most this far apart. */
const failureGapMs = 2_000;

/**
 * The longest time for which `berth status` said healthy while requests kept failing. A request fails from its start to
 * its end, and a result of the command holds until the next one.
 */
export function falselyHealthyMs({ requests, statuses }: GameDayRecord): number {
  const outages: { startMs: number; endMs: number }[] = [];
  for (const { startMs, endMs } of requests.filter(hasFailed).sort((a, b) => a.startMs - b.startMs)) {
    const last = outages.at(-1);
    if (last !== undefined && startMs - last.endMs <= failureGapMs) last.endMs = Math.max(last.endMs, endMs);
    else outages.push({ startMs, endMs });
  }
  const changes = statuses.filter(({ isHealthy }, index) => isHealthy !== statuses[index - 1]?.isHealthy);
  const overlapsMs = changes.flatMap(({ atMs, isHealthy }, index) => {
    const untilMs = changes[index + 1]?.atMs ?? Infinity;
    return isHealthy ? outages.map(({ startMs, endMs }) => Math.min(endMs, untilMs) - Math.max(startMs, atMs)) : [];
  });
  return Math.max(0, ...overlapsMs);
}

/** The longest time between two results of `berth status`. */
export function statusGapMs({ statuses }: GameDayRecord): number {
  return Math.max(0, ...statuses.map(({ atMs }, index) => atMs - (statuses[index - 1]?.atMs ?? atMs)));
}
