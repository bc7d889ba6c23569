import type { Container } from '../core/v1/container.ts';
import type { Namespace } from '../core/v1/namespace.ts';
import { isSealed } from '../core/v1/namespace-seal.ts';
import type { Node } from '../core/v1/node.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import { agentLabelsAnnotation, buildVersionAnnotation } from '../core/v1/topology-labels.ts';

/** Oldest first. The three commits have the version number 0.1.0, and only the last of them reports a version. */
type Releases = ['eb41f69', '0647f38', 'e44af5d', '0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0'];

interface FeatureRow {
  readonly title: string;
  readonly since: Exclude<Releases[number], 'eb41f69' | '0647f38'>;
  readonly needs: 'servers' | 'nodes' | 'both';
  /** What an earlier release does with the objects that use the feature. `usedBy` in the controllers finds them. */
  readonly earlier: 'removes a protection' | 'stops serving' | 'harmless';
  /** The field with which a pod spec uses the feature, if it does. Such a pod runs only on agents that have it. */
  readonly podField?: (spec: PodSpec) => string | undefined;
}

const rows = {
  overlay: { title: 'the overlay', since: 'e44af5d', needs: 'both', earlier: 'removes a protection' },
  policies: { title: 'network policies', since: 'e44af5d', needs: 'both', earlier: 'removes a protection' },
  entrances: { title: 'Entrances', since: '0.2.0', needs: 'both', earlier: 'removes a protection' },
  routeFilters: { title: 'route filters', since: '0.2.0', needs: 'both', earlier: 'removes a protection' },
  canaries: { title: 'canaries', since: '0.2.0', needs: 'both', earlier: 'removes a protection' },
  scaleToZero: { title: 'scale to zero', since: '0.2.0', needs: 'both', earlier: 'stops serving' },
  publicAddresses: { title: 'public addresses', since: '0.2.0', needs: 'servers', earlier: 'stops serving' },
  publicDns: { title: 'public DNS', since: '0.2.0', needs: 'both', earlier: 'stops serving' },
  snapshots: { title: 'volume snapshots and clones', since: '0.2.0', needs: 'both', earlier: 'stops serving' },
  captures: { title: 'volume captures', since: '0.2.0', needs: 'nodes', earlier: 'harmless' },
  nodeTasks: { title: 'backups as node tasks', since: '0.2.0', needs: 'both', earlier: 'harmless' },
  epochs: { title: 'the refusal of abandoned servers', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  notifications: { title: 'notifications', since: '0.3.0', needs: 'servers', earlier: 'stops serving' },
  objectRestores: {
    title: 'restores of owners, field managers and status',
    since: '0.3.0',
    needs: 'servers',
    earlier: 'removes a protection',
  },
  directoryRecords: { title: 'records of volume directories', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  imageCopies: { title: 'copies and backups of loaded images', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  retainedLogs: { title: 'logs of deleted pods', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  resumedSessions: { title: 'sessions that resume', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  itemChanges: { title: 'updates of single endpoints', since: '0.2.0', needs: 'nodes', earlier: 'harmless' },
  syncGrace: { title: 'the grace period of syncing nodes', since: '0.3.0', needs: 'servers', earlier: 'harmless' },
  revisionPorts: {
    title: 'the ports of earlier revisions',
    since: '0.3.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  unlistedNodes: {
    title: 'load balancers on nodes that their status omits',
    since: '0.3.0',
    needs: 'servers',
    earlier: 'harmless',
  },
  hostnameOverride: {
    title: 'full host names of pods',
    since: '0.3.0',
    needs: 'both',
    earlier: 'stops serving',
    podField: (spec: PodSpec): string | undefined =>
      spec.hostnameOverride === undefined ? undefined : 'hostnameOverride',
  },
  restartRules: {
    title: 'restart policies of containers',
    since: '0.3.0',
    needs: 'both',
    earlier: 'removes a protection',
    podField: (spec: PodSpec): string | undefined =>
      containerField(spec, 'restartPolicyRules', (each) => each.restartPolicyRules) ??
      containerField(spec, 'restartPolicy', ({ restartPolicy }, list) =>
        restartPolicy === 'Always' ? list === 'containers' : restartPolicy,
      ),
  },
  envFiles: {
    title: 'variables from files',
    since: '0.3.0',
    needs: 'both',
    earlier: 'stops serving',
    podField: (spec: PodSpec): string | undefined =>
      containerField(spec, 'env', ({ env }) => env?.some(({ valueFrom }) => valueFrom?.fileKeyRef)),
  },
  strictGroups: {
    title: 'strict supplemental groups',
    since: '0.3.0',
    needs: 'both',
    earlier: 'removes a protection',
    podField: (spec: PodSpec): string | undefined =>
      spec.securityContext?.supplementalGroupsPolicy === 'Strict'
        ? 'securityContext.supplementalGroupsPolicy'
        : undefined,
  },
  recursiveReadOnly: {
    title: 'recursive read-only mounts',
    since: '0.3.0',
    needs: 'both',
    earlier: 'removes a protection',
    podField: (spec: PodSpec): string | undefined =>
      containerField(spec, 'volumeMounts', ({ volumeMounts }) =>
        volumeMounts?.some(({ recursiveReadOnly = 'Disabled' }) => recursiveReadOnly !== 'Disabled'),
      ),
  },
  podGroups: {
    title: 'PodGroups',
    since: '0.3.0',
    needs: 'servers',
    earlier: 'stops serving',
    podField: (spec: PodSpec): string | undefined => spec.schedulingGroup && 'schedulingGroup',
  },
  declaredFeatures: { title: 'the declared features of nodes', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  driverSecrets: {
    title: 'tokens in the secrets of CSI calls',
    since: '0.3.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
  requiredDrivers: {
    title: 'scheduling by installed CSI drivers',
    since: '0.3.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  ownNames: { title: 'names that resolve to their own pod', since: '0.3.0', needs: 'nodes', earlier: 'harmless' },
  destinationRules: {
    title: 'packet rules for external backends',
    since: '0.3.0',
    needs: 'nodes',
    earlier: 'harmless',
  },
  claimLimits: { title: 'copies within the size of a claim', since: '0.3.0', needs: 'both', earlier: 'harmless' },
  heldRestores: {
    title: 'restores that wait for their workloads',
    since: '0.4.0',
    needs: 'servers',
    earlier: 'removes a protection',
  },
  localRestores: {
    title: 'imports, exports and restores of snapshots',
    since: '0.4.0',
    needs: 'both',
    earlier: 'stops serving',
  },
  sharedEndpoints: { title: 'compact rules for port ranges', since: '0.4.0', needs: 'both', earlier: 'harmless' },
  heldUpdates: { title: 'held requests during updates', since: '0.4.0', needs: 'both', earlier: 'harmless' },
  deletedVolumes: { title: 'restores of deleted volumes', since: '0.4.0', needs: 'both', earlier: 'harmless' },
  hostDirectories: {
    title: 'backups of host directories',
    since: '0.4.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
  stoppedServices: {
    title: 'stopped services of stacks',
    since: '0.4.0',
    needs: 'servers',
    earlier: 'removes a protection',
  },
  stackCommands: {
    title: 'commands in the services of stacks',
    since: '0.4.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
  podClients: {
    title: 'the network setting podClients',
    since: '0.4.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
  dockerBehavior: { title: "Docker's behavior in stacks", since: '0.4.0', needs: 'both', earlier: 'harmless' },
  dockerNames: { title: "Docker's names and addresses", since: '0.4.0', needs: 'both', earlier: 'stops serving' },
  stackReleases: {
    title: 'releases that the cluster carries out',
    since: '0.5.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  currentSettings: {
    title: 'the check that a release has the current settings',
    since: '0.6.0',
    needs: 'servers',
    earlier: 'harmless',
  },
  restoreReleases: {
    title: 'restores that the cluster carries out',
    since: '0.6.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  servingUpdates: {
    title: 'updates that keep the old replica of a site by default',
    since: '0.6.0',
    needs: 'both',
    earlier: 'harmless',
  },
  storageConversions: {
    title: 'running conversions of the volume file system',
    since: '0.6.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
  stackMoves: {
    title: 'failovers and moves of whole stacks',
    since: '0.6.0',
    needs: 'servers',
    earlier: 'stops serving',
  },
  longLists: { title: 'long lists in the settings of stacks', since: '0.6.0', needs: 'both', earlier: 'stops serving' },
  extraHosts: { title: 'extra hosts with underscores', since: '0.6.0', needs: 'both', earlier: 'stops serving' },
  requestLog: { title: 'the request log', since: '0.6.0', needs: 'both', earlier: 'harmless' },
  requestLogSettings: {
    title: 'the settings of the request log',
    since: '0.6.0',
    needs: 'servers',
    earlier: 'removes a protection',
  },
  stackProtection: { title: 'protected stacks', since: '0.6.0', needs: 'servers', earlier: 'harmless' },
  sealedNamespaces: {
    title: 'sealed namespaces and copies of stacks',
    since: '0.6.0',
    needs: 'both',
    earlier: 'removes a protection',
  },
} as const;

export type Feature = keyof typeof rows;
export const features: Readonly<Record<Feature, FeatureRow>> = rows;

const podRows = (Object.keys(rows) as Feature[]).filter((feature) => features[feature].podField !== undefined);

/** The features that a pod spec uses. */
export function podFeatures(spec: PodSpec): readonly Feature[] {
  return podRows.filter((feature) => features[feature].podField?.(spec) !== undefined);
}

/** The features that an agent needs to run a pod in this namespace. */
export function neededFeatures(spec: PodSpec, namespace: Pick<Namespace, 'metadata'> | undefined): readonly Feature[] {
  return isSealed(namespace) ? [...podFeatures(spec), 'sealedNamespaces'] : podFeatures(spec);
}

const containerLists = ['initContainers', 'containers', 'ephemeralContainers'] as const;

function containerField(
  spec: PodSpec,
  field: string,
  uses: (container: Container, list: string) => unknown,
): string | undefined {
  for (const list of containerLists) {
    const containers = spec[list];
    for (let index = 0; containers !== undefined && index < containers.length; index += 1)
      if (uses(containers[index] as Container, list)) return `${list}[${index}].${field}`;
  }
  return undefined;
}

/** `version` is what a server or an agent reports, such as `0.2.0+bcc77c2`. Without one, it supports no feature. */
export function supports(version: string | undefined, feature: Feature): boolean {
  const number = typeof version === 'string' ? /^\d+\.\d+\.\d+/.exec(version)?.[0] : undefined;
  const since = features[feature].since.replace('e44af5d', '0.1.0');
  return number !== undefined && ordinal(number) >= ordinal(since);
}

function ordinal(version: string): number {
  return version.split('.').reduce((sum, part) => sum * 100_000 + Number(part), 0);
}

/** The version that the node's agent reported when it last connected. */
export function agentVersion(node: Pick<Node, 'metadata'> | undefined): string | undefined {
  return node?.metadata.annotations?.[buildVersionAnnotation];
}

/** False for a Node to which no agent has ever connected: it runs nothing, so no feature waits for it. */
export function agentLacks(node: Node | undefined, feature: Feature): boolean {
  const hasAgent = (agentVersion(node) ?? node?.metadata.annotations?.[agentLabelsAnnotation]) !== undefined;
  return hasAgent && features[feature].needs !== 'servers' && !supports(agentVersion(node), feature);
}
