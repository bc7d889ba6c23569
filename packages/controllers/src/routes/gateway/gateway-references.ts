import { type LabelSelector, type Labels, labelSelectorTerms, matchesLabels, resources } from '@berth/api';
import {
  type AllowedNamespaces,
  type GatewayReference,
  gatewayGroup,
  gatewayResources,
  type ReferenceGrant,
} from '@berth/api/ingress';
import type { AnyObject } from '../../controller.ts';
import { type Fault, namespaceOf, type RouteView } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';

export function isCoreKind({ group = '', kind }: GatewayReference, expected: string): boolean {
  return group === '' && (kind ?? expected) === expected;
}

/**
 * The key of the Secret or Service that `from` refers to. A reference into another namespace needs a ReferenceGrant
 * there. That is checked first, so that the result does not show whether the object exists.
 */
export function permittedKey(view: StepView, from: AnyObject, kind: string, to: GatewayReference): string | Fault {
  const { name, namespace = namespaceOf(from) } = to;
  const isGranted = (target: string): boolean =>
    view.result(grantsOf, namespace).has(`${from.kind} ${namespaceOf(from)} ${kind}${target}`);
  if (namespace === namespaceOf(from) || isGranted('') || isGranted(` ${name}`)) return `${namespace}/${name}`;
  return {
    reason: 'RefNotPermitted',
    message: `no ReferenceGrant allows the reference to ${kind} ${namespace}/${name}`,
  };
}

/** `KIND NAMESPACE KIND`, followed by the name if the grant has one. The schema allows 16 entries in each list. */
function grantsOf(view: StepView, namespace: string): ReadonlySet<string> {
  const granted = new Set<string>();
  for (const { spec } of view.of(gatewayResources.referenceGrants).list(namespace) as readonly ReferenceGrant[])
    for (const from of spec?.from.filter(({ group }) => group === gatewayGroup) ?? [])
      for (const { kind, name } of spec?.to.filter(({ group }) => group === '') ?? [])
        granted.add(`${from.kind} ${from.namespace} ${kind}${name === undefined ? '' : ` ${name}`}`);
  return granted;
}

/** Identifies the Gateway or ListenerSet that a parent reference names, in the form of `parentKey`. */
export function referencedParent(from: AnyObject, reference: GatewayReference): string {
  const { group = gatewayGroup, kind = 'Gateway', name, namespace = namespaceOf(from) } = reference;
  return group === gatewayGroup ? `${kind} ${namespace}/${name}` : '';
}

export function parentKey(parent: AnyObject): string {
  return `${parent.kind} ${namespaceOf(parent)}/${parent.metadata.name}`;
}

const noLabels: Labels = {};
const verdicts = new WeakMap<LabelSelector, WeakMap<Labels, boolean>>();

/** A selector can be long, so it is evaluated once for a namespace, and not for each of its routes. */
function selects(selector: LabelSelector, labels: Labels): boolean {
  const known = verdicts.get(selector) ?? new WeakMap<Labels, boolean>();
  const verdict = known.get(labels) ?? matchesLabels(labelSelectorTerms(selector), labels);
  verdicts.set(selector, known.set(labels, verdict));
  return verdict;
}

/** Whether `owner` allows objects of the namespace of `other` to attach to it. */
export function allowsNamespace(
  view: RouteView,
  owner: AnyObject,
  allowed: AllowedNamespaces,
  other: AnyObject,
): boolean {
  if (allowed.from === 'Selector') {
    const { labels = noLabels } = view.of(resources.namespaces).get(namespaceOf(other))?.metadata ?? {};
    return allowed.selector !== undefined && selects(allowed.selector, labels);
  }
  return allowed.from === 'All' || (allowed.from === 'Same' && namespaceOf(owner) === namespaceOf(other));
}
