import { searchWords } from '@berth/api';
import { type KeyboardEvent, type ReactElement, useEffect, useId, useState } from 'react';
import { createPortal } from 'react-dom';
import { useListableKinds } from '../cluster/listable-kinds.ts';
import { printMoment } from '../cluster/moment.ts';
import { usePermissions } from '../cluster/permissions.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useSettled } from '../cluster/use-settled.ts';
import { useViewing } from '../cluster/viewing.ts';
import { viewNames } from '../model/route.ts';
import { type FoundObjects, type SearchHit, searchHits } from '../model/search.ts';
import { Dialog } from '../shell/dialog.tsx';
import type { Routing } from '../shell/routing.ts';
import { views } from '../shell/views.ts';
import '../style/search.css';

const typingMs = 120;

/** A combobox over the views, the kinds and the objects that the user may list. */
export function SearchDialog({ onClose, routing }: { readonly routing: Routing; onClose(): void }): ReactElement {
  const id = useId();
  const [text, setText] = useState('');
  const [chosen, setChosen] = useState<number>();
  const [isSubmitted, setSubmitted] = useState(false);
  const { hits, isPending, note } = useHits(text);
  const active = Math.min(chosen ?? 0, hits.length - 1);
  const open = (hit: SearchHit): void => {
    onClose();
    routing.go(hit.route);
  };
  // Enter may be pressed before the results for the last keys have arrived.
  useEffect(() => {
    if (!isSubmitted || (isPending && chosen === undefined)) return;
    setSubmitted(false);
    if (hits[active] !== undefined) open(hits[active]);
  });
  useEffect(() => {
    document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: 'nearest' });
  }, [id, active]);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.nativeEvent.isComposing) return;
    if (event.key === 'Enter') setSubmitted(true);
    else if (event.key === 'ArrowDown') setChosen(active + 1 < hits.length ? active + 1 : 0);
    else if (event.key === 'ArrowUp') setChosen(active > 0 ? active - 1 : Math.max(0, hits.length - 1));
    else return;
    event.preventDefault();
  };
  // The button is in the page's header, which is no place for a dialog.
  return createPortal(
    <Dialog title="Search" onClose={onClose}>
      <input
        data-autofocus
        role="combobox"
        aria-label="Search objects, kinds and views"
        aria-autocomplete="list"
        aria-expanded={hits.length > 0}
        aria-controls={id}
        aria-activedescendant={active < 0 ? undefined : `${id}-${active}`}
        placeholder="A name, with a kind or namespace if you like"
        autoComplete="off"
        autoCapitalize="off"
        spellCheck={false}
        value={text}
        onChange={(event) => {
          setText(event.currentTarget.value);
          setChosen(undefined);
          setSubmitted(false);
        }}
        onKeyDown={onKeyDown}
      />
      <div id={id} className="search-hits" role="listbox" aria-label="Results" aria-busy={isPending}>
        {hits.map((hit, index) => (
          <a
            key={routing.href(hit.route)}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === active}
            tabIndex={-1}
            href={routing.href(hit.route)}
            onClick={onClose}
          >
            <span className="name">{hit.title}</span> <small>{hit.detail}</small>
          </a>
        ))}
      </div>
      <p className="hint" role="status">
        {note}
      </p>
    </Dialog>,
    document.body,
  );
}

function useHits(text: string): { hits: readonly SearchHit[]; isPending: boolean; note: string } {
  const { moment, namespace = '' } = useViewing();
  const groups = useListableKinds();
  const can = usePermissions(useViewing().namespace);
  const typed = searchWords(text).join(' ');
  const q = useSettled(typed, typingMs);
  const query = new URLSearchParams({ q, namespace, at: printMoment(moment) ?? '' });
  const result = useApiQuery<FoundObjects>(q === '' ? undefined : `/berth/v1/search?${query}`);
  const value = result.state === 'known' ? result.value : undefined;
  const isPending = typed !== '' && (q !== typed || result.state === 'loading');
  // The last results stay visible while the next ones load.
  const [found, setFound] = useState(value);
  if (!isPending && found !== value) setFound(value);
  const offered = viewNames.flatMap((name) => {
    const view = views[name];
    return view === undefined || (can !== undefined && view.needs?.some(can) === false)
      ? []
      : { name, title: view.title };
  });
  const hits = searchHits(text, { views: offered, groups: groups ?? [], objects: found?.items ?? [] });
  const more = (found?.total ?? 0) - (found?.items.length ?? 0);
  const count = `${hits.length || 'No'} ${hits.length === 1 ? 'result' : 'results'}`;
  const summary = more > 0 ? `${count}, and ${more.toLocaleString('en')} more. Add a kind or namespace.` : count;
  const note = isPending ? 'Searching…' : typed === '' ? 'For example: web, deploy web or shop/web' : summary;
  return { hits, isPending, note: result.state === 'unknown' ? `Objects cannot be searched: ${result.message}` : note };
}
