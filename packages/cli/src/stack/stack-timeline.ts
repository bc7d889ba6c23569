import { formatDuration } from '@berth/api';
import { readTimeline, type TimelineEntry } from '@berth/stack';
import { localTime } from '../client/point-in-time.ts';
import { rangeOf, type TimeFlags } from '../client/time-range.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { cellText } from '../terminal/plain-text.ts';
import { formatTable } from '../terminal/table.ts';
import { deployedServices } from './deployed-services.ts';
import type { StackContext } from './stack-context.ts';

const marks: Readonly<Record<TimelineEntry['severity'], string>> = { info: '', warning: '!', critical: '!!' };

/** `berth stack timeline`. The exit code is 1 if a source could not be read. */
export async function showTimeline(context: StackContext, flags: OutputFlags & TimeFlags): Promise<number> {
  const { terminal, world } = context;
  const timeline = await readTimeline(context, rangeOf(flags, world.clock.wallMs()));
  const { entries, gaps, since, until } = timeline;
  // This fails if the stack does not exist, or the user has no access to it.
  if (entries.length === 0) await deployedServices(context);
  const isIncomplete = gaps.some(({ kind }) => kind === 'failed');
  if (flags.output === 'json') printJson(terminal, timeline);
  else if (entries.length > 0)
    for (const line of formatTable([['TIME', 'FOR', '', 'KIND', 'WHAT'], ...entries.map(rowOf)])) terminal.line(line);
  else
    terminal.error(
      `${isIncomplete ? 'The sources that could be read have nothing' : 'Nothing was recorded'} from ${localTime(since)} to ${localTime(until)}.`,
    );
  for (const { text } of gaps) terminal.error(`Warning: ${cellText(text)}`);
  return isIncomplete ? 1 : 0;
}

function rowOf({ count, endTime, kind, severity, text, time }: TimelineEntry): readonly string[] {
  const duration = endTime === undefined ? '-' : formatDuration(Date.parse(endTime) - Date.parse(time));
  const what = count === 1 ? text : `${count} times, last: ${text}`;
  return [localTime(time), duration, marks[severity], kind, cellText(what)];
}
