import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterPlan } from './cluster-plan.ts';
import { devFolder, readState } from './cluster-state.ts';
import { type Block, overlap, parseBlock } from './free-networks.ts';

/** Names under which a local cluster has things on this machine. No two clusters share one. */
export interface Footprint {
  /** The bridge that carries the addresses of all hosts of a plain cluster. */
  readonly bridge: string;
  /** This machine's end of the wire by which kubectl and tests reach isolated hosts. */
  readonly managementLink: string;
  /** What the names of the network namespaces of isolated hosts begin with. */
  readonly namespacePrefix: string;
  /** Of isolated hosts; short, because paths of Unix sockets end at 107 bytes. */
  readonly runFolder: string;
  readonly diskFolder: string;
  readonly controlGroup: string;
  /** Of the cluster in its kubeconfig. */
  readonly kubeconfigName: string;
}

const runParent = '/run';
const diskParent = '/var/lib';
const runName = 'berth-dev';

/** `number` counts the clusters of this machine from 0; those that were made when there could be but one have none. */
export function footprintOf({ number = 0 }: Pick<ClusterPlan, 'number'>): Footprint {
  const suffix = number === 0 ? '' : String(number);
  return {
    bridge: `berth${number}`,
    managementLink: `berth-mgmt${number}`,
    namespacePrefix: `berth${suffix}-`,
    runFolder: join(runParent, `${runName}${suffix}`),
    diskFolder: join(diskParent, `${runName}${suffix}`),
    controlGroup: `berth-dev${suffix}`,
    kubeconfigName: `berth${suffix}`,
  };
}

/** A local cluster that has something on this machine. */
export interface PresentCluster {
  readonly number: number;
  /** What its commands know of it; empty when nobody can tell. */
  readonly folder: string;
}

/** The dev folder of the plain cluster that has made a bridge; undefined when there is no such bridge. */
export function bridgeOwner(bridge: string): string | undefined {
  const folder = `/sys/class/net/${bridge}`;
  return existsSync(folder) ? readFileSync(join(folder, 'ifalias'), 'utf8').trim() : undefined;
}

/** The same of the isolated cluster that has made a folder below `/run`. */
export function runFolderOwner(runFolder: string): string | undefined {
  const file = join(runFolder, 'owner');
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/** Those whose hosts share this machine's Docker Engine, whoever has started them. */
export function plainClusters(): readonly PresentCluster[] {
  return numbered(readdirSync('/sys/class/net'), /^berth(\d+)$/).map(([name, number]) => {
    return { number, folder: bridgeOwner(name) ?? '' };
  });
}

/**
 * The disks of a cluster outlive its run-time folder when the machine is switched off, and are seen where that folder is not: by a container
 * with a `/run` of its own. Whoever took their number would end that cluster's processes and remove its disks with his own.
 */
export function isolatedClusters(runs: string = runParent, disks: string = diskParent): readonly PresentCluster[] {
  const running = clustersBelow(runs).flatMap(([name, number]) => {
    const folder = runFolderOwner(join(runs, name));
    return folder === undefined ? [] : [{ number, folder }];
  });
  const stored = clustersBelow(disks).map(([, number]) => ({ number, folder: '' }));
  return [...running, ...stored.filter(({ number }) => !running.some((cluster) => cluster.number === number))];
}

function clustersBelow(parent: string): readonly (readonly [name: string, number: number])[] {
  // A container's files may lack it.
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

/** Networks of clusters: those of their services lead nowhere that this machine's routes or addresses would tell of. */
export function networksOf(present: readonly PresentCluster[]): readonly Block[] {
  return present.flatMap(({ folder }) => {
    const plan = folder === '' ? undefined : planIn(folder);
    return plan === undefined ? [] : cidrsOf(plan).map(parseBlock);
  });
}

/** The data of a cluster is tied to its networks, and another cluster may have been given them while it was down. */
export function expectNetworksFree(plan: ClusterPlan, others: readonly PresentCluster[]): void {
  for (const other of others) {
    const theirs = other.folder === '' ? undefined : planIn(other.folder);
    // Who has the same names too is found when those are claimed.
    if (theirs === undefined || (theirs.isolated === plan.isolated && other.number === (plan.number ?? 0))) continue;
    const blocks = cidrsOf(theirs).map(parseBlock);
    const taken = cidrsOf(plan).find((cidr) => blocks.some((block) => overlap(block, parseBlock(cidr))));
    if (taken === undefined) continue;
    throw new Error(
      `this cluster needs the network ${taken}, which the local cluster in ${other.folder} has taken meanwhile: take that one down first`,
    );
  }
}

function cidrsOf({ network, podCidr, serviceCidr }: ClusterPlan): readonly string[] {
  return [`${network}.0.0/16`, podCidr, serviceCidr];
}

function planIn(folder: string): ClusterPlan | undefined {
  try {
    return readState(devFolder(folder))?.plan;
  } catch {
    // Of another version, or damaged: its addresses are still seen.
    return undefined;
  }
}
