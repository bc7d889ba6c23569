import { restoreOwnersAnnotation } from '../volume/backup-annotations.ts';
import {
  type ComparedObject,
  isCustomResource,
  type OwnerReference,
  ownersOf,
  withMetadata,
} from './restorable-object.ts';

/** The UIDs of the owners that a restore has yet to create. */
export function awaitedOwners(annotations: Readonly<Record<string, string>> | undefined): readonly string[] {
  return annotations?.[restoreOwnersAnnotation]?.split(',') ?? [];
}

/**
 * The UID that an owner gets from a seed, so that its dependents can be written before it. No seed gives the UID of
 * another object. Only workloads and custom resources have one: a user can repeat a seed, and other UIDs give access
 * to volumes or tokens. `sha256` returns hexadecimal digits.
 */
export function seededUid(
  { apiVersion, kind, name }: Omit<OwnerReference, 'uid'>,
  namespace: string | undefined,
  seed: string,
  sha256: (text: string) => string,
): string | undefined {
  const [group] = apiVersion.split('/');
  if (group !== 'apps' && group !== 'batch' && !isCustomResource({ apiVersion })) return undefined;
  const digits = sha256(JSON.stringify([seed, group, kind, namespace, name]));
  return digits.replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5');
}

/** The present owners, and those of the restored ones that do not contradict them. */
export function mergedOwners(
  present: readonly OwnerReference[],
  restored: readonly OwnerReference[],
): readonly OwnerReference[] {
  const isNew = (owner: OwnerReference): boolean =>
    !present.some(({ controller, uid }) => uid === owner.uid || (controller && owner.controller));
  return [...present, ...restored.filter(isNew)];
}

/** Replaces the UIDs of owners, by which `managedFields` also names the references. */
export function withOwnerUids(object: ComparedObject, uids: ReadonlyMap<unknown, unknown>): ComparedObject {
  const entries = JSON.stringify(object.metadata['managedFields'] ?? []);
  const renewed = (uid: string): string => String(uids.get(uid) ?? uid);
  return withMetadata(object, {
    ownerReferences: ownersOf(object).map((owner) => ({ ...owner, uid: renewed(owner.uid) })),
    managedFields: JSON.parse(entries.replaceAll(/(?<="k:\{\\"uid\\":\\")[\w-]+/g, renewed)),
  });
}
