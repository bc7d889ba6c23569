import { type ReactElement, useEffect, useState } from 'react';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import '../style/search-button.css';

const loadDialog = () => import('./search-dialog.tsx');
const SearchDialog = onDemand('the search', async () => (await loadDialog()).SearchDialog);

/** The dialog is loaded this long after the first paint, so that it opens before the user types the next key. */
const preloadMs = 1_000;

/** Opens the search, also for the keys `/`, Ctrl-K and Cmd-K. */
export function SearchButton({ routing }: { readonly routing: Routing }): ReactElement {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const onKey = (event: KeyboardEvent): void => {
      if (!opensSearch(event)) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener('keydown', onKey);
    const preload = setTimeout(() => void loadDialog().catch(() => undefined), preloadMs);
    return () => {
      removeEventListener('keydown', onKey);
      clearTimeout(preload);
    };
  }, []);
  return (
    <>
      <button
        type="button"
        className="search-button"
        aria-keyshortcuts="/ Control+K Meta+K"
        onClick={() => setOpen(true)}
      >
        <svg viewBox="0 0 16 16" aria-hidden="true">
          <circle cx="6.5" cy="6.5" r="5" />
          <path d="m10 10 5 5" />
        </svg>
        <span>Search</span>
      </button>
      {isOpen ? <SearchDialog routing={routing} onClose={() => setOpen(false)} /> : null}
    </>
  );
}

function opensSearch(event: KeyboardEvent): boolean {
  if (event.defaultPrevented || document.querySelector('dialog[open]') !== null) return false;
  if (event.ctrlKey || event.metaKey) return event.key === 'k' && !event.altKey && !event.shiftKey;
  // The path also reaches into a shadow root, such as an editor's.
  const [target] = event.composedPath();
  const isTyping =
    target instanceof HTMLElement &&
    (target.isContentEditable || target.matches('textarea, select, input:not([type=checkbox], [type=range])'));
  return event.key === '/' && !isTyping;
}
