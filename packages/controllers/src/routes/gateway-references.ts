import {
  type AllowedNamespaces,
  type GatewayReference,
  gatewayGroup,
  gatewayResources,
  labelSelectorTerms,
  matchesLabels,
  type ReferenceGrant,
  resources,
} from '@berth/api';
import type { AnyObject } from '../controller.ts';
import { type Fault, namespaceOf, type RouteView } from './route-inputs.ts';

export function isCoreKind({ group = '', kind }: GatewayReference, expected: string): boolean {
  return group === '' && (kind ?? expected) === expected;
}

/**
 * The key of the Secret or Service that `from` refers to. A reference into another namespace needs a ReferenceGrant
 * there. That is checked first, so that the result does not show whether the object exists.
 */
export function permittedKey(view: RouteView, from: AnyObject, kind: string, to: GatewayReference): string | Fault {
  const { name, namespace = namespaceOf(from) } = to;
  const isGranted = ({ spec }: ReferenceGrant): boolean =>
    spec?.from.some(
      (each) => each.group === gatewayGroup && each.kind === from.kind && each.namespace === namespaceOf(from),
    ) === true && spec.to.some((each) => each.group === '' && each.kind === kind && (each.name ?? name) === name);
  if (namespace === namespaceOf(from) || view.of(gatewayResources.referenceGrants).list(namespace).some(isGranted))
    return `${namespace}/${name}`;
  return {
    reason: 'RefNotPermitted',
    message: `no ReferenceGrant allows the reference to ${kind} ${namespace}/${name}`,
  };
}

/** Identifies the Gateway or ListenerSet that a parent reference names, in the form of `parentKey`. */
export function referencedParent(from: AnyObject, reference: GatewayReference): string {
  const { group = gatewayGroup, kind = 'Gateway', name, namespace = namespaceOf(from) } = reference;
  return group === gatewayGroup ? `${kind} ${namespace}/${name}` : '';
}

export function parentKey(parent: AnyObject): string {
  return `${parent.kind} ${namespaceOf(parent)}/${parent.metadata.name}`;
}

/** Whether `owner` allows objects of the namespace of `other` to attach to it. */
export function allowsNamespace(
  view: RouteView,
  owner: AnyObject,
  allowed: AllowedNamespaces,
  other: AnyObject,
): boolean {
  if (allowed.from === 'Selector') {
    const { labels } = view.of(resources.namespaces).get(namespaceOf(other))?.metadata ?? {};
    return matchesLabels(labelSelectorTerms(allowed.selector), labels);
  }
  return allowed.from === 'All' || (allowed.from === 'Same' && namespaceOf(owner) === namespaceOf(other));
}
