import type { NodeSelectorRequirement } from '../core/v1/node-affinity.ts';
import { isFields, isShortListOf, isText, shortListLengthMax } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';

/** On a claim: a `VolumePlacement` as JSON. */
export const volumePlacementAnnotation = 'berth.dev/volume-placement';

/** Where the directory of a claim is created. It has no effect once the claim is bound, or on volumes of storage drivers. */
export interface VolumePlacement {
  /** Claims of one namespace with the same group get their directories on one node. */
  readonly group?: string;
  /** The node, if it is already decided. */
  readonly node?: string;
  /** The `cpu` and `memory` that the first node of a group must have free: those of all pods that will follow. */
  readonly requests?: Readonly<Record<string, string>>;
  /** Labels that the first node of a group must have. */
  readonly requirements?: readonly NodeSelectorRequirement[];
}

export function volumePlacementOf({ metadata }: { readonly metadata: ObjectMeta }): VolumePlacement | undefined {
  return recordedState(metadata.annotations?.[volumePlacementAnnotation], isPlacement);
}

export function volumePlacementError(text: string): string | undefined {
  if (recordedState(text, isPlacement) !== undefined) return undefined;
  return `must be {"group": "NAME", "node": "NAME", "requests": {"cpu": "500m", "memory": "1Gi"}, "requirements": [{"key": "LABEL", "operator": "In", "values": ["VALUE"]}]} or a subset of these keys, with at most ${shortListLengthMax} requirements`;
}

export function isPlacement(value: unknown): value is VolumePlacement {
  if (!isFields(value)) return false;
  const { group = '-', node = '-', requests = {}, requirements = [], ...others } = value;
  return (
    isText(group) &&
    isText(node) &&
    isFields(requests) &&
    Object.entries(requests).every(isRequest) &&
    isShortListOf(requirements, isRequirement) &&
    Object.keys(others).length === 0
  );
}

function isRequest([resource, amount]: readonly [string, unknown]): boolean {
  return ['cpu', 'memory'].includes(resource) && isText(amount) && /^\d{1,15}(?:m|[kMGT]|[KMGT]i)?$/.test(amount);
}

function isRequirement(value: unknown): value is NodeSelectorRequirement {
  if (!isFields(value)) return false;
  const { key, operator, values } = value;
  return (
    isText(key) && (operator === 'In' || operator === 'NotIn') && isShortListOf(values, isText) && values.length > 0
  );
}
