import { type ReactElement, useEffect, useMemo, useState } from 'react';
import { Cluster, type Moment } from '../cluster/cluster.ts';
import { parseMoment, printMoment } from '../cluster/moment.ts';
import { type Viewing, ViewingProvider } from '../cluster/viewing.ts';
import { unknown } from '../model/known.ts';
import { TimeSlider } from '../timeline/time-slider.tsx';
import { ErrorBoundary } from './error-boundary.tsx';
import { Loading } from './notice.tsx';
import { PageFrame } from './page-frame.tsx';
import { useRouting } from './routing.ts';
import { SignIn } from './sign-in.tsx';
import { type SignedInAccess, useAccess } from './use-access.ts';
import { views } from './views.ts';
import { UnknownNote } from './when-known.tsx';

/** Shows the sign-in form, or the dashboard once the user is signed in. */
export function App(): ReactElement {
  const { access, onSignIn, onSignOut } = useAccess();
  if (access.kind === 'loading')
    return access.outage === undefined ? (
      <Loading what="the cluster" />
    ) : (
      <UnknownNote data={unknown('failed', access.outage)} what="your session" />
    );
  if (access.kind === 'signedOut') return <SignIn problem={access.problem} onSignIn={onSignIn} />;
  // Nothing that one user has loaded may be shown to the next.
  return <SignedIn key={access.sessionUser.user} access={access} onSignOut={onSignOut} />;
}

function SignedIn({ access, onSignOut }: { readonly access: SignedInAccess; onSignOut(): void }): ReactElement {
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
      <PageFrame routing={routing} access={access} onSignOut={onSignOut}>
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
