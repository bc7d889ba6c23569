import { chartOf, colors } from '../load/chart.ts';
import { count, markdownTable, type Report, type Row } from '../load/report.ts';
import { hasFailed, overlaps, type Period, type RequestRecord } from '../load/requests.ts';
import { seconds } from '../system/support/waiting.ts';
import type { EventResult } from './event-run.ts';

export interface EventRecord extends EventResult, Period {
  readonly kind: string;
}

export interface YearRecord {
  readonly events: readonly EventRecord[];
  readonly requests: readonly RequestRecord[];
  /** The number of acknowledgements. */
  readonly acknowledged: number;
  readonly abortReason: string | undefined;
}

export function reportOf({ abortReason, acknowledged, events, requests }: YearRecord): Report {
  const rows = events.map((event, index): Row => {
    const own = requests.filter((request) => overlaps(request, event));
    const setAside = event.missingOrders - (events[index - 1]?.missingOrders ?? 0);
    const passed = `took ${seconds(event.endMs - event.startMs)}${setAside > 0 ? `; ${setAside} orders set aside as announced` : ''}`;
    const result = event.violations.length > 0 ? `FAILED: ${event.violations.join('; ')}` : passed;
    return [`${index + 1} ${event.kind}`, count(own.length), count(own.filter(hasFailed).length), result];
  });
  const total = [requests, requests.filter(hasFailed)].map(({ length }) => count(length));
  const table = markdownTable([
    ['event', 'requests', 'failed', 'result'],
    ...rows,
    ['all', ...total, `${count(acknowledged)} orders acknowledged`],
  ]);
  const svg = chartOf({
    title: "A small team's year",
    requests,
    events: events.map(({ startMs, endMs, violations }, index) => ({
      ...{ name: `${index + 1}`, startMs, endMs },
      color: violations.length > 0 ? colors.bad : colors.grey,
    })),
    panels: [],
    legend: [
      ['event', colors.grey, 1],
      ['failed event', colors.bad, 1],
    ],
  });
  const holds = abortReason === undefined && events.every(({ violations }) => violations.length === 0);
  return { table: abortReason === undefined ? table : `${table}\n\nThe run was aborted: ${abortReason}`, svg, holds };
}
