import { type ReactElement, type ReactNode, useEffect, useRef, useState } from 'react';
import { usePermissions } from '../cluster/permissions.ts';
import type { SessionUser } from '../cluster/session.ts';
import { useObjects } from '../cluster/viewing.ts';
import { byName } from '../model/fleet.ts';
import { viewNames } from '../model/route.ts';
import { SearchButton } from '../search/search-button.tsx';
import { Announcement } from './announcement.tsx';
import { Outage } from './outage.tsx';
import type { Routing } from './routing.ts';
import type { SignedInAccess } from './use-access.ts';
import { views } from './views.ts';
import { Wordmark } from './wordmark.tsx';

interface PageFrameProps {
  readonly routing: Routing;
  readonly access: SignedInAccess;
  readonly children: ReactNode;
  onSignOut(): void;
}

/** The header and navigation around every view. */
export function PageFrame({ access, children, onSignOut, routing }: PageFrameProps): ReactElement {
  const { href } = routing;
  const { sessionUser, warning } = access;
  const { namespaces = [] } = sessionUser;
  const [, ofAccount] = /^system:serviceaccount:([^:]+):/.exec(sessionUser.user) ?? [];
  const own = namespaces.find((name) => name === ofAccount) ?? namespaces[0] ?? ofAccount;
  return (
    <>
      <button type="button" className="skip" onClick={() => document.getElementById('view')?.focus()}>
        Skip to content
      </button>
      <header className="bar">
        <a href={href({ view: 'home', chosen: [] })} aria-label="Berth home">
          <Wordmark />
        </a>
        <SearchButton routing={routing} />
        <NamespaceChoice routing={routing} bound={namespaces} />
        <UserMenu sessionUser={sessionUser} onSignOut={onSignOut} />
        <Navigation routing={routing} />
      </header>
      <Outage access={access} />
      {warning !== undefined && (
        <p className="outage" role="alert">
          {warning}
        </p>
      )}
      {own === undefined ? null : <OwnNamespace own={own} routing={routing} />}
      <main id="view" tabIndex={-1}>
        <Announcement />
        {children}
      </main>
    </>
  );
}

/** It closes on Escape, on navigation, and on a click elsewhere. */
function UserMenu({ onSignOut, sessionUser }: { readonly sessionUser: SessionUser; onSignOut(): void }): ReactElement {
  const menu = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    const stop = new AbortController();
    const close = (): void => menu.current?.removeAttribute('open');
    const onKey = ({ key }: KeyboardEvent): void => {
      if (key !== 'Escape' || menu.current?.open !== true) return;
      close();
      menu.current.querySelector('summary')?.focus();
    };
    // The page also replaces its own address, as when the home view has chosen where to lead.
    addEventListener('hashchange', ({ isTrusted }) => isTrusted && close(), stop);
    addEventListener('keydown', onKey, stop);
    addEventListener('click', ({ target }) => menu.current?.contains(target as Node) || close(), stop);
    return () => stop.abort();
  }, []);
  return (
    <details ref={menu} className="person">
      <summary>{sessionUser.user}</summary>
      <div className="menu">
        <p>
          Signed in as <strong>{sessionUser.user}</strong>, served by {sessionUser.servedBy}.
        </p>
        <p>
          <a href="/dashboard/manual/" target="_blank" rel="noreferrer">
            Manual
          </a>
        </p>
        <button
          type="button"
          onClick={() => {
            // A failure is reported at the top of the page, which the menu would cover.
            menu.current?.removeAttribute('open');
            scrollTo(0, 0);
            onSignOut();
          }}
        >
          Sign out
        </button>
      </div>
    </details>
  );
}

/** The views that the user's role allows. */
function Navigation({ routing: { href, route } }: { readonly routing: Routing }): ReactElement {
  const can = usePermissions(route.namespace);
  return (
    <nav aria-label="Views">
      {viewNames.map((name) => {
        const view = views[name];
        if (view === undefined || (can !== undefined && view.needs?.some(can) === false)) return null;
        return (
          <a key={name} href={href({ view: name, chosen: [] })} aria-current={name === route.view ? 'page' : undefined}>
            {view.title}
          </a>
        );
      })}
    </nav>
  );
}

/** Redirects a user who may not see all namespaces to one of their own. */
function OwnNamespace({ own, routing: { go, route } }: { readonly own: string; readonly routing: Routing }): null {
  const can = usePermissions(undefined);
  const isLost = can?.({ verb: 'list', group: '', resource: 'pods' }) === false && route.namespace === undefined;
  useEffect(() => {
    if (isLost) go({ namespace: own, view: route.view === 'fleet' ? 'applications' : route.view }, { replace: true });
  });
  return null;
}

interface NamespaceChoiceProps {
  readonly routing: Routing;
  /** Offered to a user who may not list namespaces. */
  readonly bound: readonly string[];
}

/** Typing chooses nothing, because one name can be the beginning of another. Enter, a suggestion or leaving the field does. */
function NamespaceChoice({ bound, routing: { go, route } }: NamespaceChoiceProps): ReactElement {
  const namespaces = useObjects('namespaces');
  const listed = namespaces.state === 'known' ? namespaces.value.map(({ metadata }) => metadata.name) : [];
  const names = [...new Set([...bound, ...listed])].toSorted(byName);
  const [typed, setTyped] = useState<string>();
  const choose = (text: string | undefined): void => {
    setTyped(undefined);
    if (text !== undefined) go({ namespace: text.trim() || undefined });
  };
  return (
    <form
      className="namespace"
      onSubmit={(event) => {
        event.preventDefault();
        choose(typed);
      }}
    >
      <input
        name="namespace"
        aria-label="Namespace"
        placeholder="All namespaces"
        list="namespaces"
        value={typed ?? route.namespace ?? ''}
        spellCheck={false}
        autoComplete="off"
        onChange={({ currentTarget: { value }, nativeEvent }) => {
          const isSuggestion =
            !(nativeEvent instanceof InputEvent) || nativeEvent.inputType === 'insertReplacementText';
          if (isSuggestion && names.includes(value)) choose(value);
          else setTyped(value);
        }}
        onBlur={() => document.hasFocus() && choose(typed)}
        onKeyDown={({ key }) => key === 'Escape' && choose(undefined)}
      />
      <datalist id="namespaces">
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </form>
  );
}
