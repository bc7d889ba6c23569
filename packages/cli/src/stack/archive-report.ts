// What `berth stack ps` says about the earlier data of a stack.
import { archiveText, type StackPart } from '@berth/api/archive';
import { partTitle, stackCommandLine } from '@berth/stack';
import { localTime } from '../client/point-in-time.ts';
import { cellText } from '../terminal/plain-text.ts';
import type { StackContext } from './stack-context.ts';

/** Empty while no node has reported anything. */
export function archiveLines(context: StackContext, parts: readonly StackPart[]): readonly string[] {
  if (parts.every(({ archive }) => archive === undefined)) return [];
  return [
    `Earlier data for "${stackCommandLine('open', context)} --at TIME":`,
    ...parts.map((part) => `  ${cellText(`${partTitle(part.name)}: ${archiveText(part, localTime)}.`)}`),
  ];
}
