import { localVolumeLocation, type PersistentVolume, type PersistentVolumeClaim } from '@berth/api';
import { cordon, evict, isUnmanaged, podsToMove, volumesOnlyOn } from '@berth/client';
import { claimPath, ifStatus, itemsOf, type VolumeContext } from '../volume/volume-access.ts';
import { moveAway } from '../volume/volume-requests.ts';

export interface DrainFlags {
  readonly moveVolumes: boolean;
  /** In seconds, for the evictions and for each move. */
  readonly timeout: number;
  readonly force: boolean;
}

const pollIntervalMs = 1_000;

/** `berth node drain`. Volumes move first, one at a time, because their pods should run while they are copied. */
export async function drainNode(context: VolumeContext, name: string, flags: DrainFlags): Promise<number> {
  const { client, terminal } = context;
  const bare = (await podsToMove(client, name)).filter(isUnmanaged);
  if (bare.length > 0 && !flags.force) {
    const titles = bare.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`).join(', ');
    throw new Error(
      `nothing was changed, because no controller would recreate these pods: ${titles}. Pass --force to delete them`,
    );
  }
  await cordon(client, name);
  terminal.line(`${name} is cordoned`);
  if (flags.moveVolumes) {
    // A move waits for pods that would not be recreated.
    for (const pod of bare) await evict(client, pod);
    await moveVolumes(context, name, flags.timeout * 1_000);
  }
  await evictPods(context, name, flags.timeout, 'not drained');
  terminal.line(`${name} is drained`);
  const left = await volumesOnlyOn(client, name);
  if (left.length > 0) terminal.line(`These volumes stay on ${name}, and their pods wait until it is uncordoned:`);
  for (const volume of left) terminal.line(`  ${volume}`);
  return 0;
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

/** Cordons the node and evicts its pods until only DaemonSet pods remain. */
export async function evictPods(
  context: VolumeContext,
  name: string,
  timeoutSeconds: number,
  outcome: string,
): Promise<void> {
  const { client, terminal } = context;
  const { clock, timers } = context.world;
  await cordon(client, name);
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
