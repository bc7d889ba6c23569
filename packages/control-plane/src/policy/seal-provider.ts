import { isSealed, type Namespace, type Pod, resources, type SealEntry, sealSection } from '@berth/api';
import { policyPodOf } from '@berth/api/network-policy';
import type { ObjectChange } from '@berth/registry';
import type { SectionContext, SectionProvider } from '../sections/section-provider.ts';

const { namespaces, nodes, pods } = resources;
const noEntries: ReadonlyMap<string, SealEntry> = new Map();

/** Sends each node the addresses that its sealed pods may reach. It follows pods only while a namespace is sealed. */
export function sealProvider({
  cache,
  invalidate,
}: Pick<SectionContext, 'cache' | 'invalidate'>): SectionProvider<SealEntry> {
  let following: Disposable | undefined;
  const placeOf = (pod: Pod | undefined) => pod && policyPodOf(pod, cache.of(nodes).get(pod.spec.nodeName ?? ''));
  const podChanged = ({ after, before, key }: ObjectChange): void => {
    if (!isSealed(cache.of(namespaces).get(key.slice(0, key.indexOf('/'))))) return;
    const [old, now] = [before, after].map((pod) => placeOf(pod as Pod | undefined));
    if (old?.address !== now?.address || old?.nodeName !== now?.nodeName) invalidate();
  };
  const stopFollowing = (): void => {
    following?.[Symbol.dispose]();
    following = undefined;
  };
  return {
    section: sealSection,
    [Symbol.dispose]: stopFollowing,
    concerns: ({ after, before, resource }) =>
      resource === namespaces.resource && [before, after].some((each) => isSealed(each as Namespace | undefined)),
    build() {
      const sealed = cache.of(namespaces).list().filter(isSealed);
      if (sealed.length === 0) stopFollowing();
      else following ??= cache.onChange(podChanged, { resources: [pods.resource] });
      const sections = new Map<string, Map<string, SealEntry>>();
      for (const { metadata } of sealed) {
        const members = cache
          .of(pods)
          .list(metadata.name)
          .flatMap((pod) => placeOf(pod) ?? []);
        const addresses = members.flatMap(({ address }) => address || []).sort();
        for (const { nodeName } of members)
          sections.set(nodeName, (sections.get(nodeName) ?? new Map()).set(metadata.uid, addresses));
      }
      return (nodeName) => sections.get(nodeName) ?? noEntries;
    },
  };
}
