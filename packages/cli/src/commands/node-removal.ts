import { podsToMove, volumesOnlyOn } from '@berth/client';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import type { JoinToken } from '../client/token.ts';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { credentialsOnNode } from './node-credentials.ts';
import { runDrain } from './node-drain.ts';

export interface NodeRemovalFlags {
  readonly drain: boolean;
  /** The drain timeout in seconds. */
  readonly timeout: number;
  /** Do not ask for confirmation before abandoning volumes. */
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
  const volumes = await volumesOnlyOn(client, name);
  if (volumes.length > 0) {
    terminal.line(`${name} holds the only copy of these volumes:`);
    for (const volume of volumes) terminal.line(`  ${volume}`);
    const warning =
      'After the removal their data is unreachable, and pods that use them stay Pending. Volumes with a standby copy fail over to it.';
    if (!(await confirmed(terminal, warning, yes === true))) return 1;
  }
  const credentials = await credentialsOnNode(client, name);
  if (drain) {
    const pods = await podsToMove(client, name);
    const followed = { nodeName: name, pods, timeoutSeconds: timeout, outcome: 'was not removed' };
    await runDrain({ client, terminal, world }, followed, { moveVolumes: false, unmanagedPods: 'Evict' });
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
