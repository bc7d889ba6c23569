import { formatDuration, parseTime } from '@berth/api';
import type { StackMove } from '@berth/api/internal';
import { ApiFailure } from '../client/api-client.ts';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';
import type { StackContext } from './stack-context.ts';

export function movesPath({ namespace }: Pick<StackContext, 'namespace'>, name?: string): string {
  return `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/stackmoves${name ? `/${name}` : ''}`;
}

/** Oldest first. Servers before 0.6.0 have none, and a role of an earlier release may not list them. */
export async function stackMoves(context: StackContext): Promise<readonly StackMove[]> {
  const all = await itemsOf<StackMove>(context.client, movesPath(context)).catch((error: unknown) => {
    if (error instanceof ApiFailure && [403, 404].includes(error.code)) return [];
    throw error;
  });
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
}

/** The failovers and moves that have begun. */
export async function moveHistory(context: StackContext): Promise<readonly MoveSummary[]> {
  return (await stackMoves(context)).flatMap(({ spec, status = {} }) => {
    const { finishedAt, node = '', phase = '', startedAt: time, volumes = [] } = status;
    if (time === undefined) return [];
    const [lostSince] = volumes.flatMap(({ copyTime, obstacle }) => (obstacle ? [] : (copyTime ?? []))).toSorted();
    const mode = spec.mode === 'Move' ? 'move' : 'failover';
    const result = finishedAt === undefined ? 'running' : phase.toLowerCase();
    return { mode, node, result, time, user: spec.author?.user ?? '-', ...(lostSince && { lostSince }) };
  });
}

/** The lines of `berth stack history` below the releases. */
export function moveRows(moves: readonly MoveSummary[]): readonly (readonly string[])[] {
  const rows = moves.map(({ lostSince, mode, node, result, time, user }) => {
    const span = formatDuration((parseTime(time) ?? 0) - (parseTime(lostSince ?? '') ?? 0));
    const loss = lostSince === undefined ? 'none' : `the writes since ${lostSince} (${span})`;
    return [`${mode} ${mode === 'move' ? 'to' : 'from'} ${node}`, result, time, user, loss];
  });
  return [['OPERATION', 'RESULT', 'TIME', 'USER', 'LOSS'], ...rows];
}
