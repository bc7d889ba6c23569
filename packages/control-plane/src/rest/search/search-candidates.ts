import type { Kind } from '@berth/api';
import { decodeStored, parseStorageKey, type StoredObject, storageRange } from '@berth/registry';
import type { Revision } from '@berth/store';
import type { HandlerDependencies } from '../handler-dependencies.ts';

export interface Candidate {
  readonly namespace: string | undefined;
  readonly name: string;
  /** Always false in a search of the past by name, which reads only keys. */
  readonly isOwned: boolean;
}

interface CandidateRequest {
  readonly kind: Kind;
  /** Undefined for the whole cluster. */
  readonly namespace: string | undefined;
  /** Only the objects with an owner reference to this UID. */
  readonly owner: string | undefined;
  /** Undefined for the present, which is read from the cache. */
  readonly revision: Revision | undefined;
}

/** The objects of one kind that a search has to consider. */
export async function candidatesOf(
  { cache, registry, store }: Pick<HandlerDependencies, 'cache' | 'registry' | 'store'>,
  { kind, namespace, owner, revision }: CandidateRequest,
): Promise<readonly Candidate[]> {
  if (revision === undefined) {
    if (owner === undefined) return cache.of(kind.resource).list(namespace).map(candidateOf);
    return cache
      .dependentsOf(owner)
      .filter(({ resource }) => resource === kind.resource)
      .map(({ object }) => candidateOf(object))
      .filter((candidate) => namespace === undefined || candidate.namespace === namespace);
  }
  const range = { ...storageRange(kind, namespace), revision, consistency: { kind: 'local' } } as const;
  const { kvs } = await store.range({ ...range, keysOnly: owner === undefined });
  const candidates: Candidate[] = [];
  for (const kv of kvs) {
    if (owner === undefined) {
      const { name = '', namespace: place } = parseStorageKey(kv.key) ?? {};
      candidates.push({ name, namespace: place, isOwned: false });
      continue;
    }
    await registry.steps.next(kv.value.length);
    const object = decodeStored(kv);
    if (object.metadata.ownerReferences?.some(({ uid }) => uid === owner) === true)
      candidates.push(candidateOf(object));
  }
  return candidates;
}

function candidateOf({ metadata: { name, namespace, ownerReferences = [] } }: StoredObject): Candidate {
  return { name, namespace, isOwned: ownerReferences.length > 0 };
}
