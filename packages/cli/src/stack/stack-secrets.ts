// Masks the lines that the command quotes from a stack's programs. `stack logs`, `exec` and `run` mask nothing.
import { masked } from '@berth/api';
import { clusterSecrets } from '@berth/stack';
import type { StackContext } from './stack-context.ts';

/** Masks what the cluster and the checkout have. Lines are left out if the secrets cannot be read. */
export async function maskedLines(context: StackContext, lines: readonly string[]): Promise<readonly string[]> {
  if (lines.length === 0) return lines;
  const { checkout, client, world } = context;
  const isLiteral = checkout?.isLiteral;
  const isPublic = isLiteral && ((name: string, text: string) => isLiteral({ kind: 'variable', name, text }));
  try {
    const stored = await clusterSecrets({ ...context, client: client.withRetries(world) }, isPublic);
    const secrets = [...stored, ...(checkout?.secrets ?? [])];
    return lines.map((line) => masked(line, secrets));
  } catch (error) {
    return [`the output is not shown, because the secrets to mask cannot be read: ${(error as Error).message}`];
  }
}
