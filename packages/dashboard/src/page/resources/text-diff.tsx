import { type ReactElement, useMemo, useState } from 'react';
import { type DiffPart, lineDiff } from '../model/line-diff.ts';
import '../style/text-diff.css';

interface TextDiffProps {
  readonly before: string;
  readonly after: string;
  /** The accessible name. */
  readonly label: string;
}

/** A unified line diff. Unchanged lines far from a change are folded. */
export function TextDiff({ after, before, label }: TextDiffProps): ReactElement {
  const parts = useMemo(() => lineDiff(before, after), [before, after]);
  if (parts.length === 0) return <p className="hint">No differences.</p>;
  return (
    <figure className="text-diff" aria-label={label}>
      {parts.map((part, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: a part has no identity besides its position.
        <Part key={index} part={part} />
      ))}
    </figure>
  );
}

function Part({ part: { lines, type } }: { readonly part: DiffPart }): ReactElement {
  const [isOpen, setOpen] = useState(false);
  const text = (sign: string): string => lines.map((line) => `${sign} ${line}\n`).join('');
  if (type === 'added') return <ins>{text('+')}</ins>;
  if (type === 'removed') return <del>{text('-')}</del>;
  if (type === 'same') return <div>{text(' ')}</div>;
  return (
    <>
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {lines.length} unchanged lines
      </button>
      {isOpen ? <div>{text(' ')}</div> : null}
    </>
  );
}
