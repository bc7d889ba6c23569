// Reads from the request log what the judge of a release needs.
import { formatMicroTime } from '@berth/api';
import {
  gapTexts,
  type RequestGaps,
  type RequestHistory,
  type RequestList,
  type RequestSummary,
  type RequestView,
  requestsPath,
} from '@berth/api/requests';
import type { DeployContext } from '../cluster/deploy-context.ts';
import type { Period, TrafficEvidence } from './traffic-verdict.ts';

interface Span {
  readonly sinceMs: number;
  readonly untilMs: number;
}

export interface Reading extends Pick<TrafficEvidence, 'after' | 'before' | 'errors'> {
  /** What the log lacks, as sentences. */
  readonly gaps: readonly string[];
  readonly unreachableNodes: readonly string[];
}

const hourMs = 3_600_000;
/** The periods before a release begin this long before it. The short ones show errors that had just begun. */
const periodStartsMs = [15_000, 120_000, 900_000];
/** Of more than twice as many errors, only the first and the last are read. */
const errorsMax = 1_000;

/** The log of one stack, for the time around one release. */
export class TrafficLog {
  readonly #context: DeployContext;
  readonly #changedMs: number;
  #before: readonly (Period & RequestGaps)[] | undefined;

  constructor(context: DeployContext, changedMs: number) {
    this.#context = context;
    this.#changedMs = changedMs;
  }

  /** It costs much less than `read`. */
  async hasErrors(span: Span): Promise<boolean> {
    return (await this.#ask<RequestList>('records', span, { status: '5xx', limit: 1 })).items.length > 0;
  }

  async read(span: Span): Promise<Reading> {
    const query = { status: '5xx', limit: errorsMax };
    const first = await this.#ask<RequestList>('records', span, query);
    const last = first.hasMore ? await this.#ask<RequestList>('records', span, { ...query, tail: true }) : first;
    const after = await this.#ask<RequestSummary>('summary', span);
    const before = this.#before ?? (await this.#readBefore());
    if (before.every(({ unreachable }) => unreachable.length === 0)) this.#before = before;
    // The counts of whole hours stand in for deleted records, so only the time after the release needs all of them.
    const gaps = [first, last, after, ...before.map((each) => ({ ...each, expired: [], lost: [] }))];
    const errors = new Map([...first.items, ...last.items].map((each) => [`${each.node} ${each.id}`, each]));
    return {
      before,
      after: after.paths,
      errors: [...errors.values()],
      gaps: [...new Set(gaps.flatMap((each) => gapTexts(each, (time) => time)))],
      unreachableNodes: [first, after].flatMap(({ unreachable }) => unreachable.map(({ node }) => node)),
    };
  }

  /** The last day comes from the counts by hour, because a summary reads every record. */
  async #readBefore(): Promise<readonly (Period & RequestGaps)[]> {
    const starts = periodStartsMs.map((agoMs) => this.#changedMs - agoMs);
    const wholeHourMs = Math.floor((Math.min(...starts) - 1) / hourMs) * hourMs;
    const periods: (Period & RequestGaps)[] = [];
    let untilMs = this.#changedMs;
    for (const sinceMs of [...starts, wholeHourMs]) {
      periods.push(await this.#ask<RequestSummary>('summary', { sinceMs, untilMs }));
      untilMs = sinceMs;
    }
    return [...periods, await this.#ask<RequestHistory>('history', { sinceMs: untilMs - 24 * hourMs, untilMs })];
  }

  #ask<T>(view: RequestView, { sinceMs, untilMs }: Span, filter: object = {}): Promise<T> {
    const { client, namespace, stack } = this.#context;
    const [since, until] = [sinceMs, untilMs].map(formatMicroTime);
    return client.json<T>({ path: requestsPath(namespace, view), query: { stack, since, until, ...filter } });
  }
}
