import { useEffect, useState } from 'react';
import { messageOf, onSessionExpired } from '../cluster/api-request.ts';
import { paused } from '../cluster/live-objects.ts';
import {
  onSessionChangeInOtherTab,
  type SessionUser,
  signIn,
  signOut,
  takeLinkCode,
  whoAmI,
} from '../cluster/session.ts';

export interface SignedInAccess {
  readonly kind: 'signedIn';
  readonly sessionUser: SessionUser;
  /** Something about the session that the user does not expect. */
  readonly warning?: string | undefined;
  /** Why the server does not answer. */
  readonly outage?: string | undefined;
}

type Access =
  | { readonly kind: 'loading'; readonly outage?: string }
  | { readonly kind: 'signedOut'; readonly problem: string | undefined }
  | SignedInAccess;

type SetAccess = (change: (before: Access) => Access) => void;

/** Every user may read the session, so this check also finds an outage. */
const checkEveryMs = 2_000;

/** Who the browser is signed in as. It follows sign-in links, other tabs and the end of the session. */
export function useAccess(): { readonly access: Access; onSignIn(sessionUser: SessionUser): void; onSignOut(): void } {
  const [access, setAccess] = useState<Access>({ kind: 'loading' });
  const [code, setCode] = useState(takeLinkCode);
  useEffect(() => {
    const onHashChange = (): void => {
      const next = takeLinkCode();
      if (next !== undefined) setCode(next);
    };
    addEventListener('hashchange', onHashChange);
    const forget = onSessionExpired(() =>
      setAccess((before) => (before.kind === 'signedIn' ? withUser(before, undefined) : before)),
    );
    return () => {
      removeEventListener('hashchange', onHashChange);
      forget();
    };
  }, []);
  useEffect(() => {
    if (code === undefined) return;
    setAccess({ kind: 'loading' });
    void enter(code).then((entered) => {
      setAccess(entered);
      setCode(undefined);
    });
  }, [code]);
  const isFollowing = code === undefined && access.kind !== 'signedOut';
  useEffect(() => {
    if (!isFollowing) return undefined;
    const stop = new AbortController();
    void follow(setAccess, stop.signal);
    return () => stop.abort();
  }, [isFollowing]);
  const onSignOut = (): void =>
    void signOut().then(
      (problem) => setAccess({ kind: 'signedOut', problem }),
      (error: unknown) => {
        const warning = `You are still signed in, because signing out failed: ${messageOf(error)}. Try again.`;
        setAccess((before) => (before.kind === 'signedIn' ? { ...before, warning } : before));
      },
    );
  return { access, onSignOut, onSignIn: (sessionUser) => setAccess({ kind: 'signedIn', sessionUser }) };
}

/** A link that does not work leaves an existing session as it is. */
async function enter(code: string): Promise<Access> {
  try {
    return { kind: 'signedIn', sessionUser: await signIn({ code }) };
  } catch (error) {
    const sessionUser = await whoAmI().catch(() => undefined);
    if (sessionUser === undefined) return { kind: 'signedOut', problem: messageOf(error) };
    return {
      kind: 'signedIn',
      sessionUser,
      warning: `You are still signed in as ${sessionUser.user}: ${messageOf(error)}.`,
    };
  }
}

async function follow(setAccess: SetAccess, signal: AbortSignal): Promise<void> {
  const check = async (): Promise<void> => {
    const change = await whoAmI().then(
      (sessionUser) => (before: Access) => withUser(before, sessionUser),
      (error: unknown) => (before: Access) =>
        before.kind === 'signedOut' ? before : { ...before, outage: messageOf(error) },
    );
    if (!signal.aborted) setAccess(change);
  };
  onSessionChangeInOtherTab(() => void check(), signal);
  while (!signal.aborted) {
    await check();
    await paused(checkEveryMs, signal);
  }
}

function withUser(before: Access, sessionUser: SessionUser | undefined): Access {
  if (before.kind === 'signedOut') return before;
  if (sessionUser === undefined)
    return { kind: 'signedOut', problem: before.kind === 'signedIn' ? 'Your session has ended.' : undefined };
  if (before.kind === 'loading') return { kind: 'signedIn', sessionUser };
  if (before.sessionUser.user !== sessionUser.user)
    return { kind: 'signedIn', sessionUser, warning: `Another tab has signed this browser in as ${sessionUser.user}.` };
  return before.outage === undefined ? before : { ...before, sessionUser, outage: undefined };
}
