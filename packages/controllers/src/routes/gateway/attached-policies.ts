import { type LabelSelector, labelSelectorTerms, matchesLabels, type Stored } from '@berth/api';
import type { GatewayRoute } from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import { objectKey } from '../../object-key.ts';
import { annotationProblem } from '../annotations/controller-annotations.ts';
import { namespaceOf } from '../inputs/route-inputs.ts';
import type { RouteMeter } from '../inputs/route-meter.ts';
import { securityPolicyFields } from '../inputs/security-policy-kinds.ts';
import type { StepView } from '../inputs/step-cache.ts';

/** An entry of `targetRefs`, or of `targetSelectors`, which has no name. */
interface Target extends LabelSelector {
  readonly kind?: string;
  readonly name?: string;
  readonly sectionName?: string;
}

interface Attachment {
  readonly policy: string;
  readonly target: Target;
}

function fieldOf(object: unknown, path: string): unknown {
  return path.split('.').reduce((value, name) => (value as Record<string, unknown> | undefined)?.[name], object);
}

/** By `KIND NAME`. The name of a selector is empty. */
function attachmentsOf(view: StepView, namespace: string): ReadonlyMap<string, readonly Attachment[]> {
  const policies = Object.entries(securityPolicyFields).flatMap(([resource, fields]) =>
    view
      .of(resource)
      .list(namespace)
      .filter((policy) => fields.length === 0 || fields.some((field) => fieldOf(policy, `spec.${field}`))),
  );
  const attachments = policies.flatMap((policy) =>
    ['targetRef', 'targetRefs', 'targetSelectors']
      .flatMap((field) => fieldOf(policy, `spec.${field}`) ?? [])
      .map((target) => ({ policy: `${policy.kind} ${objectKey(policy)}`, target: { ...(target as Target) } })),
  );
  return Map.groupBy(attachments, ({ target }) => `${target.kind} ${target.name ?? ''}`);
}

function selects(target: Target, { metadata }: AnyObject): boolean {
  try {
    return matchesLabels(labelSelectorTerms(target), metadata.labels ?? {});
  } catch {
    // The definition of the policy may have no schema. A malformed selector could mean any object.
    return true;
  }
}

/** A Gateway or ListenerSet, with the names of its listeners that serve a route. */
export type PolicyParent = readonly [object: AnyObject, listeners: ReadonlySet<string>];

/** Names access control of another controller that covers the route, and that Berth would skip. */
export function foreignProtection(
  view: StepView,
  meter: RouteMeter,
  route: Stored<GatewayRoute>,
  parents: readonly PolicyParent[],
): string | undefined {
  for (const [object, listeners] of [[route, undefined] as const, ...parents]) {
    const attachments = view.result(attachmentsOf, namespaceOf(object));
    const candidates = [object.metadata.name, ''].flatMap((name) => attachments.get(`${object.kind} ${name}`) ?? []);
    meter.charge({ steps: candidates.length });
    const found = candidates.find(
      ({ target }) =>
        selects(target, object) && (target.sectionName === undefined || listeners?.has(target.sectionName) !== false),
    );
    if (found !== undefined)
      return `${found.policy} restricts access, but Berth cannot apply it; add an ExtensionRef filter with a RouteMiddleware that does the same, and then delete the policy`;
  }
  // Only Kong reads its annotations on routes too.
  const plugins = 'konghq.com/plugins';
  return annotationProblem(plugins, route.metadata.annotations?.[plugins] ?? '')?.message;
}
