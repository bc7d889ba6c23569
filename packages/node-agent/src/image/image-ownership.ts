import { copySourceOf, imageNamespace, ownerTagPrefix, type Pod } from '@berth/api';
import type { Engine, ImageRecord } from '../engine/engine.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';

/** A namespace, with the UID that distinguishes it from an earlier one of the same name. */
export interface ImageOwner {
  readonly namespace: string;
  /** Undefined if the server has not sent it. */
  readonly uid: string | undefined;
}

/** The pods of a copy have the images of its source. */
export function ownerOfPod({ metadata: { namespace = '' } }: Pod, config: ConfigView): ImageOwner {
  const own = config.get('Namespace', '', namespace);
  const source = copySourceOf(own);
  return source ? { namespace: source.namespace, uid: source.namespaceUid } : { namespace, uid: own?.metadata.uid };
}

/**
 * An image that has only names of namespaces is private to those. This is decided by the names that the engine has, not by the reference, because the engine
 * also finds an image by its id and by other spellings of a name.
 */
export function mayUse({ names }: Pick<ImageRecord, 'names'>, { namespace, uid }: ImageOwner): boolean {
  const owners = names.map(imageNamespace);
  if (owners.length === 0 || owners.includes(undefined)) return true;
  const tags = names.filter((name) => name.startsWith(ownerTagPrefix(namespace)));
  // An administrator may have given it the name without an owner tag.
  const isCurrent = tags.length === 0 || tags.some((tag) => tag.startsWith(ownerTagPrefix(namespace, uid)));
  return owners.includes(namespace) && isCurrent;
}

/** The image, if the node has it and the namespace may use it under this reference. */
export async function findImageFor(
  engine: Pick<Engine, 'inspectImage'>,
  reference: string,
  owner: ImageOwner,
): Promise<ImageRecord | undefined> {
  const named = imageNamespace(reference);
  if (named !== undefined && named !== owner.namespace) return undefined;
  const image = await engine.inspectImage(reference);
  // The server names the uid only for pods that use a name of their namespace.
  const asking = named === undefined ? { ...owner, uid: owner.uid ?? 'unknown' } : owner;
  return image !== undefined && mayUse(image, asking) ? image : undefined;
}

const idDigits = 12;

/** Adds the owner tag to an image that was just stored under a name of the namespace. */
export async function markOwner(
  engine: Pick<Engine, 'inspectImage' | 'tagImage'>,
  name: string,
  { namespace, uid }: ImageOwner,
): Promise<void> {
  const image = await engine.inspectImage(name);
  if (image === undefined) throw new Error(`the engine has not stored the image ${name}`);
  const digits = image.id.replace(/^sha256:/, '').slice(0, idDigits);
  if (uid !== undefined) await engine.tagImage(name, `${ownerTagPrefix(namespace, uid)}-${digits}`);
}
