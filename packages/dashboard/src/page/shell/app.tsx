import { type ReactElement, useCallback, useEffect, useMemo, useState } from 'react';
import { messageOf, onSessionExpired } from '../cluster/api-request.ts';
import { Cluster, type Moment } from '../cluster/cluster.ts';
import { parseMoment, printMoment } from '../cluster/moment.ts';
import { type SessionUser, signIn, signOut, takeLinkCode, whoAmI } from '../cluster/session.ts';
import { type Viewing, ViewingProvider } from '../cluster/viewing.ts';
import { TimeSlider } from '../timeline/time-slider.tsx';
import { ErrorBoundary } from './error-boundary.tsx';
import { Loading } from './notice.tsx';
import { PageFrame } from './page-frame.tsx';
import { useRouting } from './routing.ts';
import { SignIn } from './sign-in.tsx';
import { views } from './views.ts';

type Access =
  | { readonly kind: 'loading' }
  | { readonly kind: 'signedOut'; readonly problem: string | undefined }
  | { readonly kind: 'signedIn'; readonly sessionUser: SessionUser };

const retryMs = 2_000;

/** Shows the sign-in form, or the dashboard once the user is signed in. */
export function App(): ReactElement {
  const [access, setAccess] = useState<Access>({ kind: 'loading' });
  useEffect(() => {
    const pending = new AbortController();
    void find(pending.signal, setAccess);
    const forget = onSessionExpired(() =>
      setAccess((before) =>
        before.kind === 'signedIn' ? { kind: 'signedOut', problem: 'Your session has expired.' } : before,
      ),
    );
    return () => {
      pending.abort();
      forget();
    };
  }, []);
  const onSignIn = useCallback((sessionUser: SessionUser) => setAccess({ kind: 'signedIn', sessionUser }), []);
  const onSignOut = useCallback(() => {
    void signOut().finally(() => setAccess({ kind: 'signedOut', problem: undefined }));
  }, []);
  switch (access.kind) {
    case 'loading':
      return <Loading what="the cluster" />;
    case 'signedOut':
      return <SignIn problem={access.problem} onSignIn={onSignIn} />;
    default:
      return <SignedIn sessionUser={access.sessionUser} onSignOut={onSignOut} />;
  }
}

/** Signs in with the link's code or resumes an existing session, retrying while the server is unreachable. */
async function find(signal: AbortSignal, setAccess: (access: Access) => void): Promise<void> {
  const code = takeLinkCode();
  for (;;) {
    try {
      const sessionUser = code === undefined ? await whoAmI() : await signIn({ code });
      if (!signal.aborted)
        setAccess(
          sessionUser === undefined ? { kind: 'signedOut', problem: undefined } : { kind: 'signedIn', sessionUser },
        );
      return;
    } catch (error) {
      if (signal.aborted) return;
      if (code !== undefined) {
        setAccess({ kind: 'signedOut', problem: messageOf(error) });
        return;
      }
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}

function SignedIn({ onSignOut, sessionUser }: { readonly sessionUser: SessionUser; onSignOut(): void }): ReactElement {
  const routing = useRouting();
  const { go, route } = routing;
  const { at, namespace } = route;
  const [dragged, setDragged] = useState<Moment>();
  const cluster = useMemo(() => new Cluster(), []);
  useEffect(() => () => cluster.stop(), [cluster]);
  const settled = useMemo(() => parseMoment(at), [at]);
  const moment = dragged ?? settled;
  const viewing = useMemo<Viewing>(() => ({ cluster, namespace, moment }), [cluster, namespace, moment]);
  useEffect(() => {
    document.documentElement.dataset['moment'] = moment.kind;
  }, [moment.kind]);
  const { Component: View, title } = views[route.view] ?? views.fleet;
  const selected = route.chosen[2] ?? route.chosen.at(-1);
  useEffect(() => {
    document.title = [selected, title, 'Berth'].filter(Boolean).join(' · ');
  }, [selected, title]);
  return (
    <ViewingProvider value={viewing}>
      <PageFrame routing={routing} sessionUser={sessionUser} onSignOut={onSignOut}>
        <ErrorBoundary what="this view">
          <View routing={routing} />
        </ErrorBoundary>
      </PageFrame>
      <TimeSlider
        onDrag={(atMs) => setDragged(momentAt(atMs))}
        onSettle={(atMs) => {
          go({ at: printMoment(momentAt(atMs)) });
          setDragged(undefined);
        }}
      />
    </ViewingProvider>
  );
}

function momentAt(atMs: number | undefined): Moment {
  return atMs === undefined ? { kind: 'now' } : { kind: 'past', atMs };
}
