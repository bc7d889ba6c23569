import { parseDurationMs } from '@berth/api/basics';
import type { Command } from 'commander';
import { parsePastTime } from '../client/point-in-time.ts';

/** The same times select requests, log lines and the entries of a timeline. `things` names them in the help. */
export function withTimeFlags(command: Command, things: string): Command {
  return command
    .option('--since <time>', `only ${things} since this time, e.g. 2h, 02:13 or "2026-03-29 02:13"`, rangeTime)
    .option('--until <time>', `only ${things} before this time`, rangeTime);
}

/** A duration stays one, so that a server can subtract it from its own time. */
function rangeTime(text: string): string {
  const ago = text.replace(/^-/, '');
  if (parseDurationMs(ago) !== undefined) return ago;
  const time = /^\d{4}-\d\d-\d\d$/.test(text) ? `${text} 00:00` : text;
  return parsePastTime(time, Date.now(), 'a time such as 2h, 02:13 or "2026-03-29 02:13"');
}

/** The parser of `--at` for the data of a stack. It takes the times of `--since`, and gives milliseconds. */
export function momentFlag(text: string): number {
  const time = rangeTime(text);
  const agoMs = parseDurationMs(time);
  return Math.floor(agoMs === undefined ? Date.parse(time) : Date.now() - agoMs);
}

/** The parser of `--at` for the restore of a backup. */
export function logEndFlag(text: string): string {
  return text === 'backup' || text === 'end' ? text : new Date(momentFlag(text)).toISOString();
}
