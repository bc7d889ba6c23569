import { existsSync, readFileSync } from 'node:fs';
import { runProgram } from './package-file.ts';

export interface RebootOptions {
  /** A program that reboots the machine. */
  readonly command?: string | undefined;
  /** The node asks for a reboot while this file exists. */
  readonly requiredFile?: string | undefined;
}

export interface HostReboot {
  isRequired(): boolean;
  /** Changes with every boot. */
  bootId(): string;
  begin(): Promise<unknown>;
}

/**
 * Returns undefined if the agent must not reboot its machine. Only the systemd service has a default command, because
 * the nodes of a local cluster share the user's machine.
 */
export function hostReboot({ command, requiredFile }: RebootOptions): HostReboot | undefined {
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8').trim() : '');
  if (command === undefined && !/\/berth-agent\.service$/m.test(read('/proc/self/cgroup'))) return undefined;
  return {
    isRequired: () => requiredFile !== undefined && existsSync(requiredFile),
    // A system container keeps the kernel's boot ID, but its first process has a new start time.
    bootId: () =>
      `${read('/proc/sys/kernel/random/boot_id')}/${read('/proc/1/stat').split(') ').at(-1)?.split(' ')[19]}`,
    begin: () => (command === undefined ? runProgram('systemctl', ['reboot']) : runProgram(command, [])),
  };
}
