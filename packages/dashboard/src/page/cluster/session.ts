import { ask, Refusal } from './api-request.ts';

/** The user that this browser is authenticated as. */
export interface Person {
  readonly user: string;
  readonly groups: readonly string[];
  /** The name of the server that responded. */
  readonly servedBy: string;
  /** Where a RoleBinding lets the user list pods. Empty for a user who may do so everywhere; absent with servers of earlier releases. */
  readonly namespaces?: readonly string[];
}

const path = '/berth/v1/session';

/** Undefined if the browser is not signed in. */
export async function whoAmI(): Promise<Person | undefined> {
  try {
    return await ask<Person>(path);
  } catch (error) {
    if (error instanceof Refusal && error.code === 401) return undefined;
    throw error;
  }
}

/** Signs in with the code from a `berth dashboard` link, or with a bearer token. */
export function enter(proof: { readonly code: string } | { readonly token: string }): Promise<Person> {
  return ask<Person>(path, { method: 'POST', body: proof });
}

export async function leave(): Promise<void> {
  await ask(path, { method: 'DELETE' });
}

const linkMark = '#enter=';

/** Returns the one-time code from the URL and removes it from the address bar. */
export function takeLinkCode(): string | undefined {
  if (!location.hash.startsWith(linkMark)) return undefined;
  const code = location.hash.slice(linkMark.length);
  history.replaceState(null, '', `${location.pathname}#/`);
  return code;
}
