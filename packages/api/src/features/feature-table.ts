import type { Node } from '../core/v1/node.ts';
import { buildVersionAnnotation } from '../core/v1/topology-labels.ts';

/** Oldest first. The three commits have the version number 0.1.0, and only the last of them reports a version. */
const releases = ['eb41f69', '0647f38', 'e44af5d', '0.2.0', '0.3.0'] as const;

interface FeatureRow {
  readonly since: (typeof releases)[number];
  readonly needs: 'servers' | 'nodes' | 'both';
  /** What an earlier release does with the objects that use the feature. */
  readonly earlier: 'removes a protection' | 'stops serving' | 'harmless';
}

const features = {
  nodeTasks: { since: '0.2.0', needs: 'both', earlier: 'harmless' },
  routeFilters: { since: '0.2.0', needs: 'both', earlier: 'stops serving' },
} as const satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof features;

/** `version` is what a server or an agent reports, such as `0.2.0+bcc77c2`. Without one, it supports no feature. */
export function supports(version: string | undefined, feature: Feature): boolean {
  const number = /^\d+\.\d+\.\d+/.exec(version ?? '')?.[0];
  const since: string = features[feature].since;
  return (
    number !== undefined && number.localeCompare(since.includes('.') ? since : '0.1.0', 'en', { numeric: true }) >= 0
  );
}

/** The version that the node's agent reported when it last connected. */
export function agentVersion(node: Pick<Node, 'metadata'> | undefined): string | undefined {
  return node?.metadata.annotations?.[buildVersionAnnotation];
}
