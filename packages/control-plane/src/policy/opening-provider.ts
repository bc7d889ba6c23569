import { deepEqual, isIpv4, resources, type SealOpenings, sealOpeningSection } from '@berth/api';
import { proxyPodOf } from '@berth/api/network-policy';
import { copyNamespace, type StackCopy } from '@berth/api/stack';
import type { SectionContext, SectionProvider } from '../sections/section-provider.ts';

const { nodes, services, stackCopies } = resources;

const stateOf = (copy: StackCopy | undefined) => (copy?.status?.preview?.isPrepared ? copy.status.preview : undefined);

/** Tells the nodes what the seal of each prepared preview lets through. */
export function sealOpeningProvider({ cache }: Pick<SectionContext, 'cache'>): SectionProvider<SealOpenings> {
  let isUsed = false;
  return {
    section: sealOpeningSection,
    concerns: ({ after, before, resource }) =>
      resource === stackCopies.resource
        ? !deepEqual(stateOf(before as StackCopy | undefined), stateOf(after as StackCopy | undefined))
        : isUsed && (resource === nodes.resource || resource === services.resource),
    // A service may need its destinations at its start, and must have lost them when it next sees the real data.
    isUrgent: ({ resource }) => resource === stackCopies.resource,
    build() {
      const previews = cache.of(stackCopies).list().filter(stateOf);
      isUsed = previews.length > 0;
      const all = isUsed ? cache.of(nodes).list() : [];
      const proxies = all.flatMap(
        (node) => proxyPodOf(node, cache.of(resources.pods).by('node', node.metadata.name))?.address ?? [],
      );
      const balanced = (isUsed ? cache.of(services).list() : []).flatMap(({ spec, status }) => [
        ...(spec.externalIPs ?? []),
        ...(status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []),
      ]);
      const machines = all.flatMap(({ status }) => status?.addresses ?? []).map(({ address }) => address);
      const clusterAddresses = [...new Set([...machines, ...balanced])].filter(isIpv4).sort();
      const entries = new Map(
        previews.flatMap((copy) => {
          const namespace = cache.of(resources.namespaces).get(copyNamespace(copy));
          return namespace
            ? [[namespace.metadata.uid, { proxies, allowed: stateOf(copy)?.allowed ?? {}, clusterAddresses }] as const]
            : [];
        }),
      );
      return () => entries;
    },
  };
}
