import type { View } from '@berth/controllers';
import type { ApiServers, LoopCache, LoopRegistry, NodeSessions, PodUsages } from './loop-ports.ts';

export interface ClusterViewOptions {
  readonly cache: LoopCache;
  readonly registry: Pick<LoopRegistry, 'kinds'>;
  readonly sessions: NodeSessions;
  readonly apiServers: ApiServers;
  readonly serverNames?: View['serverNames'];
  readonly podUsage: PodUsages;
  readonly readings: View['metrics'];
  readonly proxyDemand?: View['proxyDemand'];
  readonly extensionContent?: View['extensionContent'];
  readonly canaries?: Pick<View, 'hasModelledNodes' | 'hasReflinks' | 'revisionTraffic'>;
}

/** The view for the control loops. Reconciliation is synchronous, so everything that it reads is from one revision. */
export function clusterView(options: ClusterViewOptions): View {
  const { apiServers, cache, extensionContent, podUsage, readings, registry, sessions } = options;
  return {
    of: cache.of.bind(cache),
    kinds: () => registry.kinds.all,
    dependents: (uid) => [...cache.dependentsOf(uid)].sort((left, right) => (left.resource < right.resource ? -1 : 1)),
    nodeSession: (nodeName) => sessions.get(nodeName),
    nodeSessionsVersion: () => sessions.version,
    agentsConnectedSinceMs: () => sessions.connectedSinceMs,
    apiServers,
    serverNames: options.serverNames ?? (() => []),
    podUsage,
    ...options.canaries,
    metrics: readings,
    proxyDemand: options.proxyDemand,
    extensionContent: extensionContent ?? (() => ({ remaining: [], unavailable: [], failures: [] })),
  };
}
