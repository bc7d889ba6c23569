import { type Labels, type NetworkPolicy, networkSettings, networkSettingsKey, type Pod, resources } from '@berth/api';
import {
  type PolicyCluster,
  type PolicyMode,
  type PolicyPod,
  policyPodOf,
  proxyPeer,
  proxyPodOf,
} from '@berth/api/network-policy';
import { listenPortOf, proxyServices } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';

const { configMaps, namespaces, networkPolicies, nodes, pods } = resources;

/** The inputs of network policies, read from a server's object cache. Replace it when a node's pod CIDR changes. */
export class CachedPolicyCluster implements PolicyCluster {
  readonly #cache: ObjectCache;
  readonly #pods = new WeakMap<Pod, PolicyPod | undefined>();

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  mode(): PolicyMode {
    return networkSettings(this.#cache.of(configMaps).get(networkSettingsKey)).policies;
  }

  policies(namespace?: string): readonly NetworkPolicy[] {
    return this.#cache.of(networkPolicies).list(namespace);
  }

  namespaces(): readonly string[] {
    return this.#cache
      .of(namespaces)
      .list()
      .map(({ metadata }) => metadata.name);
  }

  namespaceLabels(namespace: string): Labels {
    return this.#cache.of(namespaces).get(namespace)?.metadata.labels ?? {};
  }

  podsIn(namespace: string, labels: Labels): readonly PolicyPod[] {
    const found = this.#cache.of(pods).labelled(namespace, labels);
    return [
      ...found.flatMap((pod) => this.podOf(pod) ?? []),
      ...(namespace === proxyPeer.namespace ? this.proxies() : []),
    ];
  }

  podsOn(nodeName: string): readonly PolicyPod[] {
    return this.#cache
      .of(pods)
      .by('node', nodeName)
      .flatMap((pod) => this.podOf(pod) ?? []);
  }

  podOf(pod: Pod): PolicyPod | undefined {
    if (!this.#pods.has(pod)) this.#pods.set(pod, policyPodOf(pod, this.#cache.of(nodes).get(pod.spec.nodeName ?? '')));
    return this.#pods.get(pod);
  }

  proxies(): readonly PolicyPod[] {
    const listeners = [...proxyServices(this.#cache).values()]
      .flatMap(({ spec }) => spec.ports ?? [])
      .flatMap((each) => {
        const listenPort = listenPortOf(each);
        return listenPort === undefined ? [] : { port: each.port, listenPort };
      });
    return this.#cache
      .of(nodes)
      .list()
      .flatMap((node) => proxyPodOf(node, this.#cache.of(pods).by('node', node.metadata.name)) ?? [])
      .map((proxy) => ({ ...proxy, listeners }));
  }
}
