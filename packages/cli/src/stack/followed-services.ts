import { startDependencies } from '@berth/api';
import { dependencyOf, templateOf } from '@berth/compose';
import type { FollowedService, LiveService } from '@berth/stack';
import { rollOut } from './rollout.ts';
import { exitCodes, reportRollout, type WaitOptions } from './rollout-report.ts';
import type { StackContext } from './stack-context.ts';

export function followed({ workload }: LiveService): FollowedService & Pick<LiveService, 'workload'> {
  const waitsFor = startDependencies(templateOf(workload)).map((each) => dependencyOf(each, each.name));
  return { name: workload.metadata.name ?? '', workload, waitsFor };
}

export async function awaitServices(
  context: StackContext,
  services: readonly FollowedService[],
  options: WaitOptions,
): Promise<number> {
  if (!options.wait) return exitCodes.ready;
  const result = await rollOut(context, services, { timeoutMs: options.timeoutSeconds * 1_000 });
  return await reportRollout(context, result, options);
}
