import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { JoinToken } from '../client/token.ts';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { volumesOnlyOn } from './node-data.ts';

export interface NodeRemovalFlags {
  readonly drain: boolean;
  /** The drain timeout in seconds. */
  readonly timeout: number;
  /** Do not ask for confirmation before abandoning volumes. */
  readonly yes?: boolean;
}

interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly deletionTimestamp?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly controller?: boolean }[];
  };
}

const pollIntervalMs = 1_000;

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
    const warning = 'After the removal their data is unreachable, and pods that use them stay Pending.';
    if (!(await confirmed(terminal, warning, yes === true))) return 1;
  }
  if (drain) await drainNode(client, terminal, world, name, timeout);
  await client.json({ method: 'POST', path: `/berth/v1/nodes/${node}/remove` });
  terminal.line(`${name} was removed: all servers now reject its agent, which stops its pods and waits to join again`);
  const tokens = (await client.json<{ readonly items: readonly JoinToken[] }>({ path: '/berth/v1/tokens' })).items;
  const usable = tokens.filter(({ expired, role }) => role === 'agent' && expired !== true).map(({ id }) => id);
  if (usable.length > 0)
    terminal.error(
      `Anyone with one of these join tokens can still join: ${usable.join(', ')}. Revoke a token with "berth token revoke ID".`,
    );
  return 0;
}

/** Cordons the node and evicts its pods until only DaemonSet pods remain. */
async function drainNode(
  client: ApiClient,
  terminal: Terminal,
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
  name: string,
  timeoutSeconds: number,
): Promise<void> {
  await client.json({
    method: 'PATCH',
    path: `/api/v1/nodes/${encodeURIComponent(name)}`,
    contentType: 'application/merge-patch+json',
    body: { spec: { unschedulable: true } },
  });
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
        `${name} is cordoned but was not removed, because it still has pods after ${timeoutSeconds} s: ${first}`,
      );
    }
    await timers.sleep(pollIntervalMs);
  }
}

async function podsToMove(client: ApiClient, nodeName: string): Promise<readonly Pod[]> {
  const query = { fieldSelector: `spec.nodeName=${nodeName}` };
  const { items } = await client.json<{ readonly items: readonly Pod[] }>({ path: '/api/v1/pods', query });
  return items.filter(
    ({ metadata }) =>
      metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === 'DaemonSet') !== true,
  );
}

/** Returns why the eviction is blocked, or undefined if the pod was evicted or no longer exists. */
async function evict(client: ApiClient, { metadata: { name, namespace } }: Pod): Promise<string | undefined> {
  try {
    await client.json({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/pods/${name}/eviction`,
      body: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } },
    });
    return undefined;
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404) return undefined;
    if (error instanceof ApiFailure && error.code === 429) return error.message;
    throw error;
  }
}
