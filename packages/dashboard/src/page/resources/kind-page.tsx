import { parseLabelQuery } from '@berth/api';
import { type ReactElement, useDeferredValue, useMemo, useState } from 'react';
import { messageOf } from '../cluster/api-request.ts';
import { useResourceTable } from '../cluster/resource-table.ts';
import { useSettled } from '../cluster/use-settled.ts';
import { useViewing } from '../cluster/viewing.ts';
import { type ApiKind, collectionPath } from '../model/api-kind.ts';
import { kindTitle } from '../model/kind-groups.ts';
import { mapKnown } from '../model/known.ts';
import { filteredRows, type Order } from '../model/resource-table.ts';
import { Empty } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { StaleNote, UnknownView } from '../shell/when-known.tsx';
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
  const shown = useMemo(
    () => mapKnown(table, (all) => ({ ...all, matching: filteredRows(all.rows, filter) })),
    [table, filter],
  );
  const title = kindTitle(kind);
  const place = kind.isNamespaced ? (namespace ?? 'all namespaces') : 'the cluster';
  const isFiltered = filter.trim() !== '' || selector !== '';
  return (
    <div className="kind-page">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [] })}>
          All resources
        </a>
        <h1>
          {title}
          {shown.state === 'known' && (
            <small>
              {countText(shown.value.matching.length, shown.value.rows.length)} in {place}
              {shown.value.isComplete ? '' : ', loading…'}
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
          {table.state === 'known' && table.value.columns.some(({ priority }) => priority > 0) ? (
            <label className="together">
              <input type="checkbox" checked={choices.isWide} onChange={() => choose({ isWide: !choices.isWide })} />
              Wide columns
            </label>
          ) : null}
        </div>
        <p className="unseen" role="status">
          {isFiltered && shown.state === 'known' && shown.value.isComplete
            ? `${shown.value.matching.length.toLocaleString('en')} matching`
            : ''}
        </p>
        {selectorProblem === undefined ? null : (
          <p className="fault" role="alert">
            The label selector is not applied: {selectorProblem}
          </p>
        )}
        <StaleNote data={table} what={title} />
      </header>
      {shown.state !== 'known' ? (
        <UnknownView data={shown} what={title} />
      ) : shown.value.matching.length === 0 ? (
        <Empty title={isFiltered ? `No ${title} match the filters` : `No ${title} in ${place}`} />
      ) : (
        <ObjectTable
          kind={kind}
          columns={shown.value.columns}
          rows={shown.value.matching}
          isWide={choices.isWide}
          showsNamespace={kind.isNamespaced && namespace === undefined}
          order={choices.order}
          onOrder={(order) => choose({ order })}
          routing={routing}
        />
      )}
    </div>
  );
}

function countText(shown: number, total: number): string {
  return [...new Set([shown, total])].map((count) => count.toLocaleString('en')).join(' of ');
}

function problemOf(selector: string): string | undefined {
  try {
    parseLabelQuery(selector);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
