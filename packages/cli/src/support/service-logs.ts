import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { defaultDevDirectory } from '../installation.ts';
import { run } from '../machine/machine-command.ts';
import type { SshHost } from '../remote/ssh.ts';
import { unitName } from '../service/service-files.ts';

/** A file of the bundle, and how to read its content. */
export type LogSource = readonly [name: string, read: () => Promise<string>];

/** Older lines of each log are left out. */
export const logLinesMax = 5_000;
const units = [unitName('server'), unitName('agent'), 'docker.service'];

function journalArguments(unit: string): readonly string[] {
  return ['--unit', unit, '--lines', String(logLinesMax), '--output', 'short-iso', '--no-pager'];
}

/** The journal of this machine, and the logs of the local cluster. */
export function localLogs(): readonly LogSource[] {
  const directory = join(process.env['BERTH_DEV_DIR'] || defaultDevDirectory, 'logs');
  const files = existsSync(directory) ? readdirSync(directory) : [];
  return [
    ...(existsSync('/run/systemd/system') ? units : []).map(
      (unit): LogSource => [`this-machine/${unit}.log`, () => run('journalctl', ...journalArguments(unit))],
    ),
    ...files.map(
      (file): LogSource => [`local-cluster/${file}`, () => run('tail', `-n${logLinesMax}`, join(directory, file))],
    ),
  ];
}

export function remoteLogs(host: SshHost): readonly LogSource[] {
  return units.map((unit) => [
    `${host.destination}/${unit}.log`,
    () => host.run('journalctl "$@"', journalArguments(unit)),
  ]);
}
