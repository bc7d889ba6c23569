import {
  type ApiObject,
  type Kind,
  type LabelSelector,
  labelSelectorTerms,
  matchesLabels,
  type PodTemplateSpec,
  type Stored,
} from '@berth/api';
import type { AnyObject, View, Write } from './controller.ts';
import { controllerOf, controllerReference, isDeleting, withOwner, withoutOwners } from './ownership.ts';

export interface Claims<T> {
  /** Controlled by the owner once the writes are done, in the order of their keys. */
  readonly owned: readonly T[];
  /** Adoptions and releases. */
  readonly writes: readonly Write[];
}

/** Labels that the controller of each kind sets on what it creates, whatever the template says. */
const controllerLabels: Readonly<Record<string, readonly string[]>> = {
  DaemonSet: ['controller-revision-hash', 'pod-template-generation'],
  Deployment: ['pod-template-hash'],
  Job: ['batch.kubernetes.io/job-completion-index'],
  StatefulSet: ['controller-revision-hash', 'statefulset.kubernetes.io/pod-name', 'apps.kubernetes.io/pod-index'],
};

/** A generated name keeps at most this many characters of its prefix. */
const namePrefixMax = 58;

/**
 * An empty selector would adopt every pod in the namespace. A selector that does not match the owner's template would
 * release each new pod and create another, forever. Earlier releases stored such objects.
 */
export function isUsableSelector(owner: AnyObject, selector: LabelSelector): boolean {
  const { spec } = owner as AnyObject & { readonly spec?: { readonly template?: PodTemplateSpec } };
  const keys = [...Object.keys(selector.matchLabels ?? {}), ...(selector.matchExpressions ?? []).map(({ key }) => key)];
  if (keys.length === 0 || keys.some((key) => controllerLabels[owner.kind]?.includes(key))) return false;
  return spec?.template === undefined || matchesLabels(labelSelectorTerms(selector), spec.template.metadata?.labels);
}

function isNamedAfter({ metadata }: AnyObject, owner: AnyObject): boolean {
  const generates = owner.kind === 'Job' || owner.kind === 'ReplicationController';
  return (generates ? (metadata.generateName ?? '') : metadata.name).startsWith(
    `${owner.metadata.name}-`.slice(0, namePrefixMax),
  );
}

/**
 * Adopts objects that match the selector and the filter and have no controller, and releases owned objects that no
 * longer match. An owner that is being deleted does neither. An owner with an unusable selector keeps only the objects
 * that it created.
 */
export function claimDependents<T extends ApiObject>(
  view: View,
  owner: AnyObject,
  kind: Kind<T>,
  selector: LabelSelector,
  filter: (dependent: Stored<T>) => boolean = () => true,
): Claims<Stored<T>> {
  const terms = labelSelectorTerms(selector);
  const { resource } = kind;
  const dependents = view.of(kind);
  const held = dependents.ownedBy(owner.metadata.uid);
  if (isDeleting(owner)) return { owned: held, writes: [] };

  const isUsable = isUsableSelector(owner, selector);
  const belongs = (object: Stored<T>): boolean =>
    (isUsable ? matchesLabels(terms, object.metadata.labels) : isNamedAfter(object, owner)) && filter(object);
  const kept = held.filter((object) => isDeleting(object) || belongs(object));
  const strays = kept.length === held.length ? [] : [...new Set(held).difference(new Set(kept))];
  const candidates = isUsable ? dependents.labelled(owner.metadata.namespace ?? '', selector.matchLabels ?? {}) : [];
  const orphans = candidates.filter(
    (object) => controllerOf(object) === undefined && !isDeleting(object) && belongs(object),
  );
  return {
    owned:
      orphans.length === 0
        ? kept
        : [...kept, ...orphans].sort((left, right) => (left.metadata.name < right.metadata.name ? -1 : 1)),
    writes: [
      ...orphans.map((object): Write => {
        return { kind: 'update', resource, object: withOwner(object, controllerReference(owner)) };
      }),
      ...strays.map((object): Write => {
        return { kind: 'update', resource, object: withoutOwners(object, new Set([owner.metadata.uid])) };
      }),
    ],
  };
}
