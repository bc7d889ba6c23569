import { chartOf, colors } from '../load/chart.ts';
import { count } from '../load/report.ts';
import { eventNames } from './figures.ts';
import type { GameDayRecord } from './record.ts';

export function pictureOf({ events, requests, samples, seed }: GameDayRecord): string {
  const users = count(samples.reduce((most, sample) => Math.max(most, sample.users), 0));
  return chartOf({
    title: `A shop in three data centers, with up to ${users} users${seed === undefined ? '' : ` (seed ${seed})`}`,
    requests,
    events: events.map(({ kind, fault, startMs, endMs }) => ({
      ...{ name: eventNames[kind], startMs, endMs, repairMs: fault?.repairMs },
      color: kind === 'bad-canary' ? colors.second : fault === undefined ? colors.grey : colors.bad,
    })),
    panels: [
      {
        title: 'Replicas of the web service',
        series: [{ name: 'ready', color: colors.first, points: samples.map(({ atMs, replicas }) => [atMs, replicas]) }],
      },
    ],
    legend: [
      ['planned event', colors.grey, 1],
      ['bad canary', colors.second, 1],
      ['no power or links', colors.bad, 2],
      ['repair and recovery', colors.bad, 1],
    ],
  });
}
