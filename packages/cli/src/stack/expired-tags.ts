// Every build of a deploy keeps a tag in this machine's engine, so `docker image prune` would never remove it.
import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { imageNamespace, imageTag, resources, type Secret } from '@berth/api';
import { releaseImages } from '@berth/api/images';
import { listLoadedImages } from '@berth/client';
import { objectsOf, releaseSelector, type StackObject } from '@berth/stack';
import { messageOf, writeFileAtomicallySync } from '@berth/world';
import { docker, localImage, shortId } from '../image/local-images.ts';
import { userCache } from '../machine/user-cache.ts';
import { areLocal, knownNodes } from './local-plan.ts';
import type { StackContext } from './stack-context.ts';

/**
 * Removes the tags of the builds that only expired releases of the stack have used. Never rejects.
 *
 * A file for each cluster and stack lists the tags that its releases named at the last deploy from this machine. A tag is
 * removed only if it has left the releases of its file, and no other file has it.
 */
export async function removeExpiredTags(context: StackContext): Promise<void> {
  const { client, namespace, stack, terminal } = context;
  // Without a usable cache, nothing is known about earlier deploys.
  const directory = await Promise.try(userCache, 'release-images').catch(() => undefined);
  if (directory === undefined) return;
  try {
    const cluster = String(client.access.ca ?? client.server);
    const own = hash('sha256', JSON.stringify([cluster, namespace, stack])).slice(0, 32);
    const lists = new Map(readdirSync(directory).map((name) => [name, tagsIn(join(directory, name))]));
    const records = await objectsOf<StackObject & Secret>(context, resources.secrets, releaseSelector(stack));
    const kept = new Set(records.flatMap(releaseImages).filter((name) => imageNamespace(name) === namespace));
    const before = lists.get(own) ?? [];
    lists.delete(own);
    const others = new Set([...lists.values()].flat());
    const expired = before.filter((tag) => !kept.has(tag) && !others.has(tag));
    const used = expired.length === 0 ? [] : await usedInThisEngine(context);
    for (const tag of expired) if (used.includes(tag) || !(await removeTag(tag))) kept.add(tag);
    if (kept.size + before.length > 0)
      writeFileAtomicallySync(join(directory, own), [...kept].join('\n'), { concurrent: true });
  } catch (error) {
    terminal.error(`Warning: the images of expired releases stay on this machine: ${messageOf(error)}`);
  }
}

function tagsIn(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').split('\n').filter(Boolean);
  } catch (error) {
    // Another deploy has renamed its temporary file.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Nodes that share this engine also need the images of other workloads and of retained revisions. */
async function usedInThisEngine(context: StackContext): Promise<readonly string[]> {
  const nodes = await knownNodes(context);
  if (nodes?.every((node) => !areLocal([node]))) return [];
  const records = await listLoadedImages(context.client, context.namespace);
  if (records === undefined) throw new Error('you may not list loadedimages.berth.dev, which show the images in use');
  return records.flatMap(({ placement, spec }) => (placement?.state === 'Unused' ? [] : spec.image));
}

/** Resolves with false if a later deploy should try again. */
async function removeTag(tag: string): Promise<boolean> {
  const image = await localImage(tag).catch(() => undefined);
  // Any other tag may be the last name of an image that the user has made.
  if (image === undefined || imageTag(tag) !== shortId(image.id)) return true;
  // The tag then takes no space, and shows later deploys that Berth has built the image.
  if (image.tags?.some((name) => imageNamespace(name) === undefined)) return false;
  // Docker refuses to remove the image of a container.
  return await docker('rmi', '--', tag).then(
    () => true,
    () => false,
  );
}
