import { resources } from '@berth/api';
import type { View } from '../controller.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive } from '../pod-state.ts';
import { fitsNowhere } from '../release/copy-wait.ts';
import { ofFirstDomain, upgradeDomains } from '../upgrade-domains.ts';
import { allSets, type Family, specSize, surelyAvailable, total, wantedReplicas } from './family.ts';

/**
 * For a Deployment that is updated one upgrade domain at a time: how many replicas each old ReplicaSet may lose now.
 * These are the replicas in the first domain that has any, and none while a new replica is unavailable. Undefined if
 * only the rollout bounds apply.
 */
export function domainTurn(family: Family, view: View): ReadonlyMap<string, number> | undefined {
  const { current, deployment, old } = family;
  const domainOf = upgradeDomains(deployment, view);
  if (domainOf === undefined) return undefined;
  // Ignore pods on a lost node: it is unknown when they will be ready or deleted.
  const copiesOf = (uid: string) =>
    view
      .of(resources.pods)
      .ownedBy(uid)
      .filter((pod) => isActive(pod) && disconnection(pod) === undefined);
  // Replace the deleted replicas first.
  if (total(allSets(family), specSize) < wantedReplicas(deployment)) return new Map();
  // An unschedulable pod may be waiting for the capacity that an old pod uses.
  const started = copiesOf(current?.metadata.uid ?? '').filter((pod) => !fitsNowhere(pod));
  if (started.length > surelyAvailable(current)) return new Map();
  const copies = old.flatMap(({ metadata: { name, uid } }) =>
    copiesOf(uid).map(({ spec }) => ({ set: name, domain: domainOf(spec.nodeName) })),
  );
  const turn = ofFirstDomain(copies, ({ domain }) => domain);
  return new Map([...Map.groupBy(turn, ({ set }) => set)].map(([set, { length }]) => [set, length]));
}
