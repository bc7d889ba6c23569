import { type KeyboardEvent, type RefObject, useEffect, useRef, useState } from 'react';

/** The height of every row. The stylesheet has the same value. */
export const rowRem = 2.25;
/** A table up to this length is rendered whole, so that the browser's search finds every row. */
const wholeRowsMax = 100;
/** Rendered beyond the visible rows, for fast scrolling and for the cursor of a screen reader. */
const marginRows = 15;

interface VisibleRows {
  /** For the scrolling element, whose rows have links with the attribute `data-row`. */
  readonly frame: {
    readonly ref: RefObject<HTMLDivElement | null>;
    onScroll(): void;
    onKeyDown(event: KeyboardEvent): void;
  };
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** The one row that the Tab key reaches. The arrow keys, Page Up, Page Down, Home and End reach the others. */
  readonly tabStop: number;
}

/** Selects the rows of a long table to render, and moves the focus between all rows. */
export function useVisibleRows(count: number): VisibleRows {
  const ref = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const [focused, setFocused] = useState({ row: 0, isWanted: false });
  const rowPixels = rowRem * Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
  const windowRows = Math.ceil(innerHeight / rowPixels);
  const first = Math.min(top, Math.max(0, count - windowRows));
  const from = count <= wholeRowsMax ? 0 : Math.max(0, first - marginRows);
  const to = count <= wholeRowsMax ? count : Math.min(count, first + windowRows + marginRows);
  useEffect(() => {
    if (focused.isWanted) ref.current?.querySelector<HTMLElement>(`[data-row="${focused.row}"]`)?.focus();
  }, [focused]);
  const onKeyDown = (event: KeyboardEvent): void => {
    const current = Number((event.target as HTMLElement).dataset['row']);
    const page = Math.max(1, Math.floor((ref.current?.clientHeight ?? 0) / rowPixels) - 1);
    const step = { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, End: count, Home: -count }[event.key];
    if (step === undefined || Number.isNaN(current)) return;
    event.preventDefault();
    const row = Math.max(0, Math.min(count - 1, current + step));
    if (row < from || row >= to) setTop(row);
    setFocused({ row, isWanted: true });
  };
  return {
    frame: { ref, onKeyDown, onScroll: () => setTop(Math.floor((ref.current?.scrollTop ?? 0) / rowPixels)) },
    from,
    to,
    tabStop: focused.row >= from && focused.row < to ? focused.row : Math.min(top, to - 1),
  };
}
