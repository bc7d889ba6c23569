import { type MissingRecords, noTotals, type RequestTotals } from '@berth/api/requests';
import { type CountedRequest, countRequest, RequestTally, type TallyTables } from './request-tally.ts';

export const minuteMs = 60_000;
export const hourMs: number = 60 * minuteMs;

/** The paths that a site keeps for each hour. The others are only in the sum. */
const hourPathsMax = 200;

/** The content of the file for one hour of one site. */
export interface StoredHour extends TallyTables {
  /** The last record that is counted. */
  readonly lastId: number;
  /** By the minute of the hour. */
  readonly minutes: Readonly<Record<number, RequestTotals>>;
  /** The records of this hour that were deleted for lack of space. */
  readonly expired?: MissingRecords | undefined;
}

/** The counts of one hour, while they change. */
export class HourCounts {
  readonly #tally = new RequestTally(hourPathsMax);
  readonly #minutes: Record<number, RequestTotals>;
  #lastId: number;
  #expired: MissingRecords | undefined;

  constructor(stored: StoredHour | undefined) {
    if (stored !== undefined) this.#tally.add(stored);
    this.#minutes = { ...stored?.minutes };
    this.#lastId = stored?.lastId ?? 0;
    this.#expired = stored?.expired;
  }

  /** Ignores a record that it has counted before. */
  count(request: CountedRequest, id: number, timeMs: number, release: string | undefined): void {
    if (id <= this.#lastId) return;
    this.#lastId = id;
    const minute = Math.floor((timeMs % hourMs) / minuteMs);
    const totals = this.#minutes[minute] ?? noTotals();
    this.#minutes[minute] = totals;
    countRequest(totals, request);
    this.#tally.count(request, release);
  }

  expire({ count, untilMs }: MissingRecords): void {
    this.#expired = { count: count + (this.#expired?.count ?? 0), untilMs };
  }

  get stored(): StoredHour {
    return { lastId: this.#lastId, minutes: this.#minutes, expired: this.#expired, ...this.#tally.tables() };
  }
}
