import { resources } from '@berth/api';
import type { View } from '../controller.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isActive } from '../pod-state.ts';
import { fitsNowhere } from '../release/copy-wait.ts';
import { ofFirstDomain, upgradeDomains } from '../upgrade-domains.ts';
import { allSets, type Family, specSize, surelyAvailable, total, wantedReplicas } from './family.ts';

/**
 * How many copies of each old set may go now, where a Deployment is updated domain by domain: those of the first domain that has any, and none while a new copy
 * is not well. Undefined: the bounds alone count.
 */
export function domainTurn(family: Family, view: View): ReadonlyMap<string, number> | undefined {
  const { current, deployment, old } = family;
  const domainOf = upgradeDomains(deployment, view);
  if (domainOf === undefined) return undefined;
  // Pods of a lost node belong to no turn: nobody knows when they will be ready or gone.
  const copiesOf = (uid: string) =>
    view
      .of(resources.pods)
      .ownedBy(uid)
      .filter((pod) => isActive(pod) && disconnection(pod) === undefined);
  // What has gone is to be replaced first.
  if (total(allSets(family), specSize) < wantedReplicas(deployment)) return new Map();
  // One that fits nowhere may be waiting for the room of an old one.
  const started = copiesOf(current?.metadata.uid ?? '').filter((pod) => !fitsNowhere(pod));
  if (started.length > surelyAvailable(current)) return new Map();
  const copies = old.flatMap(({ metadata: { name, uid } }) =>
    copiesOf(uid).map(({ spec }) => ({ set: name, domain: domainOf(spec.nodeName) })),
  );
  const turn = ofFirstDomain(copies, ({ domain }) => domain);
  return new Map([...Map.groupBy(turn, ({ set }) => set)].map(([set, { length }]) => [set, length]));
}
