// Which releases can change the data of their stack, and therefore take snapshots where those are cheap.
import { deepEqual } from '@berth/api';
import { serviceState } from '../cluster/service-state.ts';
import type { StackService } from '../convert/stack.ts';
import { templateOf } from '../convert/workload-template.ts';
import { previous, writtenData } from '../planning/stack-transition.ts';
import type { ReleaseRequest } from './release-request.ts';
import { imagesOf, isStartedBy } from './safe-reverts.ts';

/** Whether a deploy runs a migration, or changes the image of a service that writes data. */
export function wantsSnapshots(request: ReleaseRequest): boolean {
  const { plan } = request;
  if (plan.skipsSnapshots || plan.returnsData || plan.returnsTo !== undefined) return false;
  const isRisky = ({ workload }: StackService): boolean => {
    const live = plan.live.get(workload.metadata.name ?? '');
    if (workload.kind === 'Job' || (live && serviceState(live.workload, live.pods).isCompleted)) return true;
    const earlier = previous(workload, plan);
    const hasOtherImage = !earlier || !deepEqual(imagesOf(templateOf(earlier)), imagesOf(templateOf(workload)));
    return hasOtherImage && writtenData(workload).length > 0;
  };
  return plan.services.some((each) => isStartedBy(request, each) && isRisky(each));
}
