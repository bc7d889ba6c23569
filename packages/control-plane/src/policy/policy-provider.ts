import { isDeepStrictEqual } from 'node:util';
import { type Node, networkSettingsKey, type Pod, resources, type Service } from '@berth/api';
import { proxyStatusAnnotation } from '@berth/api/ingress';
import {
  PolicyResolver,
  type PolicySection,
  type PolicySectionEntry,
  policySection,
  proxyPeer,
} from '@berth/api/network-policy';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { SectionProvider } from '../sections/section-provider.ts';
import { CachedPolicyCluster } from './cached-policy-cluster.ts';

const { configMaps, namespaces, networkPolicies, nodes, pods } = resources;
const noEntries: PolicySection = new Map();

/** Sends each node the policies of its pods. A change of a pod, policy or namespace rebuilds only the sections that it affects. */
export class PolicyProvider implements SectionProvider<PolicySectionEntry> {
  readonly followsPods: { readonly whileAny: readonly string[] } = { whileAny: [networkPolicies.resource] };
  readonly section: typeof policySection = policySection;
  readonly #cache: ObjectCache;
  readonly #sections = new Map<string, PolicySection>();
  #cluster: CachedPolicyCluster;
  #resolver: PolicyResolver;
  /** Whether the last section announced enforced policies, so that new pods wait for their entries. */
  #podsWait = false;
  /** Whether the current resolver has built sections with policies. */
  #hasPolicies = false;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
    this.#cluster = new CachedPolicyCluster(cache);
    this.#resolver = new PolicyResolver(this.#cluster);
  }

  concerns(change: ObjectChange): boolean {
    const { after, before, key, resource } = change;
    if (resource !== networkPolicies.resource && this.#cluster.policies().length === 0) return false;
    if (resource === pods.resource) return this.#podChanged(change);
    // Other changes are not followed while there is no policy, and every node must learn of the first and the last.
    if (resource === networkPolicies.resource && this.#hasPolicies && this.#cluster.policies().length > 0)
      return this.#rebuild(this.#resolver.policyChanged(key.slice(0, key.indexOf('/'))));
    if (resource === namespaces.resource && key !== proxyPeer.namespace) {
      const [old, now] = [before, after].map((namespace) => namespace && (namespace.metadata.labels ?? {}));
      return this.#rebuild(this.#resolver.namespaceChanged(old, now));
    }
    if (!changesAllSections(change, this.#cache)) return false;
    this.#cluster = new CachedPolicyCluster(this.#cache);
    this.#resolver = new PolicyResolver(this.#cluster);
    this.#sections.clear();
    this.#hasPolicies = false;
    return true;
  }

  /** A node that knows of no enforced policy starts pods at once, so it must learn of the first one before them. */
  isUrgent({ resource }: ObjectChange): boolean {
    return !this.#podsWait && (resource === networkPolicies.resource || resource === configMaps.resource);
  }

  build(): (nodeName: string) => PolicySection {
    this.#hasPolicies = this.#cluster.policies().length > 0;
    this.#podsWait = this.#hasPolicies && this.#cluster.mode() === 'enforce';
    if (!this.#hasPolicies) return () => noEntries;
    return (nodeName) => {
      const section = this.#sections.get(nodeName) ?? this.#resolver.sectionOf(nodeName);
      this.#sections.set(nodeName, section);
      return section;
    };
  }

  #podChanged(change: ObjectChange): boolean {
    const [before, after] = [change.before, change.after].map(
      (pod) => pod && this.#cluster.podOf(pod as unknown as Pod),
    );
    if (isDeepStrictEqual(before, after)) return false;
    const states = [before, after].filter((state) => state !== undefined);
    return this.#rebuild(this.#resolver.podChanged(states));
  }

  #rebuild(nodeNames: ReadonlySet<string>): boolean {
    for (const nodeName of nodeNames) this.#sections.delete(nodeName);
    return nodeNames.size > 0;
  }
}

function changesAllSections({ resource, key, before, after }: ObjectChange, cache: ObjectCache): boolean {
  switch (resource) {
    case networkPolicies.resource:
      return true;
    case configMaps.resource:
      return key === networkSettingsKey;
    case namespaces.resource:
      return !isDeepStrictEqual(before?.metadata.labels, after?.metadata.labels);
    case nodes.resource: {
      const [old, now] = [before, after].map((node) => [
        (node as Node | undefined)?.spec.podCIDR,
        node?.metadata.annotations?.[proxyStatusAnnotation] !== undefined,
      ]);
      // The pod CIDR matters only for the addresses of the node's pods and of its proxy, and a new node has neither.
      const hasAddresses = old?.[1] === true || now?.[1] === true || cache.of(pods).by('node', key).length > 0;
      return hasAddresses && !isDeepStrictEqual(old, now);
    }
    case resources.services.resource: {
      const [old, now] = [before, after].map((service) => (service as Service | undefined)?.spec.ports);
      return key.startsWith(`${proxyPeer.namespace}/`) && !isDeepStrictEqual(old, now);
    }
    default:
      return false;
  }
}
