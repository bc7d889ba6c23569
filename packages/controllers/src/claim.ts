import {
  type ApiObject,
  type Kind,
  type LabelSelector,
  labelSelectorTerms,
  matchesLabels,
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

/**
 * Makes ownership follow the selector: objects that match, suit and have no controller are adopted, owned ones that no longer
 * do are released. An owner that is being deleted does neither.
 */
export function claimDependents<T extends ApiObject>(
  view: View,
  owner: AnyObject,
  kind: Kind<T>,
  selector: LabelSelector,
  suits: (dependent: Stored<T>) => boolean = () => true,
): Claims<Stored<T>> {
  const terms = labelSelectorTerms(selector);
  const { resource } = kind;
  const dependents = view.of(kind);
  const held = dependents.ownedBy(owner.metadata.uid);
  if (isDeleting(owner)) return { owned: held, writes: [] };

  const kept = held.filter(
    (object) => isDeleting(object) || (matchesLabels(terms, object.metadata.labels) && suits(object)),
  );
  const strays = kept.length === held.length ? [] : [...new Set(held).difference(new Set(kept))];
  const orphans = dependents
    .labelled(owner.metadata.namespace ?? '', selector.matchLabels ?? {})
    .filter((object) => controllerOf(object) === undefined && !isDeleting(object))
    .filter((object) => matchesLabels(terms, object.metadata.labels) && suits(object));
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
