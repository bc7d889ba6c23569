import { type ReactElement, type ReactNode, useId, useState } from 'react';
import { saveFile } from '../shell/save-file.ts';
import { Wide } from '../shell/wide.tsx';

export function Section({ children, title }: { readonly title: string; readonly children: ReactNode }): ReactElement {
  const id = useId();
  return (
    <section className="object-section" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {children}
    </section>
  );
}

/** Names with their values. Those without a value are left out. */
export function Facts({ facts }: { readonly facts: readonly (readonly [string, ReactNode])[] }): ReactElement {
  return (
    <dl className="object-facts">
      {facts
        .filter(([, value]) => value !== undefined && value !== '')
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

interface PlainTableProps {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly ReactNode[])[];
}

export function PlainTable({ columns, rows }: PlainTableProps): ReactElement {
  return (
    <Wide>
      <table className="plain-table">
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, place) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: the rows have no state and no identity.
            <tr key={place}>
              {columns.map((column, index) => (
                <td key={column}>{row[index]}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Wide>
  );
}

export function Checkbox(props: {
  readonly label: string;
  readonly checked: boolean;
  onChange(checked: boolean): void;
}): ReactElement {
  return (
    <label className="together">
      <input
        type="checkbox"
        checked={props.checked}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

const outcomeMs = 3_000;

/** `what` completes the accessible name, such as "Copy password". */
export function CopyButton({ text, what }: { readonly text: string; readonly what: string }): ReactElement {
  const [outcome, setOutcome] = useState('');
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      setOutcome('Copied');
    } catch {
      setOutcome('The browser did not allow copying');
    }
    setTimeout(() => setOutcome(''), outcomeMs);
  };
  return (
    <span className="together">
      <button type="button" className="quiet" aria-label={`Copy ${what}`} onClick={() => void copy()}>
        Copy
      </button>
      <small role="status">{outcome}</small>
    </span>
  );
}

export function DownloadButton({
  content,
  fileName,
}: {
  readonly content: BlobPart;
  readonly fileName: string;
}): ReactElement {
  return (
    <button
      type="button"
      className="quiet"
      aria-label={`Download ${fileName}`}
      onClick={() => saveFile(fileName, content)}
    >
      Download
    </button>
  );
}
