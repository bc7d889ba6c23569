import { trafficColumns, usageColumns } from '@berth/api/health';
import type { serverV1 } from '@berth/wire';
import { slotCount } from './series.ts';
import type { KeyedSeries, SeriesStore } from './series-store.ts';

/** A page has at most 1.7 MB, and takes a few milliseconds to encode or to merge. */
const seriesPerPage = 200;

export interface SlotRange {
  readonly fromSlot: number;
  readonly toSlot: number;
}

/** The series after a cursor, in the form in which servers copy and save them. The last page has the cursor 0. */
export function historyPage(store: SeriesStore, range: SlotRange, cursor: number): serverV1.UsageHistoryPage {
  const rest = [...store.all().filter(({ series }) => series.serial > cursor)];
  const page = rest.sort((left, right) => left.series.serial - right.series.serial).slice(0, seriesPerPage);
  return {
    series: page.flatMap((each) => encoded(each, range)),
    cursor: rest.length > page.length ? (page.at(-1)?.series.serial ?? 0) : 0,
  };
}

function encoded({ group, key, series }: KeyedSeries, { fromSlot, toSlot }: SlotRange): serverV1.HistorySeries[] {
  const firstSlot = Math.max(fromSlot, series.firstSlot);
  const span = Array.from({ length: Math.min(toSlot, series.lastSlot) - firstSlot + 1 }, (_, index) => index);
  const offsets = span.filter((offset) => series.has(firstSlot + offset));
  if (offsets.length === 0) return [];
  const columns = Array.from({ length: series.width }, (_, column) => {
    const values = series.isEmpty(column) ? [Number.NaN] : offsets.map((at) => series.at(column, firstSlot + at));
    return { values: values.every((value) => Object.is(value, values[0])) ? values.slice(0, 1) : values };
  });
  return [{ group, key, firstSlot, offsets, columns }];
}

/** Replaces the steps that the page has. Steps outside the hour up to `lastSlot` are ignored, as from a wrong clock. */
export function mergePage(store: SeriesStore, page: serverV1.UsageHistoryPage, lastSlot: number): void {
  for (const { columns, firstSlot, group, key, offsets } of page.series) {
    const { length } = /^(?:route|revision)\//.test(key) ? trafficColumns : usageColumns;
    const row = Array.from({ length }, () => Number.NaN);
    for (const [index, offset] of offsets.entries()) {
      const slot = firstSlot + offset;
      if (slot > lastSlot || slot <= lastSlot - slotCount) continue;
      for (let column = 0; column < length; column++) {
        const values = columns[column]?.values;
        row[column] = values?.[values.length === 1 ? 0 : index] ?? Number.NaN;
      }
      store.open(group, key, length).write(slot, row);
    }
  }
}
