// `berth backup verify --start`.

import { given } from '@berth/api';
import type { BackupContents } from '@berth/api/backup';
import { logProofOf, type StackCopy, stackLabel } from '@berth/api/stack';
import { podOf } from '@berth/client';
import { hasNamespace } from '@berth/stack';
import { followCopy, reportVerdict, suggestKeeping } from '../stack/copy-display.ts';
import { exitCodes } from '../stack/rollout-report.ts';
import type { StackContext } from '../stack/stack-context.ts';
import { startCopy } from '../stack/stack-copies.ts';
import { type Selection, storedPath } from './backups.ts';

export interface ProofFlags extends Selection {
  readonly acceptLoss?: readonly string[];
  readonly keep?: boolean;
  readonly timeout?: number;
}

/** Starts each stack of the namespace from the backup, one after another. The worst verdict gives the exit code. */
export async function proveBackup(
  { client, terminal, world }: Pick<StackContext, 'client' | 'terminal' | 'world'>,
  backup: string,
  { acceptLoss: acceptedLosses = [], keep = false, namespace, target, timeout }: ProofFlags,
): Promise<number> {
  if (namespace === undefined) throw new Error('--start needs the stack: pass -n NAME');
  terminal.status('reading the backup');
  const path = `${storedPath(namespace, backup)}/restore`;
  const { objects } = await client.json<BackupContents>({ method: 'POST', path, query: { target } });
  const stacks = [
    ...new Set(objects.flatMap((each) => (podOf(each) && each.metadata.labels?.[stackLabel]) || [])),
  ].sort();
  if (stacks.length === 0)
    throw new Error(`the backup has no Compose stack in the namespace ${namespace}. Omit --start to compare its files`);
  if (!(await hasNamespace({ client, namespace })))
    throw new Error(
      `--start needs the namespace ${namespace}, which no longer exists. Restore the backup with --into instead`,
    );
  const codes: number[] = [];
  for (const stack of stacks) {
    const context = { client: client.withRetries(world), namespace, stack, terminal, world };
    const limit = timeout !== undefined && { timeoutSeconds: Math.ceil(timeout) };
    const first = await startCopy(context, {
      purpose: 'Proof',
      data: { backup, target },
      acceptedLosses,
      keep,
      ...limit,
    });
    terminal.line(`Starting ${stack} from the backup ${backup} in ${first.metadata.name}, a sealed copy`);
    const { code, copy } = await followProof(context, first, `The backup ${backup}`, `: ${stack} starts from it`);
    codes.push(code);
    if (copy !== undefined) codes.push(await proveLog(context, copy));
  }
  return codes.includes(exitCodes.failed) ? exitCodes.failed : Math.max(...codes);
}

/** Recovers from the backup before to a moment between the two, if PostgreSQL's archived log leads there. */
async function proveLog(context: StackContext, proof: StackCopy): Promise<number> {
  const next = logProofOf(proof);
  if (next?.data === undefined) return exitCodes.ready;
  const { acceptedLosses = [], data, keep = false, timeoutSeconds } = next;
  const first = await startCopy(context, {
    purpose: 'Proof',
    data,
    acceptedLosses,
    keep,
    ...given({ timeoutSeconds }),
  });
  context.terminal.line(
    `Recovering to ${data.at} from the backup ${data.backup} and the log in ${first.metadata.name}`,
  );
  return (await followProof(context, first, 'The archived log')).code;
}

/** `subject` begins the sentence of each verdict, and `detail` ends that of a passed proof. */
async function followProof(
  context: StackContext,
  first: StackCopy,
  subject: string,
  detail = '',
): Promise<{ readonly code: number; readonly copy: StackCopy | undefined }> {
  const copy = await followCopy(context, first, 'The proof ends, and its copy is deleted.');
  const words = { Failed: `${subject} has failed its proof`, Inconclusive: `${subject} is not proven` };
  const code = await reportVerdict(context, copy, words);
  if (copy?.status?.phase === 'Passed') context.terminal.line(`${subject} is proven${detail}.`);
  else if (copy !== undefined) suggestKeeping(context, copy);
  return { code, copy };
}
