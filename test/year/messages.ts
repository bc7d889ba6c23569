// What the operator reads in Berth's messages.

import type { Result } from './operator.ts';

/** The first quoted `berth` command in the message, from the first match of `topic` on. */
export function remedyIn(message: string, topic: RegExp): string {
  const start = message.search(topic);
  const command = start < 0 ? undefined : /(["`])(berth [^\n]+?)\1/.exec(message.slice(start))?.[2];
  if (command === undefined) throw new Error(`expected a command after ${topic}, but the message is:\n${message}`);
  return command;
}

/** The time to which a command says that the data will return, in milliseconds since 1970. */
export function announcedTimeMs(message: string): number | undefined {
  const match = /All writes since (\S+) are set aside|This restores the state of (\S+)/.exec(message);
  return match === null ? undefined : Date.parse(match[1] ?? match[2] ?? '');
}

export function expectRefusal({ code, command, output }: Result, reason: RegExp): void {
  if (code === 0 || !reason.test(output))
    throw new Error(`${command} exited with ${code}; expected a refusal that matches ${reason}`);
}
