import type { ReactElement, ReactNode } from 'react';
import type { Objects } from '../cluster/object-source.ts';

/** An empty state with an explanation and next steps. */
export function Empty({ children, title }: { readonly title: string; readonly children?: ReactNode }): ReactElement {
  return (
    <div className="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

export function Loading({ what }: { readonly what: string }): ReactElement {
  return (
    <p className="loading" role="status">
      Loading {what}…
    </p>
  );
}

/** The notice to show instead of the objects; undefined if they can be shown. */
export function noticeOf(what: string, { items, problem, state }: Objects<unknown>): ReactElement | undefined {
  if (state === 'denied')
    return (
      <Empty title={`You cannot see ${what} here`}>
        <p>{problem}</p>
        <p>
          {what === 'nodes'
            ? 'The workloads of your namespace are under Applications.'
            : 'If you have access to a single namespace, enter it above.'}
        </p>
      </Empty>
    );
  if (items.length > 0) return undefined;
  if (state === 'loading') return <Loading what={what} />;
  return state === 'stale' ? <Empty title="No connection yet">{problem}</Empty> : undefined;
}
