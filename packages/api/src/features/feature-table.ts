import type { Node } from '../core/v1/node.ts';
import { buildVersionAnnotation } from '../core/v1/topology-labels.ts';
import { isVersionAtLeast } from '../text/version-number.ts';

interface FeatureRow {
  readonly title: string;
  /** Later than `minimumVersion`, because every machine has the features of that release. */
  readonly since: string;
  readonly needs: 'servers' | 'nodes' | 'both';
  /** What the previous release does with the objects that use the feature. `usedBy` in the controllers finds them. */
  readonly earlier: 'removes a protection' | 'stops serving' | 'harmless';
}

const rows = {
  importReleases: {
    title: 'imports into the volumes of stacks',
    since: '0.7.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  fileDelivery: {
    title: 'the delivery of changed project files',
    since: '0.7.0',
    needs: 'both',
    earlier: 'stops serving',
  },
  noNetwork: { title: '`network_mode: none`', since: '0.7.0', needs: 'nodes', earlier: 'removes a protection' },
  targetOwners: { title: 'the owner of a backup target', since: '0.7.0', needs: 'servers', earlier: 'harmless' },
  hostFiles: {
    title: 'backups of single files and of paths through links',
    since: '0.7.0',
    needs: 'both',
    earlier: 'harmless',
  },
  trafficWatches: {
    title: 'the watch of requests after a release',
    since: '0.7.0',
    needs: 'servers',
    earlier: 'harmless',
  },
  stackTimelines: { title: 'the timelines of stacks', since: '0.7.0', needs: 'servers', earlier: 'harmless' },
  dataComparisons: { title: 'copies of stacks', since: '0.7.0', needs: 'both', earlier: 'harmless' },
  privateValues: {
    title: 'Secrets for the variables of stacks',
    since: '0.7.0',
    needs: 'both',
    earlier: 'stops serving',
  },
} as const;

export type Feature = keyof typeof rows;
/** What the previous release lacks. Such a feature waits until all machines that it needs have it. */
export const features: Readonly<Record<Feature, FeatureRow>> = rows;

/** `version` is what a server or an agent reports, such as `0.7.0+bcc77c2`. Without one, it supports no feature. */
export function supports(version: string | undefined, feature: Feature): boolean {
  return typeof version === 'string' && isVersionAtLeast(version, features[feature].since);
}

/** The version that the node's agent reported when it last connected. */
export function agentVersion(node: Pick<Node, 'metadata'> | undefined): string | undefined {
  return node?.metadata.annotations?.[buildVersionAnnotation];
}
