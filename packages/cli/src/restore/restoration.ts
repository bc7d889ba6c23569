import type { ComparedObject, Restoration } from '@berth/api/backup';
import { pathOf, qualifiedName, type Target } from '@berth/client';

/** A restoration with the resource and name by which commands print its object. */
export interface TargetRestoration extends Restoration {
  readonly target: Target;
  /** The object as an interrupted restore has left it. Only the steps after its creation remain. */
  readonly created?: ComparedObject;
}

export function titleOf({ name, resource }: Target): string {
  return `${qualifiedName(resource)}/${name}`;
}

export function objectPath({ name, namespace, resource }: Target): string {
  return pathOf(resource, namespace, name);
}
