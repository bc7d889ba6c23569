import type { ReactElement } from 'react';

/** The logo: a container in a berth. */
export function Wordmark(): ReactElement {
  return (
    <span className="wordmark">
      <svg viewBox="0 0 20 20" aria-hidden="true">
        <path className="quay" d="M2 2v14a2 2 0 0 0 2 2h12a2 2 0 0 0 2-2V2" />
        <path className="load" d="M6 6h8v8H6z" />
      </svg>
      Berth
    </span>
  );
}
