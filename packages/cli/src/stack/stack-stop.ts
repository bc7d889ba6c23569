import { startServices, stopServices } from '@berth/stack';
import type { WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

/** `berth stack stop` */
export async function stopStack(
  given: StackContext,
  names: readonly string[],
  { timeoutSeconds }: Pick<WaitOptions, 'timeoutSeconds'>,
): Promise<number> {
  const client = given.client.withRetries(given.world);
  await stopServices({ ...given, client }, names, { timeoutMs: timeoutSeconds * 1_000 });
  return 0;
}

/** `berth stack start` */
export async function startStack(
  given: StackContext,
  names: readonly string[],
  { timeoutSeconds, wait }: WaitOptions,
): Promise<number> {
  const client = given.client.withRetries(given.world);
  await startServices({ ...given, client }, names, { timeoutMs: timeoutSeconds * 1_000, wait });
  return 0;
}
