/** Servers up to 0.3.0 recognize a reboot by this progress. */
export const rebootingMessage = 'rebooting';

/** Machines up to 0.3.0 do not report the kind of their task. */
export function taskKindIn(message: string): 'reboot' | 'upgrade' {
  return message === rebootingMessage ? 'reboot' : 'upgrade';
}
