// An image that has failed as an update stays out of production, also when a later deploy finds it under its tag.

import { resources, withDigest } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { ImageWatch } from '@berth/api/stack';
import { found } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf } from '../cluster/stack-objects.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { type ImageInspections, runningDigests } from './image-inspection.ts';

export function imageWatchPath({ namespace, stack }: Pick<DeployContext, 'namespace' | 'stack'>): string {
  return pathOf(resourceOf(resources.imageWatches), namespace, stack);
}

/** Undefined also if the servers lack the kind, or the user may not read it. */
export function imageWatchOf(
  context: Pick<DeployContext, 'client' | 'namespace' | 'stack'>,
): Promise<ImageWatch | undefined> {
  return found<ImageWatch>(context.client, imageWatchPath(context)).catch((error: unknown) => {
    if (error instanceof ApiFailure && error.code === 403) return undefined;
    throw error;
  });
}

/** A service keeps its present image instead of a rejected one. If it has none, the deploy cannot begin. */
export async function withoutRejectedImages(
  context: DeployContext,
  inspections: ImageInspections,
  live: ReadonlyMap<string, LiveService>,
): Promise<{ readonly inspections: ImageInspections; readonly obstacles: readonly string[] }> {
  const uses = [...inspections.digests].flatMap(([name, images]) =>
    [...images].map(([image, digests]) => ({ name, image, digests, running: runningDigests(live.get(name), image) })),
  );
  const isDeployed = ({ digests, running }: (typeof uses)[number]) => digests.every((each) => running.includes(each));
  const { contents = [], rejected = [] } =
    (uses.every(isDeployed) ? undefined : await imageWatchOf(context))?.status ?? {};
  const digests = new Map([...inspections.digests].map(([name, images]) => [name, new Map(images)]));
  const obstacles: string[] = [];
  for (const { digests: found, image, name, running } of uses) {
    const rejectedIds = contents
      .filter(({ reference }) => rejected.includes(reference) && withDigest(reference, undefined) === image)
      .flatMap(({ ids }) => ids);
    const isRejected = (digest: string): boolean =>
      rejected.includes(withDigest(image, digest)) || rejectedIds.includes(inspections.contents.get(digest) ?? '');
    const bad = found.find(isRejected);
    if (bad === undefined) continue;
    const kept = running.find((each) => !isRejected(each));
    const cause = `the image that has the tag ${image} now was rejected as an update (see "${stackCommandLine('updates show', context)}")`;
    const remedy = `To use it anyway, write ${withDigest(image, bad)} in the Compose file`;
    if (kept === undefined) obstacles.push(`${name}: ${cause}. ${remedy}`);
    else {
      context.terminal.error(`Warning: ${name} keeps its earlier image, because ${cause}. ${remedy}`);
      digests.get(name)?.set(image, [kept]);
    }
  }
  return { inspections: { ...inspections, digests }, obstacles };
}
