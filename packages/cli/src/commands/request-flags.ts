import { parseDurationMs } from '@berth/api/basics';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { wholeNumber } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';
import { withTimeFlags } from './time-flags.ts';

/** The flags of `berth stack requests` and `berth network requests`. */
export function withRequestFlags(command: Command): Command {
  const ofRecords = ['follow', 'tail'];
  const filters = ['since', 'until', 'status', 'host', 'path', 'client', 'slower'];
  withJsonFlag(command)
    .addOption(new Option('-f, --follow', 'keep printing new requests').conflicts('until'))
    .option('--tail <count>', 'number of latest requests to print; default: 100, or all with --since', wholeNumber);
  return withTimeFlags(command, 'requests')
    .option('--status <statuses>', 'only these statuses or classes, e.g. 404 or 4xx,5xx')
    .option('--host <pattern>', 'only this host name; * stands for any text')
    .option('--path <pattern>', 'only this path; * stands for any text, e.g. "/api/*"')
    .option('--client <address>', 'only this address or range')
    .option('--slower <duration>', 'only requests that took at least this long, e.g. 500ms', durationMs)
    .addOption(
      new Option('--summary', 'count by release, path, reason and client; default: the last 24 hours').conflicts(
        ofRecords,
      ),
    )
    .addOption(
      new Option('--pages', 'list the usual pages of each host').conflicts([...ofRecords, ...filters, 'summary']),
    );
}

function durationMs(text: string): number {
  const value = parseDurationMs(text);
  if (value === undefined) throw new InvalidArgumentError(`expected a duration such as 500ms or 2s, got "${text}"`);
  return Math.ceil(value);
}
