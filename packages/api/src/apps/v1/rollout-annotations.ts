import type { FaultList } from '../../errors/fault-list.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { checkAutoRollback } from './auto-rollback.ts';
import { checkUpgradeDomains } from './upgrade-domains.ts';

/** What a Deployment, StatefulSet or DaemonSet says about its rollouts. */
export function checkRolloutAnnotations(metadata: ObjectMeta, faults: FaultList, old?: ObjectMeta): void {
  checkAutoRollback(metadata, faults, old);
  checkUpgradeDomains(metadata, faults, old);
}
