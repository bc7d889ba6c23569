import { type ReactElement, type ReactNode, useState } from 'react';
import '../style/data-table.css';
import { Wide } from './wide.tsx';

interface DataTableProps<T> {
  /** The name of the table for screen readers. */
  readonly label: string;
  readonly columns: readonly string[];
  readonly items: readonly T[];
  /** How many rows are shown at first. */
  readonly firstRows?: number;
  /** Returns a `tr` with a key. */
  children(item: T): ReactNode;
}

const moreRows = 200;

/** A table that renders its first rows, and more on request. */
export function DataTable<T>({ children, columns, firstRows = 50, items, label }: DataTableProps<T>): ReactElement {
  const [shown, setShown] = useState(firstRows);
  const hidden = items.length - shown;
  return (
    <>
      <Wide>
        <table className="data-table" aria-label={label}>
          <thead>
            <tr>
              {columns.map((column) => (
                <th scope="col" key={column}>
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>{items.slice(0, shown).map((item) => children(item))}</tbody>
        </table>
      </Wide>
      {hidden <= 0 ? null : (
        <p>
          <button type="button" className="quiet" onClick={() => setShown(shown + moreRows)}>
            Show {hidden <= moreRows ? hidden : `${moreRows} of ${hidden.toLocaleString('en')}`} more
          </button>
        </p>
      )}
    </>
  );
}

/** A titled part of a page. */
export function Part({ children, title }: { readonly title: string; readonly children: ReactNode }): ReactElement {
  return (
    <section className="part" aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}
