import type { ReactElement, ReactNode } from 'react';

/** A keyboard-accessible scroll container for a table that may be wider than the page. */
export function Wide({ children }: { readonly children: ReactNode }): ReactElement {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be keyboard accessible.
    <div className="wide" tabIndex={0}>
      {children}
    </div>
  );
}
