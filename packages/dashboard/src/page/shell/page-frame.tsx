import { type ReactElement, type ReactNode, useEffect } from 'react';
import type { SessionUser } from '../cluster/session.ts';
import { useObjects } from '../cluster/viewing.ts';
import { byName } from '../model/fleet.ts';
import { type ViewName, viewNames } from '../model/route.ts';
import { Outage } from './outage.tsx';
import type { Routing } from './routing.ts';
import { Wordmark } from './wordmark.tsx';

const titles: Readonly<Record<ViewName, string>> = {
  fleet: 'Fleet',
  applications: 'Applications',
  rollouts: 'Rollouts',
  why: 'Why',
  timeline: 'Timeline',
};

interface PageFrameProps {
  readonly routing: Routing;
  readonly sessionUser: SessionUser;
  readonly children: ReactNode;
  onSignOut(): void;
}

/** The header and navigation around every view. */
export function PageFrame({ children, onSignOut, sessionUser, routing }: PageFrameProps): ReactElement {
  const { href, route } = routing;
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
        <nav aria-label="Views">
          {viewNames.map((view) => (
            <a
              key={view}
              href={href({ view, chosen: [] })}
              {...(view === route.view ? { 'aria-current': 'page' as const } : {})}
            >
              {titles[view]}
            </a>
          ))}
        </nav>
        <NamespaceChoice routing={routing} bound={namespaces} />
        <details className="person">
          <summary>{sessionUser.user}</summary>
          <div className="menu">
            <p>
              Signed in as <strong>{sessionUser.user}</strong>, served by {sessionUser.servedBy}.
            </p>
            <button type="button" onClick={onSignOut}>
              Sign out
            </button>
          </div>
        </details>
      </header>
      <Outage />
      {own === undefined ? null : <OwnNamespace own={own} routing={routing} />}
      <main id="view" tabIndex={-1}>
        {children}
      </main>
    </>
  );
}

/** Redirects a user who may not see all namespaces to one of their own. */
function OwnNamespace({ own, routing: { go, route } }: { readonly own: string; readonly routing: Routing }): null {
  const { state } = useObjects('pods', 'summary');
  const isLost = state === 'denied' && route.namespace === undefined;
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
