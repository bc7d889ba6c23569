import type { ApiClient } from '../client/api-client.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The response of `GET /berth/v1/rebalance`. */
export interface Plan {
  readonly moves: readonly {
    readonly namespace: string;
    readonly name: string;
    /** The UIDs of the pod and its controller. */
    readonly uid: string;
    readonly owner: string;
    readonly from: string;
    readonly to: string;
    readonly gain: number;
  }[];
  readonly heldByBudgets: number;
  readonly isLimited: boolean;
}

export interface PlanFlags {
  readonly moves?: number;
  readonly gain?: number;
  readonly pack?: number;
}

/** `berth rebalance --plan`: the moves in the order in which they would have to be made. */
export async function rebalance(
  client: ApiClient,
  terminal: Terminal,
  { moves, gain, pack }: PlanFlags,
): Promise<number> {
  const plan = await client.json<Plan>({ path: '/berth/v1/rebalance', query: { moves, gain, pack } });
  if (plan.moves.length === 0) terminal.line('no pods need to move');
  else {
    const rows = plan.moves.map((move) => [move.namespace, move.name, move.from, move.to, gainText(move.gain)]);
    for (const line of formatTable([['NAMESPACE', 'POD', 'FROM', 'TO', 'GAIN'], ...rows])) terminal.line(line);
  }
  if (plan.isLimited) terminal.line('more moves are possible; raise the limit with --moves COUNT');
  if (plan.heldByBudgets > 0) terminal.line(`${plan.heldByBudgets} more moves are blocked by disruption budgets`);
  return 0;
}

/** The maximum gain means that the pod no longer fits its current node. */
function gainText(gain: number): string {
  return gain === Number.MAX_SAFE_INTEGER ? 'must move' : String(gain);
}
