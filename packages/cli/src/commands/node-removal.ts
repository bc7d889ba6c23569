import { imagesOnlyOn, podsToMove, snapshotsOnlyOn, volumesOnlyOn } from '@berth/client';
import type { World } from '@berth/world';
import { targetDirectories } from '../backup/targets.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { JoinToken } from '../client/token.ts';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { credentialsOnNode } from './node-credentials.ts';
import { runDrain } from './node-drain.ts';

export interface NodeRemovalFlags {
  readonly drain: boolean;
  /** The drain timeout in seconds. */
  readonly timeout: number;
  /** Do not ask for confirmation before abandoning volumes, snapshots and images. */
  readonly yes?: boolean;
}

export async function removeNode(
  client: ApiClient,
  terminal: Terminal,
  world: Pick<World, 'clock' | 'timers'>,
  name: string,
  { drain, timeout, yes }: NodeRemovalFlags,
): Promise<number> {
  const node = encodeURIComponent(name);
  const warnings = await showingPresentVolumes({ client, terminal }, undefined, (shown) =>
    printLosses(client, shown, name, { drain }),
  );
  for (const path of await targetDirectories(client))
    terminal.error(
      `Warning: backups are in ${path}. If that is on a disk of ${name}, copy it before you delete the machine.`,
    );
  if (warnings.length > 0 && !(await confirmed(terminal, warnings.join(' '), yes === true))) return 1;
  const credentials = await credentialsOnNode(client, name);
  if (drain) {
    const pods = await podsToMove(client, name);
    const followed = { nodeName: name, pods, timeoutSeconds: timeout, outcome: 'was not removed' };
    await runDrain({ client, terminal, world }, followed, {
      moveVolumes: false,
      unmanagedPods: 'Evict',
      forRemoval: true,
    });
  }
  await client.json({ method: 'POST', path: `/berth/v1/nodes/${node}/remove` });
  terminal.line(`${name} was removed: all servers now reject its agent, which stops its pods and waits to join again`);
  if (credentials.length > 0)
    terminal.line(
      'If the machine or its disk was lost, replace what it has held, including the Secrets of earlier pods:',
    );
  for (const line of credentials) terminal.line(`  ${line}`);
  const tokens = (await client.json<{ readonly items: readonly JoinToken[] }>({ path: '/berth/v1/tokens' })).items;
  const usable = tokens.filter(({ expired, role }) => role === 'agent' && expired !== true).map(({ id }) => id);
  if (usable.length > 0)
    terminal.error(
      `Anyone with one of these join tokens can still join: ${usable.join(', ')}. Revoke a token with "berth token revoke ID".`,
    );
  return 0;
}

/** Lists the data that only this node has, and returns the warnings that need a confirmation. */
async function printLosses(
  client: ApiClient,
  terminal: Terminal,
  name: string,
  flags: Pick<NodeRemovalFlags, 'drain'>,
): Promise<readonly string[]> {
  const section = (kind: string, lines: readonly string[], warning: string): readonly string[] => {
    if (lines.length === 0) return [];
    terminal.line(`${name} holds the only copy of these ${kind}:`);
    for (const line of lines) terminal.line(`  ${line}`);
    return [warning];
  };
  const volumes = await volumesOnlyOn(client, name);
  const snapshots = await snapshotsOnlyOn(client, name);
  const images = await imagesOnlyOn(client, name, flags);
  return [
    ...(images === undefined
      ? [`The images on ${name} were not checked, because you may not list loadedimages.`]
      : section(
          'images',
          images,
          'Pods that use the images cannot start until you load them again or restore a backup.',
        )),
    ...section(
      'volumes',
      volumes,
      'After the removal their data is unreachable, and pods that use them stay Pending until you restore a backup; "berth status" then names the command. Volumes with a standby copy fail over to it, unless it is older than a restore. They lose the writes since that copy, unless --drain refreshes it, which needs a ready node.',
    ),
    ...(snapshots === undefined
      ? [
          `Any snapshots on ${name} will be lost. They were not checked, because you may not list volumesnapshotcontents.`,
        ]
      : section(
          'snapshots',
          snapshots,
          'The snapshots will be lost. To keep the data of one, create a claim from it and move that volume.',
        )),
  ];
}
