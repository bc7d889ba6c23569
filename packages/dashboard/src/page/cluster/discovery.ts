import { useSyncExternalStore } from 'react';
import { type ApiKind, type Discovery, kindsOfDiscovery } from '../model/api-kind.ts';
import { apiRequest } from './api-request.ts';
import { SharedQuery } from './shared-query.ts';

const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
/** Not every user may watch definitions, so new kinds are found by asking again. */
const refreshMs = 15_000;

const discovery = new SharedQuery<readonly ApiKind[]>(async () => {
  const documents = await Promise.all(['/api', '/apis'].map((path) => apiRequest<Discovery>(path, { accept })));
  return documents.flatMap(kindsOfDiscovery);
}, refreshMs);

/** Every kind that the server serves, custom resources included. Undefined while loading. */
export function useApiKinds(): readonly ApiKind[] | undefined {
  return useSyncExternalStore(discovery.subscribe, discovery.read);
}

/** Asks the server again at once, for example after creating a CustomResourceDefinition. */
export async function refreshApiKinds(): Promise<readonly ApiKind[] | undefined> {
  await discovery.refresh();
  return discovery.read();
}
