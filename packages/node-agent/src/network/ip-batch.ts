import type { HostCommands } from '../host/host-commands.ts';

export type Commands = Pick<HostCommands, 'run'>;

/** Runs `ip` or `bridge` once for all lines. With -force, one rejected line does not block the others. */
export async function runBatch(
  commands: Commands,
  lines: readonly string[],
  program: 'ip' | 'bridge' = 'ip',
): Promise<void> {
  if (lines.length > 0) await commands.run(program, ['-force', '-batch', '-'], `${lines.join('\n')}\n`);
}
