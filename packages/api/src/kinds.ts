import type { Kind } from './kind/kind.ts';
import { compareVersions } from './kind/version-order.ts';
import * as resources from './resources.ts';

/**
 * All built-in kinds, in the order in which clients resolve short names: the core group first, then the other groups by
 * name. Within a group, kinds are sorted by name, with the preferred version first.
 */
export const kinds: readonly Kind[] = Object.values<Kind>(resources).toSorted(
  (left, right) =>
    compareText(left.group, right.group) ||
    compareText(left.kind, right.kind) ||
    compareVersions(left.version, right.version),
);

function compareText(left: string, right: string): number {
  return left === right ? 0 : left < right ? -1 : 1;
}

/** If several kinds have the same name, the first one wins. */
const byResource: ReadonlyMap<string, Kind> = new Map(kinds.toReversed().map((kind) => [kind.resource, kind]));
const byTypeName: ReadonlyMap<string, Kind> = new Map(kinds.map((kind) => [`${kind.apiVersion} ${kind.kind}`, kind]));
const byAnyName: ReadonlyMap<string, Kind> = new Map(
  kinds.toReversed().flatMap((kind) => anyNames(kind).map((name) => [name, kind] as const)),
);

/** `pods`, `deployments.apps`. */
export function kindOfResource(resource: string): Kind | undefined {
  return byResource.get(resource);
}

/** Looks up a kind by an object's `apiVersion` and `kind`: `apps/v1` and `Deployment`. */
export function kindOfObject(apiVersion: string, kind: string): Kind | undefined {
  return byTypeName.get(`${apiVersion} ${kind}`);
}

/** Looks up a kind by any name that a user can type: `deploy`, `deployment`, `deployments.apps`, `Deployment`. */
export function kindOfName(name: string): Kind | undefined {
  return byAnyName.get(name.toLowerCase());
}

function anyNames({ resource, plural, singular, shortNames }: Kind): readonly string[] {
  return [...new Set([resource, plural, singular, ...shortNames])];
}
