// The code that the runner loads when the first release, copy or image watch appears.

import type { ObjectCache } from '@berth/registry';
import { copyWork } from './copy-work.ts';
import { releaseWork } from './release-work.ts';
import type { StackWork } from './stack-task.ts';
import { trafficWork } from './traffic-work.ts';
import { watchWork } from './watch-work.ts';

export { cleanUpReleases } from './release-work.ts';

export function workIn(cache: ObjectCache, namespace: string): readonly StackWork[] {
  return [releaseWork, trafficWork, copyWork, watchWork].flatMap((workOf) => workOf(cache, namespace));
}
