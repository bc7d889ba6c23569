import { resources } from '@berth/api';
import { usesHostDirectory } from '@berth/api/backup';
import type { View } from '../controller.ts';
import { isFinished } from '../pod-state.ts';
import { hasStarted, type Member, podsOf } from './restore-member.ts';

/** Only the lock of a claim keeps a pod stopped, so each pod that uses a directory needs a claim among the `members`. */
export function hostDirectoryObstacle(
  { claim, location, source: { hostDirectories = [] } }: Member,
  members: readonly Member[],
  view: View,
): string | undefined {
  for (const { path } of hostDirectories) {
    const locked = podsOf(members, view);
    const other = view
      .of(resources.pods)
      .list()
      .filter((pod) => pod.spec.nodeName === location.nodeName && hasStarted(pod) && !isFinished(pod))
      .find((pod) => !locked.includes(pod) && usesHostDirectory(pod, claim.metadata.namespace ?? '', path));
    if (other !== undefined)
      return `pod ${other.metadata.namespace}/${other.metadata.name} also mounts ${path}, and has no claim in this restore: stop its workload first, and repeat the restore`;
  }
  return undefined;
}
