import { ApiError, apiRequest, messageOf } from './api-request.ts';

/** The user that this browser is authenticated as. */
export interface SessionUser {
  readonly user: string;
  readonly groups: readonly string[];
  /** The name of the server that responded. */
  readonly servedBy: string;
  /** Where a RoleBinding lets the user list pods. Empty for a user who may do so everywhere; absent with servers of earlier releases. */
  readonly namespaces?: readonly string[];
}

const path = '/berth/v1/session';
/** All tabs share the cookie, so each tells the others when it has changed. */
const tabs = new BroadcastChannel('berth-session');
/** A server that takes longer counts as not responding. */
const answerMsMax = 10_000;

/** Undefined if the browser is not signed in. */
export async function whoAmI(): Promise<SessionUser | undefined> {
  try {
    return await apiRequest<SessionUser>(path, { signal: AbortSignal.timeout(answerMsMax) });
  } catch (error) {
    if (error instanceof ApiError && error.code === 401) return undefined;
    throw error;
  }
}

/** Signs in with the code from a `berth dashboard` link, or with a bearer token. */
export async function signIn(proof: { readonly code: string } | { readonly token: string }): Promise<SessionUser> {
  const sessionUser = await apiRequest<SessionUser>(path, { method: 'POST', body: proof });
  tabs.postMessage('changed');
  return sessionUser;
}

/** Throws if the browser may still be signed in. Resolves to a warning if only the browser has forgotten the session. */
export async function signOut(): Promise<string | undefined> {
  try {
    await apiRequest(path, { method: 'DELETE' });
    return undefined;
  } catch (error) {
    const isSignedOut = await whoAmI().then(
      (sessionUser) => sessionUser === undefined,
      () => false,
    );
    if (!isSignedOut) throw error;
    return `This browser is signed out, but the servers may keep the session until it expires: ${messageOf(error)}`;
  } finally {
    tabs.postMessage('changed');
  }
}

export function onSessionChangeInOtherTab(listener: () => void, signal: AbortSignal): void {
  tabs.addEventListener('message', listener, { signal });
}

const linkMark = '#enter=';

/** Returns the one-time code from the URL and removes it from the address bar. */
export function takeLinkCode(): string | undefined {
  if (!location.hash.startsWith(linkMark)) return undefined;
  const code = location.hash.slice(linkMark.length);
  history.replaceState(null, '', `${location.pathname}#/`);
  return code;
}
