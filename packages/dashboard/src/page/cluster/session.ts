import { ask, Refusal } from './api-request.ts';

/** Whom the server takes this browser for. */
export interface Person {
  readonly user: string;
  readonly groups: readonly string[];
  /** Name of the server that answered. */
  readonly servedBy: string;
  /** Where a RoleBinding lets the user list pods. Empty for a user who may do so everywhere; absent with servers of earlier releases. */
  readonly namespaces?: readonly string[];
}

const path = '/berth/v1/session';

/** Undefined when nobody has entered yet. */
export async function whoAmI(): Promise<Person | undefined> {
  try {
    return await ask<Person>(path);
  } catch (error) {
    if (error instanceof Refusal && error.code === 401) return undefined;
    throw error;
  }
}

/** With the code of a link of `berth dashboard`, or a bearer token. */
export function enter(proof: { readonly code: string } | { readonly token: string }): Promise<Person> {
  return ask<Person>(path, { method: 'POST', body: proof });
}

export async function leave(): Promise<void> {
  await ask(path, { method: 'DELETE' });
}

const linkMark = '#enter=';

/** The code of the link that has led here; it is taken out of the address, where it would be good for nothing. */
export function takeLinkCode(): string | undefined {
  if (!location.hash.startsWith(linkMark)) return undefined;
  const code = location.hash.slice(linkMark.length);
  history.replaceState(null, '', `${location.pathname}#/`);
  return code;
}
