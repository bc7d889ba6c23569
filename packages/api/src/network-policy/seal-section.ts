import type { Section } from '../section/section.ts';
import type { DeniedFlow } from './policy-section.ts';

/** A POST to `sealPath/NAMESPACE` seals the namespace. */
export const sealPath = '/berth/v1/seals';
/** The NetworkPolicy that confines and marks an isolated copy in a cluster without seals. */
export const isolationPolicyName = 'berth-isolated-copy';

/** The addresses of all pods of a sealed namespace. */
export type SealEntry = readonly string[];

/**
 * By the UID of each sealed namespace that has a pod on the node. It only connects those pods to each other: what seals
 * a pod is its Namespace object.
 */
export const sealSection: Section<SealEntry> = { name: 'seals' };

/** An item of an agent's response to `GET /network-policies/refused?namespaceUid=UID`. */
export interface RefusedFlow extends DeniedFlow {
  /** The service of the pod, or else its name. */
  readonly sourceName: string;
  /** The name that the pod has resolved, or else the address. */
  readonly destinationName: string;
}

/** What the seal of a preview lets through, once its data is prepared. */
export interface SealOpenings {
  /** The addresses of the ingress proxies, which may connect to its pods. */
  readonly proxies: readonly string[];
  /** By service, the destinations to which it may connect, as `HOST:PORT`. */
  readonly allowed: Readonly<Record<string, readonly string[]>>;
  /** The addresses of the cluster's machines and load balancers, to which no allowed name may lead. */
  readonly clusterAddresses: readonly string[];
}

/** By the UID of the namespace. Without an entry, nothing is open. */
export const sealOpeningSection: Section<SealOpenings> = { name: 'seal-openings' };
