import { parseLabelQuery } from '@berth/api';
import { type ReactElement, useDeferredValue, useMemo, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { useResourceTable } from '../cluster/resource-table.ts';
import { useSettled } from '../cluster/use-settled.ts';
import { useViewing } from '../cluster/viewing.ts';
import { type ApiKind, collectionPath } from '../model/api-kind.ts';
import { kindTitle } from '../model/kind-groups.ts';
import { filteredRows, type Order } from '../model/resource-table.ts';
import { Empty, noticeOf } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { ObjectTable } from './object-table.tsx';

interface Choices {
  readonly filter: string;
  readonly selector: string;
  readonly isWide: boolean;
  readonly order: Order | undefined;
}

/** By kind, so that the table is the same after a visit to one of its objects. */
const remembered = new Map<string, Choices>();
const typingMs = 300;

/** The table of one kind in the chosen namespace, with its filters. */
export function KindPage({ kind, routing }: { readonly kind: ApiKind; readonly routing: Routing }): ReactElement {
  const { namespace } = useViewing();
  // The first column of Events is the time since they were last seen.
  const firstOrder = kind.id === 'events' ? { column: 0, isDescending: false } : undefined;
  const [choices, setChoices] = useState<Choices>(
    remembered.get(kind.id) ?? { filter: '', selector: '', isWide: false, order: firstOrder },
  );
  const choose = (change: Partial<Choices>): void => {
    remembered.set(kind.id, { ...choices, ...change });
    setChoices({ ...choices, ...change });
  };
  const selector = useSettled(choices.selector.trim(), typingMs);
  const selectorProblem = problemOf(selector);
  const table = useResourceTable({
    path: collectionPath(kind, namespace),
    labelSelector: selectorProblem === undefined ? selector : '',
    canWatch: kind.verbs.includes('watch'),
  });
  const filter = useDeferredValue(choices.filter);
  const rows = useMemo(() => filteredRows(table.items, filter), [table.items, filter]);
  const title = kindTitle(kind);
  const place = kind.isNamespaced ? (namespace ?? 'all namespaces') : 'the cluster';
  const [shown, total] = [rows, table.items].map(({ length }) => length.toLocaleString('en'));
  const isFiltered = filter.trim() !== '' || selector !== '';
  return (
    <div className="kind-page">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [] })}>
          All resources
        </a>
        <h1>
          {title}
          {table.state === 'denied' ? null : (
            <small>
              {shown === total ? total : `${shown} of ${total}`} in {place}
              {table.state === 'loading' ? ', loading…' : ''}
            </small>
          )}
        </h1>
        <div className="tools">
          <input
            type="search"
            aria-label="Filter"
            placeholder="Filter by text"
            spellCheck={false}
            value={choices.filter}
            onChange={(event) => choose({ filter: event.currentTarget.value })}
          />
          <input
            type="search"
            aria-label="Label selector"
            aria-invalid={selectorProblem !== undefined}
            placeholder="Labels: app=web,tier!=db"
            autoCapitalize="off"
            spellCheck={false}
            value={choices.selector}
            onChange={(event) => choose({ selector: event.currentTarget.value })}
          />
          {table.columns.some(({ priority }) => priority > 0) ? (
            <label className="together">
              <input type="checkbox" checked={choices.isWide} onChange={() => choose({ isWide: !choices.isWide })} />
              Wide columns
            </label>
          ) : null}
        </div>
        <p className="unseen" role="status">
          {isFiltered && table.state === 'current' ? `${shown} matching` : ''}
        </p>
        {selectorProblem === undefined ? null : (
          <p className="fault" role="alert">
            The label selector is not applied: {selectorProblem}
          </p>
        )}
        {table.state === 'stale' && rows.length > 0 ? <p className="fault">Not up to date: {table.problem}</p> : null}
      </header>
      {noticeOf(title, table) ??
        (rows.length === 0 ? (
          <Empty title={isFiltered ? `No ${title} match the filters` : `No ${title} in ${place}`} />
        ) : (
          <ObjectTable
            kind={kind}
            columns={table.columns}
            rows={rows}
            isWide={choices.isWide}
            showsNamespace={kind.isNamespaced && namespace === undefined}
            order={choices.order}
            onOrder={(order) => choose({ order })}
            routing={routing}
          />
        ))}
    </div>
  );
}

function problemOf(selector: string): string | undefined {
  try {
    parseLabelQuery(selector);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
