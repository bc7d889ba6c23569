import type { Cluster } from '../../cluster/cluster.ts';
import type { UsageFilter, UsageTest } from '../rule.ts';
import { volumeBinding } from './volume-binding.ts';

/**
 * Enforces each CSI driver's volume limit for a node. A volume that pods share counts once. An unprovisioned volume
 * needs a node with its driver, because the pod is bound first. A provisioner that no node has may not be a CSI driver,
 * and imposes no limit.
 */
export const nodeVolumeLimits: UsageFilter = {
  name: 'NodeVolumeLimits',
  scope: 'usage',
  key: volumeBinding.key,
  prepare: ({
    cluster,
    subject: {
      spec,
      labels: { namespace },
    },
  }) => {
    const byDriver = Map.groupBy(new Set(spec.claims), (name) => cluster.claims.find(namespace, name)?.driver ?? '');
    const tests = [...byDriver].flatMap(([driver, names]) => driverTest(cluster, driver, namespace, names) ?? []);
    if (tests.length === 0) return undefined;
    return {
      admits: (slot) => tests.every((test) => test.admits(slot)),
      explain: (slot, sink) => tests.find((test) => !test.admits(slot))?.explain(slot, sink),
    };
  },
};

function driverTest(
  { claims, drivers, nodes }: Cluster,
  driver: string,
  namespace: string,
  names: readonly string[],
): UsageTest | undefined {
  const limits = drivers.limitsOf(driver);
  const needsDriver = names.some((name) => claims.find(namespace, name)?.needsDriver);
  if (limits === undefined && !needsDriver) return undefined;
  const limitOf = (slot: number): number | undefined => limits?.get(nodes.facts[slot]?.name ?? '');
  const areProvisioned = names.every((name) => claims.find(namespace, name)?.state === 'bound');
  return {
    admits(slot) {
      const limit = limitOf(slot);
      if (limit === undefined) return areProvisioned && !needsDriver;
      if (limit === Number.POSITIVE_INFINITY) return true;
      const there = [...drivers.usedOn(slot)].filter((use) => claims.find(use.namespace, use.name)?.driver === driver);
      const added = names.filter((name) => !there.some((use) => use.namespace === namespace && use.name === name));
      return added.length === 0 || there.length + added.length <= limit;
    },
    explain(slot, sink) {
      if (limitOf(slot) === undefined) sink.add(`node(s) didn't have the storage driver ${driver}`, 'nothing');
      else sink.add('node(s) exceed max volume count', 'pods');
    },
  };
}
