import type { ApiObject } from '../kind/api-object.ts';
import type { Condition } from '../meta/v1/condition.ts';

/** An Ingress has no conditions. The first line of this annotation is its state, and the others are its problems. */
export const ingressStatusAnnotation = 'berth.dev/ingress-status';
export type IngressState = 'Pending' | 'Served' | 'ServedWithErrors' | 'NotServed';

/**
 * The condition of a route's parent or of a listener for the problems that Gateway API defines no condition for. It is
 * absent without a problem, and `Unknown` if requests may succeed in spite of them.
 */
export const degradedCondition = 'berth.dev/Degraded';

/** The state is empty for the Ingress of another controller. */
export function ingressStatusOf({ metadata }: ApiObject): {
  readonly state: string;
  readonly problems: readonly string[];
} {
  const [state = '', ...problems] = metadata.annotations?.[ingressStatusAnnotation]?.split('\n') ?? [];
  return { state, problems };
}

/** The status with which each type of condition reports a problem. */
const problemStatuses: ReadonlyMap<string, string> = new Map([
  ['Accepted', 'False'],
  ['Programmed', 'False'],
  ['ResolvedRefs', 'False'],
  ['PartiallyInvalid', 'True'],
  [degradedCondition, 'True'],
]);

/** Whether a condition of a Gateway API object reports a problem. */
export function isProblemCondition({ reason, status, type }: Pick<Condition, 'reason' | 'status' | 'type'>): boolean {
  return reason !== 'Pending' && status === problemStatuses.get(type);
}
