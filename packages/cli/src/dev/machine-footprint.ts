import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterPlan } from './cluster-plan.ts';
import { devDirectory, readState } from './cluster-state.ts';
import { type Block, overlap, parseBlock } from './free-networks.ts';

/** The names of a local cluster's resources on this machine. They are unique to each cluster. */
export interface Footprint {
  /** The bridge that carries the addresses of all hosts of a plain cluster. */
  readonly bridge: string;
  /** This machine's end of the veth link through which kubectl and tests reach isolated hosts. */
  readonly managementLink: string;
  /** The name prefix of the network namespaces of isolated hosts. */
  readonly namespacePrefix: string;
  /** The runtime directory of isolated hosts. It is short because Unix socket paths are limited to 107 bytes. */
  readonly runDirectory: string;
  readonly diskDirectory: string;
  readonly controlGroup: string;
  /** The cluster's name in its kubeconfig. */
  readonly kubeconfigName: string;
}

const runParent = '/run';
const diskParent = '/var/lib';
const runName = 'berth-dev';

/** `number` counts the clusters on this machine from 0. Clusters from versions that allowed only one have no number. */
export function footprintOf({ number = 0 }: Pick<ClusterPlan, 'number'>): Footprint {
  const suffix = number === 0 ? '' : String(number);
  return {
    bridge: `berth${number}`,
    managementLink: `berth-mgmt${number}`,
    namespacePrefix: `berth${suffix}-`,
    runDirectory: join(runParent, `${runName}${suffix}`),
    diskDirectory: join(diskParent, `${runName}${suffix}`),
    controlGroup: `berth-dev${suffix}`,
    kubeconfigName: `berth${suffix}`,
  };
}

/** A local cluster that has resources on this machine. */
export interface PresentCluster {
  readonly number: number;
  /** The cluster's dev directory; empty if unknown. */
  readonly directory: string;
}

/** The dev directory of the non-isolated cluster that created a bridge; undefined if the bridge does not exist. */
export function bridgeOwner(bridge: string): string | undefined {
  const directory = `/sys/class/net/${bridge}`;
  return existsSync(directory) ? readFileSync(join(directory, 'ifalias'), 'utf8').trim() : undefined;
}

/** The dev directory of the isolated cluster that created a runtime directory under `/run`. */
export function runDirectoryOwner(runDirectory: string): string | undefined {
  const file = join(runDirectory, 'owner');
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/** The clusters whose hosts share this machine's Docker Engine, regardless of which user started them. */
export function plainClusters(): readonly PresentCluster[] {
  return numbered(readdirSync('/sys/class/net'), /^berth(\d+)$/).map(([name, number]) => {
    return { number, directory: bridgeOwner(name) ?? '' };
  });
}

/**
 * Also finds clusters by their disks, which outlive the runtime directory across reboots and are visible from
 * containers with their own `/run`. A cluster that reused their number would kill their processes and delete their
 * disks.
 */
export function isolatedClusters(runs: string = runParent, disks: string = diskParent): readonly PresentCluster[] {
  const running = clustersBelow(runs).flatMap(([name, number]) => {
    const directory = runDirectoryOwner(join(runs, name));
    return directory === undefined ? [] : [{ number, directory }];
  });
  const stored = clustersBelow(disks).map(([, number]) => ({ number, directory: '' }));
  return [...running, ...stored.filter(({ number }) => !running.some((cluster) => cluster.number === number))];
}

function clustersBelow(parent: string): readonly (readonly [name: string, number: number])[] {
  // The directory may not exist in a container.
  return numbered(existsSync(parent) ? readdirSync(parent) : [], /^berth-dev(\d*)$/);
}

function numbered(names: readonly string[], pattern: RegExp): readonly (readonly [name: string, number: number])[] {
  return names.flatMap((name) => {
    const found = pattern.exec(name);
    return found === null ? [] : [[name, Number(found[1])] as const];
  });
}

/** The lowest number that no other cluster has. */
export function freeNumber(present: readonly PresentCluster[]): number {
  const taken = new Set(present.map(({ number }) => number));
  for (let number = 0; ; number++) if (!taken.has(number)) return number;
}

/** The networks of these clusters. Service CIDRs do not appear in this machine's routes or addresses. */
export function networksOf(present: readonly PresentCluster[]): readonly Block[] {
  return present.flatMap(({ directory }) => {
    const plan = directory === '' ? undefined : planIn(directory);
    return plan === undefined ? [] : cidrsOf(plan).map(parseBlock);
  });
}

/** A cluster's data is tied to its networks, which another cluster may have taken while it was down. */
export function expectNetworksFree(plan: ClusterPlan, others: readonly PresentCluster[]): void {
  for (const other of others) {
    const theirs = other.directory === '' ? undefined : planIn(other.directory);
    // A cluster with the same names is detected when the names are claimed.
    if (theirs === undefined || (theirs.isolated === plan.isolated && other.number === (plan.number ?? 0))) continue;
    const blocks = cidrsOf(theirs).map(parseBlock);
    const taken = cidrsOf(plan).find((cidr) => blocks.some((block) => overlap(block, parseBlock(cidr))));
    if (taken === undefined) continue;
    throw new Error(
      `this cluster needs the network ${taken}, which the local cluster in ${other.directory} now uses: remove that cluster first`,
    );
  }
}

function cidrsOf({ network, podCidr, serviceCidr }: ClusterPlan): readonly string[] {
  return [`${network}.0.0/16`, podCidr, serviceCidr];
}

function planIn(directory: string): ClusterPlan | undefined {
  try {
    return readState(devDirectory(directory))?.plan;
  } catch {
    // The state is corrupt or from another version. Its addresses are still detected as in use.
    return undefined;
  }
}
