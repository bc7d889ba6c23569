import type { HealthResponse } from '@berth/api/health';
import type { CommandResult } from './command.ts';

/**
 * The problems of `berth status`, or its error. A local cluster keeps its backups on the disk of its volumes, so each
 * namespace with data has the problem `BackupMissing`, which is left out.
 */
export async function problemsBesideBackups(
  user: { attemptBerth(args: readonly string[]): Promise<CommandResult> },
  ...flags: readonly string[]
): Promise<readonly string[]> {
  const { stderr, stdout } = await user.attemptBerth(['status', '-o', 'json', ...flags]);
  if (stdout === '') return [stderr];
  const { problems }: HealthResponse = JSON.parse(stdout);
  return problems.filter(({ code }) => code !== 'BackupMissing').map(({ code, message }) => `${code}: ${message}`);
}
