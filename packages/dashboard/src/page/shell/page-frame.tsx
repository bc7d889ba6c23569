import { type ReactElement, type ReactNode, useEffect } from 'react';
import { usePermissions } from '../cluster/permissions.ts';
import type { SessionUser } from '../cluster/session.ts';
import { useObjects } from '../cluster/viewing.ts';
import { byName } from '../model/fleet.ts';
import { viewNames } from '../model/route.ts';
import { SearchButton } from '../search/search-button.tsx';
import { Outage } from './outage.tsx';
import type { Routing } from './routing.ts';
import { views } from './views.ts';
import { Wordmark } from './wordmark.tsx';

interface PageFrameProps {
  readonly routing: Routing;
  readonly sessionUser: SessionUser;
  readonly children: ReactNode;
  onSignOut(): void;
}

/** The header and navigation around every view. */
export function PageFrame({ children, onSignOut, sessionUser, routing }: PageFrameProps): ReactElement {
  const { href } = routing;
  const { namespaces = [] } = sessionUser;
  const [, ofAccount] = /^system:serviceaccount:([^:]+):/.exec(sessionUser.user) ?? [];
  const own = namespaces.find((name) => name === ofAccount) ?? namespaces[0] ?? ofAccount;
  return (
    <>
      <button type="button" className="skip" onClick={() => document.getElementById('view')?.focus()}>
        Skip to content
      </button>
      <header className="bar">
        <a href={href({ view: 'fleet', chosen: [] })} aria-label="Berth home">
          <Wordmark />
        </a>
        <SearchButton routing={routing} />
        <NamespaceChoice routing={routing} bound={namespaces} />
        <details className="person">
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
            <button type="button" onClick={onSignOut}>
              Sign out
            </button>
          </div>
        </details>
        <Navigation routing={routing} />
      </header>
      <Outage />
      {own === undefined ? null : <OwnNamespace own={own} routing={routing} />}
      <main id="view" tabIndex={-1}>
        {children}
      </main>
    </>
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

function NamespaceChoice({ bound, routing: { go, route } }: NamespaceChoiceProps): ReactElement {
  const { items } = useObjects('namespaces');
  const names = [...new Set([...bound, ...items.map(({ metadata }) => metadata.name)])].toSorted(byName);
  return (
    <form
      className="namespace"
      onSubmit={(event) => {
        event.preventDefault();
        const name = String(new FormData(event.currentTarget).get('namespace') ?? '').trim();
        go({ namespace: name === '' ? undefined : name });
      }}
    >
      <input
        name="namespace"
        aria-label="Namespace"
        placeholder="All namespaces"
        list="namespaces"
        key={route.namespace ?? ''}
        defaultValue={route.namespace ?? ''}
        spellCheck={false}
        autoComplete="off"
        onChange={(event) => {
          const { value } = event.currentTarget;
          if (value === '' || names.includes(value)) event.currentTarget.form?.requestSubmit();
        }}
      />
      <datalist id="namespaces">
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </form>
  );
}
