import { type ReactElement, useMemo } from 'react';
import { useClock } from '../cluster/viewing.ts';
import { type ApiKind, objectRoute } from '../model/api-kind.ts';
import { kindTitle } from '../model/kind-groups.ts';
import {
  type Column,
  cellHealth,
  cellText,
  longestCell,
  namespaceColumn,
  type Order,
  type Row,
  rowKey,
  sortedRows,
} from '../model/resource-table.ts';
import { Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { rowRem, useVisibleRows } from './use-visible-rows.ts';

interface ObjectTableProps {
  readonly kind: ApiKind;
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  readonly isWide: boolean;
  readonly showsNamespace: boolean;
  /** Undefined sorts by namespace and name. */
  readonly order: Order | undefined;
  readonly routing: Routing;
  onOrder(order: Order): void;
}

/** Longer cells are cut off, and have their whole text as a tooltip. */
const cellLengthMax = 56;

/** The server's table of a kind. Only the rows near the visible ones are rendered. */
export function ObjectTable(props: ObjectTableProps): ReactElement {
  const { columns, isWide, kind, onOrder, order, routing, showsNamespace } = props;
  const nowMs = useClock();
  const rows = useMemo(() => ordered(props.rows, columns, order), [props.rows, columns, order]);
  const shown = useMemo(() => {
    const own = columns.flatMap(({ priority }, index) => (isWide || priority === 0 ? [index] : []));
    return (showsNamespace ? [namespaceColumn, ...own] : own).map((index) => {
      const title = columns[index]?.name ?? 'Namespace';
      const length = Math.max(title.length, 4, Math.min(cellLengthMax, longestCell(rows, index)));
      return { index, title, length: length + 3 };
    });
  }, [columns, isWide, showsNamespace, rows]);
  // An Event has no name column, unless the wide columns are shown.
  const linked = (shown.find(({ index, title }) => columns[index]?.format === 'name' || title === 'Reason') ?? shown[0])
    ?.index;
  const { frame, from, tabStop, to } = useVisibleRows(rows.length);
  const spacer = (count: number): ReactElement | null =>
    // biome-ignore lint/a11y/noAriaHiddenOnFocusable: the row is empty and cannot be focused.
    count === 0 ? null : <tr aria-hidden="true" style={{ height: `${count * rowRem}rem` }} />;
  return (
    <div className="object-table" {...frame}>
      <table aria-label={kindTitle(kind)} aria-rowcount={rows.length + 1}>
        <colgroup>
          {shown.map(({ index, length }) => (
            <col key={index} style={{ width: `${length}ch` }} />
          ))}
        </colgroup>
        <thead>
          <tr aria-rowindex={1}>
            {shown.map(({ index, title }) => {
              const direction = order?.isDescending ? 'descending' : 'ascending';
              const isDescending = order?.column === index && !order.isDescending;
              return (
                <th key={index} scope="col" aria-sort={order?.column === index ? direction : undefined}>
                  <button
                    type="button"
                    title={columns[index]?.description}
                    onClick={() => onOrder({ column: index, isDescending })}
                  >
                    {title}
                  </button>
                </th>
              );
            })}
          </tr>
        </thead>
        <tbody>
          {spacer(from)}
          {rows.slice(from, to).map((row, offset) => {
            const { name, namespace } = row.object.metadata;
            const href = routing.href({ view: 'resources', chosen: objectRoute(kind.id, namespace, name) });
            const place = from + offset;
            return (
              <tr key={rowKey(row)} aria-rowindex={place + 2}>
                {shown.map(({ index }) => {
                  const text = cellText(row, columns, index, nowMs);
                  const health = cellHealth(row, columns[index], text);
                  return (
                    <td
                      key={index}
                      title={text.length > cellLengthMax ? text : undefined}
                      data-empty={text === '<none>' || undefined}
                    >
                      {health === undefined ? null : <Mark health={health} />}
                      {index === linked ? (
                        <a href={href} data-row={place} tabIndex={place === tabStop ? 0 : -1}>
                          {text || name}
                        </a>
                      ) : (
                        text
                      )}
                    </td>
                  );
                })}
              </tr>
            );
          })}
          {spacer(rows.length - to)}
        </tbody>
      </table>
    </div>
  );
}

/** Rows that the chosen order does not separate are sorted by namespace and name. */
function ordered(rows: readonly Row[], columns: readonly Column[], order: Order | undefined): readonly Row[] {
  const nameColumn = columns.findIndex(({ format }) => format === 'name');
  const byName = sortedRows(rows, columns, { column: nameColumn, isDescending: false });
  const byKey = sortedRows(byName, columns, { column: namespaceColumn, isDescending: false });
  return order === undefined ? byKey : sortedRows(byKey, columns, order);
}
