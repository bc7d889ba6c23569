import { formatBytes } from '@berth/api';
import {
  type NodeRequestRecord,
  type RequestFigures,
  type RequestSummary,
  requestReasons,
  type UsualPage,
} from '@berth/api/requests';
import { localTime } from '../client/point-in-time.ts';
import { formatRow, formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** `-o json` has further ones. */
const shownPathsMax = 20;
const shownClientsMax = 5;

const count = (value: number): string => value.toLocaleString('en');

function durationText(milliseconds: number): string {
  return milliseconds < 1000
    ? `${milliseconds}ms`
    : `${(milliseconds / 1000).toFixed(milliseconds < 100_000 ? 1 : 0)}s`;
}

const recordHeadings = ['TIME', 'CLIENT', 'STATUS', 'DURATION', 'SIZE', 'RELEASE', 'ANSWERED BY', 'REQUEST'];

/** Prints records as they arrive. A column only grows, and the one whose length visitors choose comes last. */
export class RecordTable {
  readonly #terminal: Terminal;
  #widths: readonly number[] | undefined;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  print(records: readonly NodeRequestRecord[]): void {
    if (records.length === 0) return;
    const rows = records.map(({ bytes, client, durationMs, host, method, path, release, status, time, ...by }) => [
      localTime(time),
      client,
      String(status),
      durationText(durationMs),
      formatBytes(bytes),
      String(release ?? '-'),
      by.reason === undefined
        ? (by.replica ?? by.service ?? '-')
        : `proxy: ${by.reason}${by.replica ? ` (${by.replica})` : ''}`,
      `${method} ${host}${path}`.trim() || '-',
    ]);
    const isFirst = this.#widths === undefined;
    const widths = recordHeadings.map((heading, at) =>
      rows.reduce((most, row) => Math.max(most, row[at]?.length ?? 0), this.#widths?.[at] ?? heading.length),
    );
    this.#widths = widths;
    if (isFirst) this.#terminal.line(formatRow(recordHeadings, widths));
    for (const [at, row] of rows.entries()) {
      const status = records[at]?.status ?? 0;
      const shown =
        status < 400 ? row : row.with(2, this.#terminal.style(status < 500 ? 'yellow' : 'red', `${status}`));
      this.#terminal.line(formatRow(shown, widths));
    }
  }
}

const figureHeadings = ['REQUESTS', '4XX', '5XX', 'P50', 'P95', 'P99'];

function figureCells({ clientErrors, errors, p50Ms, p95Ms, p99Ms, requests }: RequestFigures): readonly string[] {
  const latencies = [p50Ms, p95Ms, p99Ms].map((each) => (requests === 0 ? '-' : durationText(each)));
  return [count(requests), count(clientErrors), count(errors), ...latencies];
}

/** `timeText` names the time of the summary, such as `in the last 24h`. */
export function summaryLines(summary: RequestSummary, timeText: string): readonly string[] {
  const { clients, paths, reasons, releases, total } = summary;
  const share = ((100 * total.errors) / total.requests).toPrecision(total.errors === total.requests ? 3 : 2);
  const errors = total.errors === 0 ? 'none failed' : `${count(total.errors)} failed with 5xx (${Number(share)} %)`;
  const latency = `Half had their response within ${durationText(total.p50Ms)}, and 95 % within ${durationText(total.p95Ms)}.`;
  const hasStacks = new Set(releases.map(({ stack }) => stack)).size > 1;
  const named = paths.filter(({ host, method, path }) => method + host + path !== '').slice(0, shownPathsMax);
  const others = total.requests - named.reduce((sum, { requests }) => sum + requests, 0);
  const meanings: Partial<Record<string, string>> = requestReasons;
  const tables = [
    [
      ['RELEASE', 'BEGAN', ...figureHeadings],
      ...releases.map((each) => [
        `${hasStacks ? `${each.stack} ` : ''}${each.release}`,
        each.time === undefined ? '-' : localTime(each.time),
        ...figureCells(each),
      ]),
    ],
    [
      [...figureHeadings, 'PATH'],
      ...named.map((each) => [...figureCells(each), `${each.method} ${each.host}${each.path}`]),
      ...(others === 0 ? [] : [[count(others), '', '', '', '', '', 'other paths']]),
    ],
    [
      ['REQUESTS', 'ANSWERED BY THE PROXY', ''],
      ...reasons.map(({ reason, requests }) => [count(requests), reason, meanings[reason] ?? '']),
    ],
    [
      ['REQUESTS', '4XX', '5XX', 'SIZE', 'CLIENT'],
      ...clients
        .slice(0, shownClientsMax)
        .map((each) => [
          ...[each.requests, each.clientErrors, each.errors].map(count),
          formatBytes(each.bytes),
          each.client,
        ]),
    ],
  ];
  return [
    `${count(total.requests)} ${total.requests === 1 ? 'request' : 'requests'} ${timeText}, of which ${errors}. ${latency}`,
    ...tables.filter((rows) => rows.length > 1).flatMap((rows) => ['', ...formatTable(rows)]),
  ];
}

export function pageLines(pages: readonly UsualPage[]): readonly string[] {
  const rows = pages.map(({ host, isAsset, path, service, weight }) => [
    count(Math.ceil(weight)),
    isAsset ? 'asset' : 'page',
    service,
    host + path,
  ]);
  return formatTable([['WEIGHT', 'TYPE', 'SERVICE', 'PAGE'], ...rows]);
}
