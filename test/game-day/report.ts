import { count, markdownTable, type Report, type Row } from '../load/report.ts';
import { hasFailed, overlaps, type RequestRecord } from '../load/requests.ts';
import { dnsRemovalMs, eventNames, failuresByEvent, falselyHealthyMs, recoveryMs, statusGapMs } from './figures.ts';
import { pictureOf } from './picture.ts';
import type { EventRecord, GameDayRecord, OrderComparison } from './record.ts';

const seconds = (ms: number | undefined): string =>
  ms === undefined ? 'not before the repair' : `${(ms / 1000).toFixed(1)} s`;
const percent = (part: number): string => `${(part * 100).toFixed(1)} %`;

/** It holds if every event ended as planned, no order is wrong, and only the bad canary and recent faults failed requests. */
export function reportOf(record: GameDayRecord): Report {
  const { abortReason, events, orders, requests } = record;
  const failures = failuresByEvent(record);
  const between = requests.filter((request) => !events.some((event) => overlaps(request, event)));
  const rows: readonly Row[] = [
    ['event', 'requests', 'failed', 'result'],
    ...events.map((event) => eventRow(record, event, failures.get(event) ?? [])),
    ['no event', count(between.length), count(failures.get(undefined)?.length ?? 0), ''],
    orders === undefined ? ['orders', '', '', 'not compared'] : ordersRow(orders),
    [
      '`berth status`',
      '',
      '',
      `healthy for at most ${seconds(falselyHealthyMs(record))} while requests kept failing; results at most ${seconds(statusGapMs(record))} apart`,
    ],
  ];
  const forbidden = [...failures].flatMap(([event, own]) =>
    own.filter((request) => !mayFail(request, event)).map((request) => failureLine(record, request, event)),
  );
  const holds =
    orders !== undefined &&
    orders.acknowledged > 0 &&
    wrongOrders(orders) === 0 &&
    forbidden.length === 0 &&
    events.every((event) => event.failure === undefined && requests.some((request) => overlaps(request, event)));
  const abort = abortReason === undefined ? '' : `\n\nThe run was aborted (orders: not compared): ${abortReason}`;
  const list = forbidden.length === 0 ? '' : `\n\nThese requests were not allowed to fail:\n${forbidden.join('\n')}`;
  return { table: markdownTable(rows) + list + abort, svg: pictureOf(record), holds };
}

/** A fault accounts for the failures of requests that start at most this long after its repair has ended. */
const recoveryMsMax = 15_000;

function mayFail({ startMs }: RequestRecord, event: EventRecord | undefined): boolean {
  const fault = event?.fault;
  if (fault === undefined) return event?.kind === 'bad-canary';
  return startMs <= (fault.repairedMs ?? fault.repairMs) + recoveryMsMax;
}

/** It has the time of day, to find the request in the logs. */
function failureLine({ startedAt }: GameDayRecord, request: RequestRecord, event: EventRecord | undefined): string {
  const { detail, endMs, error, kind, site = 'no site', startMs, status } = request;
  const time = startedAt === undefined ? seconds(startMs) : new Date(Date.parse(startedAt) + startMs).toISOString();
  const result = [status === 0 ? 'no response' : `status ${status}`, error, detail].filter(Boolean).join(', ');
  const during = event === undefined ? 'no event' : eventNames[event.kind];
  return `- ${time} (${during}): ${kind} at ${site}, after ${seconds(endMs - startMs)}: ${result}`;
}

function wrongOrders({ lost, duplicated, unsent = [] }: OrderComparison): number {
  return new Set([...lost, ...duplicated, ...unsent]).size;
}

function ordersRow(orders: OrderComparison): Row {
  const { acknowledged, repeated, stored, lost, duplicated, unacknowledged, unsent } = orders;
  const repetitions = repeated === undefined ? '' : ` (${count(repeated)} repetitions)`;
  const others =
    unacknowledged && unsent ? `: ${unacknowledged.length} never acknowledged, ${unsent.length} never sent` : '';
  const result = `${lost.length} lost, ${duplicated.length} duplicated${repetitions}; the database has ${count(stored)}${others}`;
  return ['orders', count(acknowledged), count(wrongOrders(orders)), result];
}

function eventRow(record: GameDayRecord, event: EventRecord, failures: readonly RequestRecord[]): Row {
  const name = eventNames[event.kind] + (event.fault === undefined ? '' : ` of ${event.fault.site}`);
  const result =
    event.failure === undefined ? resultOf(record, event, failures) : `DID NOT END AS PLANNED: ${event.failure}`;
  const during = record.requests.filter((request) => overlaps(request, event));
  const others = during.filter(hasFailed).length - failures.length;
  const overlap = others === 0 ? '' : `; ${count(others)} more failed, which count for another event`;
  return [name, count(during.length), count(failures.length), result + overlap];
}

function resultOf(record: GameDayRecord, event: EventRecord, failures: readonly RequestRecord[]): string {
  const { fault, kind, share } = event;
  const [firstMs, lastMs] = [failures[0]?.endMs, failures.at(-1)?.endMs];
  if (fault !== undefined) {
    // The failures of an overlapping bad canary say nothing about the recovery from the fault.
    const own = new Set(failures);
    const requests = record.requests.filter((request) => own.has(request) || !hasFailed(request));
    const after = (type: RequestRecord['kind'], place: 'inside' | 'outside') =>
      seconds(
        recoveryMs(
          event,
          requests.filter((each) => each.kind === type && (each.site === fault.site) === (place === 'inside')),
        ),
      );
    const last =
      kind === 'partition'
        ? `reads inside ${after('read', 'inside')}`
        : `site out of DNS ${seconds(dnsRemovalMs(record, event))}`;
    const repairedMs = fault.repairedMs ?? fault.repairMs;
    const late = failures.filter(({ startMs }) => startMs > repairedMs);
    const until = late.length === 0 ? '' : `, for ${seconds((lastMs ?? repairedMs) - repairedMs)}`;
    return `recovery at the other sites: reads ${after('read', 'outside')}, orders ${after('order', 'outside')}; ${last}; ${count(late.length)} failed after the repair${until}`;
  }
  if (firstMs === undefined || lastMs === undefined) return `took ${seconds(event.endMs - event.startMs)}`;
  const during = record.requests.filter(({ endMs }) => endMs >= firstMs && endMs <= lastMs).length;
  const given = share === undefined ? '' : `, with a share of ${percent(share)}`;
  return `failed ${percent(failures.length / during)} of the requests for ${seconds(lastMs - firstMs)}${given}`;
}
