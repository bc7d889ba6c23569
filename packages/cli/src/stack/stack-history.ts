import { hasVerdict } from '@berth/api/internal';
import { releaseCells, stackReleases, summaryOf } from '@berth/compose';
import { rehearsalCell, stackCopies } from '@berth/compose/internal';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import { deployedServices } from './deployed-services.ts';
import { moveHistory, moveRows } from './move-records.ts';
import type { StackContext } from './stack-context.ts';

const columns = ['release', 'result', 'time', 'user', 'commit', 'images'] as const;

/** `berth stack history`: lists the releases, oldest first. */
export async function showHistory(context: StackContext, { output }: OutputFlags): Promise<number> {
  const { stack, terminal } = context;
  const [releases, copies, moves] = await Promise.all([
    stackReleases(context),
    stackCopies(context),
    moveHistory(context),
  ]);
  // This fails if the stack does not exist.
  if (releases.length === 0) await deployedServices(context);
  const hasSettings = releases.some(({ settingsVersion }) => settingsVersion !== undefined);
  const isRehearsed = releases.some(({ rehearsal }) => rehearsal !== undefined);
  const shown = [
    ...columns,
    ...(hasSettings ? (['settings'] as const) : []),
    ...(isRehearsed ? (['rehearsal'] as const) : []),
  ];
  const rows = releases
    .map((release) => ({
      ...releaseCells(release),
      settings: `${release.settingsVersion ?? '-'}`,
      rehearsal: rehearsalCell(release) ?? '-',
    }))
    .map((cells) => shown.map((column) => cells[column]));
  if (output === 'json') printJson(terminal, { items: releases.map(summaryOf), ...(moves.length > 0 && { moves }) });
  else if (rows.length === 0) terminal.line(`the stack ${stack} has no recorded release; its next deploy records one`);
  else for (const line of formatTable([shown.map((each) => each.toUpperCase()), ...rows])) terminal.line(line);
  if (output !== 'json' && moves.length > 0)
    for (const line of ['', ...formatTable(moveRows(moves))]) terminal.line(line);
  const last = copies.findLast((each) => (each.spec.purpose ?? 'Rehearsal') === 'Rehearsal' && hasVerdict(each));
  const { finishedAt = '', message, phase } = last?.status ?? {};
  if (last !== undefined && phase !== 'Passed' && finishedAt > (releases.at(-1)?.time ?? ''))
    terminal.error(
      `The rehearsal by ${last.spec.author?.user} at ${finishedAt} ${phase === 'Failed' ? 'has failed' : 'had no result'}: ${message}`,
    );
  return 0;
}
