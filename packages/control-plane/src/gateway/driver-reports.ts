import { ApiError, type CSINode, type CSINodeDriver, formatTime, type Node, resources, type Stored } from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { isOwnLabel } from './node-labels.ts';
import type { Reporter } from './pod-status-writer.ts';
import { writeReport } from './report-write.ts';

const { csiNodes, nodes } = resources;

/** Further drivers on a node are ignored. */
const driversMax = 100;

export interface DriverReportsOptions {
  readonly registry: Pick<Registry, 'create' | 'modify'>;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly world: World;
  readonly log: Logger;
}

/** Records a node's CSI drivers in its CSINode, for provisioners and attachers, and in its labels, for schedulers. */
export class DriverReports {
  readonly #options: DriverReportsOptions;
  readonly #writing = new WeakMap<Reporter, Promise<void>>();

  constructor(options: DriverReportsOptions) {
    this.#options = options;
  }

  /** Writes reports in order, because a restarting driver deregisters and registers in quick succession. */
  write(reporter: Reporter, { drivers }: agentV1.NodeDrivers): void {
    const write = () => this.#writeNow(reporter, drivers.slice(0, driversMax));
    const earlier = this.#writing.get(reporter) ?? Promise.resolve();
    this.#writing.set(
      reporter,
      earlier.then(() => writeReport(this.#options, reporter, 'storage drivers', write)),
    );
  }

  async #writeNow({ context, nodeName }: Reporter, reported: readonly agentV1.StorageDriver[]): Promise<void> {
    const { cache, registry, world } = this.#options;
    const name = { name: nodeName };
    // A node that never had a driver needs no CSINode.
    if (reported.length === 0 && cache.of(csiNodes).get(nodeName) === undefined) return;
    let admitted = admit({}, []);
    const labelled = (node: Stored<Node>): unknown => {
      const { metadata } = node;
      admitted = admit(metadata.labels ?? {}, reported);
      const { labels } = admitted;
      const isUnchanged = Object.entries(labels).every(([key, value]) => metadata.labels?.[key] === value);
      return isUnchanged ? undefined : { ...node, metadata: { ...metadata, labels } };
    };
    const { written } = await registry.modify(nodes, name, 'object', labelled, context);
    const { uid } = written.object().metadata;
    const now = formatTime(world.clock.wallMs());
    await registry.modify(nodes, name, 'status', (node) => withConflicts(node, admitted.conflicts, now), context);
    const drivers = admitted.drivers.map(describe).sort((left, right) => (left.name < right.name ? -1 : 1));
    try {
      const change = (node: Stored<CSINode>): unknown => ({ ...node, spec: { drivers } });
      await registry.modify(csiNodes, name, 'object', change, context);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== 'NotFound') throw error;
      const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name: nodeName, uid }];
      await registry.create(
        csiNodes,
        undefined,
        { metadata: { ...name, ownerReferences }, spec: { drivers } },
        context,
      );
    }
  }
}

interface AdmittedDrivers {
  readonly drivers: readonly agentV1.StorageDriver[];
  /** The node's labels with the topology of these drivers. */
  readonly labels: Readonly<Record<string, string>>;
  readonly conflicts: readonly string[];
}

/** As the kubelet does, leaves out a driver whose topology contradicts a label of the node, such as its zone. */
function admit(present: Readonly<Record<string, string>>, reported: readonly agentV1.StorageDriver[]): AdmittedDrivers {
  const labels = new Map(Object.entries(present));
  const drivers: agentV1.StorageDriver[] = [];
  const conflicts: string[] = [];
  for (const driver of reported) {
    const topology = Object.entries(driver.topology).filter(([key]) => isOwnLabel(key));
    const [key, value] = topology.find(([key, value]) => (labels.get(key) ?? value) !== value) ?? [];
    if (key === undefined) {
      drivers.push(driver);
      for (const entry of topology) labels.set(...entry);
    } else conflicts.push(`driver ${driver.name} reports ${key}=${value}, but the node has ${key}=${labels.get(key)}`);
  }
  return { drivers, labels: Object.fromEntries(labels), conflicts };
}

const conflictCondition = 'StorageDriverRefused';

/** The condition exists only while there is a conflict. Undefined when nothing changes. */
function withConflicts(node: Stored<Node>, conflicts: readonly string[], now: string): Stored<Node> | undefined {
  const all = node.status?.conditions ?? [];
  const before = all.find(({ type }) => type === conflictCondition);
  const advice = "Make the node's label and the driver's configuration agree, then restart the driver's pod";
  const message = conflicts.length === 0 ? undefined : `${conflicts.slice(0, 3).join('; ')}. ${advice}`;
  if (before?.message === message) return undefined;
  const lastTransitionTime = before?.lastTransitionTime ?? now;
  const condition = { type: conflictCondition, status: 'True', reason: 'TopologyConflict', lastTransitionTime };
  const conditions = [
    ...all.filter((each) => each !== before),
    ...(message === undefined ? [] : [{ ...condition, message }]),
  ];
  return { ...node, status: { ...node.status, conditions } };
}

function describe({ name, nodeId, topology, volumesMax }: agentV1.StorageDriver): CSINodeDriver {
  const topologyKeys = Object.keys(topology).sort();
  return {
    name,
    nodeID: nodeId,
    ...(topologyKeys.length === 0 ? {} : { topologyKeys }),
    ...(volumesMax === 0 ? {} : { allocatable: { count: volumesMax } }),
  };
}
