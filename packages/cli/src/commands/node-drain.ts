import type { NodeMaintenanceStatus } from '@berth/api/maintenance';
import { snapshotText } from '@berth/api/volume-copy';
import {
  isUnmanaged,
  MaintenanceUnavailable,
  podsToMove,
  snapshotsOnlyOn,
  startDrain,
  volumesOnlyOn,
} from '@berth/client';
import type { VolumeContext } from '../volume/volume-access.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { drainDirectly } from './direct-drain.ts';
import { type FollowedDrain, followDrain } from './drain-progress.ts';

export interface DrainFlags {
  readonly moveVolumes: boolean;
  /** In seconds, for the evictions and for each move. */
  readonly timeout: number;
  readonly force: boolean;
}

/** `berth node drain`. The cluster drains the node, also if the command is interrupted. */
export function drainNode(context: VolumeContext, name: string, flags: DrainFlags): Promise<number> {
  return showingPresentVolumes(context, undefined, (terminal) => drainAndReport({ ...context, terminal }, name, flags));
}

async function drainAndReport(context: VolumeContext, name: string, flags: DrainFlags): Promise<number> {
  const { client, terminal } = context;
  const pods = await podsToMove(client, name);
  const bare = pods.filter(isUnmanaged);
  if (bare.length > 0 && !flags.force) {
    const titles = bare.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`).join(', ');
    throw new Error(
      `nothing was changed, because no controller would recreate these pods: ${titles}. Pass --force to delete them`,
    );
  }
  const onCordoned = () => terminal.line(`${name} is cordoned`);
  const status = await runDrain(
    context,
    { nodeName: name, pods, timeoutSeconds: flags.timeout, outcome: 'not drained', onCordoned },
    { moveVolumes: flags.moveVolumes, unmanagedPods: flags.force ? 'Evict' : 'Block' },
  );
  terminal.line(`${name} is drained`);
  const left = await volumesOnlyOn(client, name);
  if (left.length > 0) terminal.line(`These volumes stay on ${name}, and their pods wait until it is uncordoned:`);
  for (const volume of left) terminal.line(`  ${volume}`);
  const snapshots = status ? (status.snapshots ?? []).map(snapshotText) : ((await snapshotsOnlyOn(client, name)) ?? []);
  if (snapshots.length > 0) terminal.line(`${status?.message ?? `These snapshots stay on ${name}`}:`);
  for (const snapshot of snapshots) terminal.line(`  ${snapshot}`);
  return 0;
}

/** Starts a drain, and prints its progress until the node is drained. Undefined if it had no NodeMaintenance. */
export async function runDrain(
  context: VolumeContext,
  drain: FollowedDrain,
  options: Parameters<typeof startDrain>[2],
): Promise<NodeMaintenanceStatus | undefined> {
  try {
    await startDrain(context.client, drain.nodeName, options);
  } catch (error) {
    if (!(error instanceof MaintenanceUnavailable)) throw error;
    context.terminal.error(
      `Warning: this drain does not wait for standby copies, and ends if you interrupt the command, because ${error.obstacle}`,
    );
    await drainDirectly(context, drain, options);
    return undefined;
  }
  return await followDrain(context, drain);
}
