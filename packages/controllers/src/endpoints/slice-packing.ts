import { type Endpoint, type EndpointSlice, type Stored, sameValue } from '@berth/api';
import { compareText } from '../object-key.ts';

export interface Packing {
  /** The endpoints for each new slice. */
  readonly create: readonly (readonly Endpoint[])[];
  readonly update: readonly { readonly slice: Stored<EndpointSlice>; readonly endpoints: readonly Endpoint[] }[];
  readonly remove: readonly Stored<EndpointSlice>[];
}

/** Kubernetes' default: small enough that a change of one pod sends little to every node. */
const endpointsPerSlice = 100;

interface Draft {
  readonly slice: Stored<EndpointSlice>;
  readonly endpoints: Endpoint[];
  changed: boolean;
}

/**
 * Distributes endpoints over slices so that a change touches few slices, as Kubernetes does. Existing endpoints stay in
 * their slice. New ones go into slices that change anyway, then into one that has capacity for all the rest, then into
 * new slices. Without endpoints, one empty slice remains. `isStale` identifies slices that must be written even if
 * their endpoints are unchanged.
 */
export function packSlices(
  endpoints: readonly Endpoint[],
  existing: readonly Stored<EndpointSlice>[],
  isStale: (slice: Stored<EndpointSlice>) => boolean,
): Packing {
  const wanted = new Map(endpoints.map((endpoint) => [identityOf(endpoint), endpoint]));
  const drafts = [...existing]
    .sort((left, right) => compareText(left.metadata.name, right.metadata.name))
    .map((slice) => keepWanted(slice, wanted, isStale(slice)));
  const fresh = [...wanted.values()].sort((left, right) => compareText(identityOf(left), identityOf(right)));
  for (const draft of fullestFirst(drafts.filter(({ changed }) => changed))) fill(draft, fresh);
  const withCapacity = fullestFirst(drafts.filter((draft) => freeSlots(draft) >= fresh.length))[0];
  if (withCapacity !== undefined) fill(withCapacity, fresh);

  const placeholder = endpoints.length === 0 ? drafts[0] : undefined;
  const used = drafts.filter((draft) => draft.endpoints.length > 0 || draft === placeholder);
  const mustCreate = fresh.length > 0 || used.length === 0;
  return {
    create: mustCreate ? chunks(fresh) : [],
    update: used.filter(({ changed }) => changed),
    remove: drafts.filter((draft) => !used.includes(draft)).map(({ slice }) => slice),
  };
}

/** Takes out of `wanted` what the slice holds already. */
function keepWanted(slice: Stored<EndpointSlice>, wanted: Map<string, Endpoint>, stale: boolean): Draft {
  const endpoints: Endpoint[] = [];
  let changed = stale;
  for (const before of slice.endpoints ?? []) {
    const after = endpoints.length < endpointsPerSlice ? wanted.get(identityOf(before)) : undefined;
    if (after !== undefined) {
      wanted.delete(identityOf(before));
      endpoints.push(after);
    }
    changed ||= !sameValue(before, after);
  }
  return { slice, endpoints, changed };
}

/** Moves from `fresh` what fits. */
function fill(draft: Draft, fresh: Endpoint[]): void {
  const moved = fresh.splice(0, freeSlots(draft));
  draft.endpoints.push(...moved);
  draft.changed ||= moved.length > 0;
}

function freeSlots({ endpoints }: Draft): number {
  return endpointsPerSlice - endpoints.length;
}

function fullestFirst(drafts: readonly Draft[]): readonly Draft[] {
  return [...drafts].sort((left, right) => right.endpoints.length - left.endpoints.length);
}

/**
 * A pod is the same endpoint regardless of its readiness. An endpoint without a target is identified by its addresses.
 */
function identityOf({ targetRef, addresses }: Endpoint): string {
  return targetRef?.uid ?? addresses.join(',');
}

/** At least one, which may be empty. */
function chunks(endpoints: readonly Endpoint[]): readonly (readonly Endpoint[])[] {
  return Array.from({ length: Math.max(1, Math.ceil(endpoints.length / endpointsPerSlice)) }, (_, at) =>
    endpoints.slice(at * endpointsPerSlice, (at + 1) * endpointsPerSlice),
  );
}
