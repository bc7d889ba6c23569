import { localVolumeLocation, type PersistentVolume, type PersistentVolumeClaim } from '@berth/api';
import { cordon, evict, isUnmanaged, podsToMove } from '@berth/client';
import { claimPath, ifStatus, itemsOf, type VolumeContext } from '../volume/volume-access.ts';
import { moveAway } from '../volume/volume-requests.ts';
import type { FollowedDrain } from './drain-progress.ts';

const pollIntervalMs = 1_000;

/** Drains a node as `kubectl drain` does, for the servers and custom roles that predate NodeMaintenance. */
export async function drainDirectly(
  context: VolumeContext,
  drain: FollowedDrain,
  options: { readonly moveVolumes: boolean },
): Promise<void> {
  await cordon(context.client, drain.nodeName);
  drain.onCordoned?.();
  if (options.moveVolumes) {
    // A move waits for pods that would not be recreated.
    for (const pod of drain.pods.filter(isUnmanaged)) await evict(context.client, pod);
    await moveVolumes(context, drain.nodeName, drain.timeoutSeconds * 1_000);
  }
  await evictPods(context, drain);
}

async function moveVolumes(context: VolumeContext, nodeName: string, timeoutMs: number): Promise<void> {
  const { client } = context;
  for (const volume of await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes')) {
    if (localVolumeLocation(volume)?.nodeName !== nodeName || volume.status?.phase !== 'Bound') continue;
    const { name = '', namespace = '' } = volume.spec?.claimRef ?? {};
    const { metadata } =
      (await client.json<PersistentVolumeClaim>({ path: claimPath({ name, namespace }) }).catch(ifStatus(404))) ?? {};
    // An ephemeral volume is deleted with its pod.
    if (
      metadata === undefined ||
      metadata.deletionTimestamp !== undefined ||
      metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === 'Pod')
    )
      continue;
    await moveAway(context, { name, namespace }, nodeName, timeoutMs);
  }
}

async function evictPods(
  context: VolumeContext,
  { nodeName: name, outcome, timeoutSeconds }: FollowedDrain,
): Promise<void> {
  const { client, terminal } = context;
  const { clock, timers } = context.world;
  const endMs = clock.monotonicMs() + timeoutSeconds * 1_000;
  const evicted = new Set<string>();
  for (;;) {
    const pods = await podsToMove(client, name);
    if (pods.length === 0) return;
    const blockers = new Set<string>();
    for (const pod of pods) {
      if (pod.metadata.deletionTimestamp !== undefined) continue;
      const blocker = await evict(client, pod);
      const title = `${pod.metadata.namespace}/${pod.metadata.name}`;
      if (blocker !== undefined) blockers.add(`${title}: ${blocker}`);
      else if (!evicted.has(title)) {
        terminal.line(`${title} evicted`);
        evicted.add(title);
      }
    }
    if (clock.monotonicMs() > endMs) {
      const [first = `${pods.length} pods are still terminating`] = blockers;
      throw new Error(
        `${name} is cordoned but ${outcome}, because it still has pods after ${timeoutSeconds} s: ${first}`,
      );
    }
    await timers.sleep(pollIntervalMs);
  }
}
