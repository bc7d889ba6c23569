import { type LiveService, liveServices, missingStack } from '@berth/stack';
import type { StackContext } from './stack-context.ts';

export async function deployedServices(context: StackContext): Promise<ReadonlyMap<string, LiveService>> {
  const live = await liveServices(context);
  if (live.size === 0) throw missingStack(context);
  return live;
}
