import { type LiveService, liveServices } from '@berth/compose';
import type { StackContext } from './stack-context.ts';

export async function deployedServices(context: StackContext): Promise<ReadonlyMap<string, LiveService>> {
  const live = await liveServices(context);
  if (live.size === 0) throw new Error(`there is no stack ${context.stack} in the namespace ${context.namespace}`);
  return live;
}
