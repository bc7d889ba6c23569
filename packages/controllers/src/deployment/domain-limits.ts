import { domainStepOf, resources } from '@berth/api';
import type { View } from '../controller.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive } from '../pod-state.ts';
import { isUnschedulable } from '../rollout/wait-condition.ts';
import { begunDomains, ofFirstDomain, upgradeDomains } from '../upgrade-domains.ts';
import {
  allSets,
  type DeploymentState,
  guaranteedAvailable,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';

/**
 * For a Deployment that is updated one upgrade domain at a time: how many replicas each old ReplicaSet may lose now.
 * These are the replicas in the first domain that has any, and none while a new replica is unavailable. Undefined if
 * only the rollout bounds apply.
 */
export function domainScaleDownLimits(state: DeploymentState, view: View): ReadonlyMap<string, number> | undefined {
  const { current, deployment, old } = state;
  const domainOf = upgradeDomains(deployment, view, begunDomains(domainStepOf(current)));
  if (domainOf === undefined) return undefined;
  // Ignore pods on a lost node: it is unknown when they will be ready or deleted.
  const activePodsOf = (uid: string) =>
    view
      .of(resources.pods)
      .ownedBy(uid)
      .filter((pod) => isActive(pod) && disconnection(pod) === undefined);
  // Replace the deleted replicas first.
  if (total(allSets(state), specSize) < specReplicasOf(deployment)) return new Map();
  // An unschedulable pod may be waiting for the capacity that an old pod uses.
  const started = activePodsOf(current?.metadata.uid ?? '').filter((pod) => !isUnschedulable(pod));
  if (started.length > guaranteedAvailable(current)) return new Map();
  const replicas = old.flatMap(({ metadata: { name, uid } }) =>
    activePodsOf(uid).map(({ spec }) => ({ set: name, domain: domainOf(spec.nodeName) })),
  );
  const inFirstDomain = ofFirstDomain(replicas, ({ domain }) => domain);
  return new Map([...Map.groupBy(inFirstDomain, ({ set }) => set)].map(([set, { length }]) => [set, length]));
}
