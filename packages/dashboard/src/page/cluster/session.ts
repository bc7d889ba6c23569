import { ApiError, apiRequest } from './api-request.ts';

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

/** Undefined if the browser is not signed in. */
export async function whoAmI(): Promise<SessionUser | undefined> {
  try {
    return await apiRequest<SessionUser>(path);
  } catch (error) {
    if (error instanceof ApiError && error.code === 401) return undefined;
    throw error;
  }
}

/** Signs in with the code from a `berth dashboard` link, or with a bearer token. */
export function signIn(proof: { readonly code: string } | { readonly token: string }): Promise<SessionUser> {
  return apiRequest<SessionUser>(path, { method: 'POST', body: proof });
}

export async function signOut(): Promise<void> {
  await apiRequest(path, { method: 'DELETE' });
}

const linkMark = '#enter=';

/** Returns the one-time code from the URL and removes it from the address bar. */
export function takeLinkCode(): string | undefined {
  if (!location.hash.startsWith(linkMark)) return undefined;
  const code = location.hash.slice(linkMark.length);
  history.replaceState(null, '', `${location.pathname}#/`);
  return code;
}
