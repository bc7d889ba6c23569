import { lossSinceText } from '@berth/api';
import { noneIfForbidden, parseTime } from '@berth/api/basics';
import type { StackMove, StackMoveStatus } from '@berth/api/stack';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';
import type { StackContext } from './stack-context.ts';

export function movesPath({ namespace }: Pick<StackContext, 'namespace'>, name?: string): string {
  return `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/stackmoves${name ? `/${name}` : ''}`;
}

/** Oldest first. Empty for a user who may not list them. */
export async function stackMoves(context: StackContext): Promise<readonly StackMove[]> {
  const all = await itemsOf<StackMove>(context.client, movesPath(context)).catch(noneIfForbidden);
  const timeOf = ({ metadata }: StackMove): number => parseTime(metadata.creationTimestamp ?? '') ?? 0;
  return all.filter(({ spec }) => spec.stack === context.stack).toSorted((a, b) => timeOf(a) - timeOf(b));
}

export async function removeMove(context: StackContext, { metadata }: StackMove): Promise<void> {
  await context.client.json({ method: 'DELETE', path: movesPath(context, metadata.name) }).catch(ifStatus(404));
}

export interface MoveSummary {
  readonly mode: 'failover' | 'move';
  readonly node: string;
  readonly result: string;
  readonly time: string;
  readonly user: string;
  /** The writes after this time are lost. Absent if nothing was lost. */
  readonly lostSince?: string;
  /** The time of the switch. */
  readonly lostUntil?: string;
  /** The old node is known to have accepted no write after `lostUntil`. */
  readonly hadStopped?: boolean;
}

/** A failover that is running, or that 0.6.0 has carried out, has only the times of its plan. */
function lossOf(status: StackMoveStatus): Pick<MoveSummary, 'hadStopped' | 'lostSince' | 'lostUntil'> {
  const { startedAt = '', switchedAt = startedAt, volumes = [] } = status;
  const losses = volumes.flatMap(({ copyTime, hadStopped = false, lostSince, lostUntil = switchedAt, obstacle }) => {
    const since = lostSince ?? (obstacle ? undefined : copyTime);
    return since === undefined ? [] : { since, lostUntil, hadStopped };
  });
  const [lostSince] = losses.map(({ since }) => since).toSorted();
  const [lostUntil = ''] = losses
    .map((each) => each.lostUntil)
    .toSorted()
    .toReversed();
  return lostSince === undefined ? {} : { lostSince, lostUntil, hadStopped: losses.every((each) => each.hadStopped) };
}

/** The failovers and moves that have begun. */
export async function moveHistory(context: StackContext): Promise<readonly MoveSummary[]> {
  return (await stackMoves(context)).flatMap(({ spec, status = {} }) => {
    const { finishedAt, node = '', phase = '', reason = phase, startedAt: time } = status;
    if (time === undefined) return [];
    const mode = spec.mode === 'Move' ? 'move' : 'failover';
    const result = finishedAt === undefined ? 'running' : reason.toLowerCase();
    return { mode, node, result, time, user: spec.author?.user ?? '-', ...lossOf(status) };
  });
}

/** The lines of `berth stack history` below the releases. */
export function moveRows(moves: readonly MoveSummary[]): readonly (readonly string[])[] {
  const rows = moves.map(({ hadStopped = false, lostSince, lostUntil = '', mode, node, result, time, user }) => {
    const spanMs = (parseTime(lostUntil) ?? 0) - (parseTime(lostSince ?? '') ?? 0);
    // Another operation may have replaced the data of a superseded one in any way.
    const otherwise = result === 'superseded' ? 'see the operation that has superseded it' : 'none';
    const loss = lostSince === undefined ? otherwise : lossSinceText(lostSince, { spanMs, isLimit: hadStopped });
    return [`${mode} ${mode === 'move' ? 'to' : 'from'} ${node}`, result, time, user, loss];
  });
  return [['OPERATION', 'RESULT', 'TIME', 'USER', 'LOSS'], ...rows];
}
