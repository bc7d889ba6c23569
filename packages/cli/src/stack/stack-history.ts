import { trafficText, watchedRelease } from '@berth/api/health';
import type { StackRelease } from '@berth/api/stack';
import { hasVerdict } from '@berth/api/stack';
import {
  liveServices,
  type Release,
  rehearsalCell,
  releaseCells,
  releaseFailure,
  releaseObjects,
  servingRelease,
  stackCopies,
  stackReleases,
  summaryOf,
} from '@berth/stack';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { plainText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import { deployedServices } from './deployed-services.ts';
import { moveHistory, moveRows } from './move-records.ts';
import type { StackContext } from './stack-context.ts';

const columns = ['release', 'result', 'time', 'user', 'commit', 'images'] as const;

/** `berth stack history`: lists the releases, oldest first. */
export async function showHistory(context: StackContext, { output }: OutputFlags): Promise<number> {
  const { stack, terminal } = context;
  const [releases, copies, moves, operations = []] = await Promise.all([
    stackReleases(context),
    stackCopies(context),
    moveHistory(context),
    output === 'json' ? [] : releaseObjects(context),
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
  // The log of a pipeline has more readers than the records, and a hash would let them test guesses.
  const items = releases.map(summaryOf).map((each) => ({
    ...each,
    origin: each.origin && { ...each.origin, buildValues: undefined },
  }));
  if (output === 'json') printJson(terminal, { items, ...(moves.length > 0 && { moves }) });
  else if (rows.length === 0) terminal.line(`the stack ${stack} has no recorded release; its next deploy records one`);
  else for (const line of formatTable([shown.map((each) => each.toUpperCase()), ...rows])) terminal.line(line);
  if (output !== 'json' && moves.length > 0)
    for (const line of ['', ...formatTable(moveRows(moves))]) terminal.line(line);
  if (output !== 'json') await explainFailure(context, releases, operations);
  if (output !== 'json') explainTraffic(context, operations);
  const last = copies.findLast((each) => (each.spec.purpose ?? 'Rehearsal') === 'Rehearsal' && hasVerdict(each));
  const { finishedAt = '', message, phase } = last?.status ?? {};
  if (last !== undefined && phase !== 'Passed' && finishedAt > (releases.at(-1)?.time ?? ''))
    terminal.error(
      `The rehearsal by ${last.spec.author?.user} at ${finishedAt} ${phase === 'Failed' ? 'has failed' : 'had no result'}: ${message}`,
    );
  return 0;
}

/** After a failure, the last row is not the release that runs. */
async function explainFailure(
  context: StackContext,
  releases: readonly Release[],
  operations: readonly StackRelease[],
): Promise<void> {
  const newest = releases.at(-1);
  if (newest?.result !== 'failed') return;
  const live = await liveServices(context);
  const [cause, serving] = [releaseFailure(newest, operations), servingRelease(releases, live)];
  if (cause !== undefined) context.terminal.error(plainText(`Release ${newest.number} has failed: ${cause}.`));
  if (serving !== undefined) context.terminal.error(`Release ${serving.number} is running.`);
}

function explainTraffic(context: StackContext, operations: readonly StackRelease[]): void {
  const { release, traffic } = watchedRelease(operations)?.status ?? {};
  const remedy = traffic?.command === undefined ? '' : ` To return, run "${traffic.command}".`;
  if (traffic !== undefined) context.terminal.error(plainText(`Release ${release} ${trafficText(traffic)}.${remedy}`));
}
