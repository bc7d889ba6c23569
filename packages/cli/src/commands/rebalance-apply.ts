import type { Pod } from '@berth/api';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { Plan, PlanFlags } from './rebalance.ts';

export interface ApplyFlags extends PlanFlags {
  /** The pause between two moves, in seconds. */
  readonly interval: number;
  /** The time that a replacement gets to become ready, in seconds. */
  readonly timeout: number;
}

interface Context {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

type Move = Plan['moves'][number];

const pollIntervalMs = 500;

/** `berth rebalance --apply`. It plans again after each move, so it follows what the scheduler really did. */
export async function applyRebalance(context: Context, flags: ApplyFlags): Promise<number> {
  const { client, terminal, world } = context;
  const { gain, interval, moves = 10, pack, timeout } = flags;
  for (let moved = 0; ; moved += 1) {
    const query = { moves: 1, gain, pack, evictable: true };
    const plan = await client.json<Plan>({ path: '/berth/v1/rebalance', query });
    const [move] = plan.moves;
    if (move === undefined || moved === moves) {
      terminal.line(moved === 1 ? '1 pod was moved' : `${moved} pods were moved`);
      if (move !== undefined) terminal.line('more moves are possible; raise the limit with --moves COUNT');
      else if (plan.heldByBudgets > 0)
        terminal.line(`${plan.heldByBudgets} more moves are blocked by disruption budgets`);
      return 0;
    }
    const title = `${move.namespace}/${move.name}`;
    terminal.line(`evicting ${title} from ${move.from}`);
    const { metadata, spec } = await replace(context, move, timeout);
    if (spec.nodeName === move.from)
      throw new Error(`stopped, because the replacement of ${title} was scheduled to ${move.from} again`);
    terminal.line(`${move.namespace}/${metadata.name} is ready on ${spec.nodeName}`);
    await world.timers.sleep(interval * 1_000);
  }
}

/** Evicts the pod, and returns its replacement once that is ready and the pod is gone. */
async function replace({ client, world }: Context, move: Move, timeoutSeconds: number): Promise<Pod> {
  const { name, namespace, owner, uid } = move;
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const replicas = async (): Promise<readonly Pod[]> =>
    (await client.withRetries(world).json<{ readonly items: readonly Pod[] }>({ path })).items.filter(({ metadata }) =>
      metadata.ownerReferences?.some((reference) => reference.uid === owner),
    );
  const known = new Set((await replicas()).map(({ metadata }) => metadata.uid));
  const deleteOptions = { preconditions: { uid } };
  const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace }, deleteOptions };
  await client.json({ method: 'POST', path: `${path}/${name}/eviction`, body }).catch((error: unknown) => {
    if (!(error instanceof ApiFailure)) throw error;
    throw new Error(`stopped, because ${namespace}/${name} cannot be evicted: ${error.message}`, { cause: error });
  });
  const endMs = world.clock.monotonicMs() + timeoutSeconds * 1_000;
  while (world.clock.monotonicMs() < endMs) {
    const pods = await replicas();
    const replacement = pods.find(
      ({ metadata, status }) =>
        !known.has(metadata.uid) && status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True'),
    );
    if (replacement !== undefined && pods.every(({ metadata }) => metadata.uid !== uid)) return replacement;
    await world.timers.sleep(pollIntervalMs);
  }
  throw new Error(`stopped, because ${namespace}/${name} was not replaced by a ready pod within ${timeoutSeconds} s`);
}
