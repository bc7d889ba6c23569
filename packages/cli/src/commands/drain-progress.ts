import { moveFromAnnotation, type Pod, podClaims, type Stored } from '@berth/api';
import type { DrainItem, NodeMaintenanceStatus } from '@berth/api/maintenance';
import { drainStatus, podsToMove, stopDrain } from '@berth/client';
import type { VolumeContext } from '../volume/volume-access.ts';
import { followRequest } from '../volume/volume-requests.ts';

export interface FollowedDrain {
  readonly nodeName: string;
  /** The pods that were on the node before the drain began. */
  readonly pods: readonly Stored<Pod>[];
  /** For each move, and for the evictions. */
  readonly timeoutSeconds: number;
  /** Completes the sentence "NODE is cordoned but …" after the timeout. */
  readonly outcome: string;
  onCordoned?(): void;
}

const pollIntervalMs = 400;

/** Prints the progress until the node is drained. After the timeout or a denied eviction, it stops the drain and throws. */
export async function followDrain(context: VolumeContext, drain: FollowedDrain): Promise<NodeMaintenanceStatus> {
  const { terminal, world } = context;
  const { nodeName, outcome, timeoutSeconds } = drain;
  const client = context.client.withRetries(world);
  const stop = async (error: unknown): Promise<never> => {
    await stopDrain(client, nodeName);
    throw error;
  };
  const timeoutMs = timeoutSeconds * 1_000;
  const moved = new Set<string>();
  let running = drain.pods.filter(isRunning);
  let isCordoned = false;
  let shown: string | undefined;
  for (let endMs = world.clock.monotonicMs() + timeoutMs; ; await world.timers.sleep(pollIntervalMs)) {
    const status = await drainStatus(client, nodeName);
    const { claims = [], message, phase, pods = [] } = status;
    if (!isCordoned && (phase === 'Draining' || phase === 'Drained')) {
      isCordoned = true;
      drain.onCordoned?.();
    }
    for (const claim of claims.filter((each) => each.state !== 'Pending' && !moved.has(titleOf(each)))) {
      if (claim.state === 'Moved') terminal.line(`claim ${titleOf(claim)}: ${claim.message}`);
      else await followRequest(context, claim, [moveFromAnnotation, nodeName], timeoutMs).catch(stop);
      moved.add(titleOf(claim));
      endMs = world.clock.monotonicMs() + timeoutMs;
    }
    if (isCordoned) {
      const before = running;
      running = (await podsToMove(client, nodeName)).filter(isRunning);
      const uids = new Set(running.map(({ metadata }) => metadata.uid));
      for (const pod of before)
        if (!uids.has(pod.metadata.uid) && !usesAny(pod, claims)) terminal.line(`${titleOf(pod.metadata)} evicted`);
    }
    if (phase === 'Drained') return status;
    const denied = pods.find(({ state }) => state === 'Denied');
    if (denied !== undefined)
      await stop(new Error(`${nodeName} is cordoned but ${outcome}: ${titleOf(denied)}: ${denied.message}`));
    const isCopying = phase === 'Draining' && pods.length === 0 && claims.every(({ state }) => state === 'Moved');
    if (isCopying && message !== undefined && message !== shown) terminal.line(message);
    shown = isCopying ? message : undefined;
    if (world.clock.monotonicMs() <= endMs) continue;
    const why = isCordoned
      ? `${nodeName} is cordoned but ${outcome}, because it still has ${isCopying ? 'data to copy' : 'pods'} after ${timeoutSeconds} s: ${message}`
      : `the drain of ${nodeName} has not begun after ${timeoutSeconds} s: check with "berth upgrade status" that all servers run this release`;
    await stop(new Error(why));
  }
}

function isRunning({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp === undefined;
}

/** Such a pod is stopped by the move of its volume. */
function usesAny(pod: Pod, claims: readonly DrainItem[]): boolean {
  return podClaims(pod).some(({ name }) =>
    claims.some((claim) => claim.name === name && claim.namespace === pod.metadata.namespace),
  );
}

function titleOf({ name, namespace }: { readonly name: string; readonly namespace?: string }): string {
  return `${namespace}/${name}`;
}
