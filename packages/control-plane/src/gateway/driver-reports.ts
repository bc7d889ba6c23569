import { ApiError, type CSINode, type CSINodeDriver, type Node, resources, type Stored } from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { isOwnLabel } from './node-labels.ts';
import type { Reporter } from './pod-status-writer.ts';
import { writeReport } from './report-write.ts';

const { csiNodes, nodes } = resources;

/** More on one node are left out. */
const driversMax = 100;

export interface DriverReportsOptions {
  readonly registry: Pick<Registry, 'create' | 'modify'>;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly world: World;
  readonly log: Logger;
}

/** Writes down which storage drivers a node has: provisioners and attachers look for that in its CSINode, schedulers in its labels. */
export class DriverReports {
  readonly #options: DriverReportsOptions;
  readonly #writing = new WeakMap<Reporter, Promise<void>>();

  constructor(options: DriverReportsOptions) {
    this.#options = options;
  }

  /** In the order in which they were said: a driver that starts again goes and comes within a moment. */
  write(reporter: Reporter, { drivers }: agentV1.NodeDrivers): void {
    const write = () => this.#writeNow(reporter, drivers.slice(0, driversMax));
    const earlier = this.#writing.get(reporter) ?? Promise.resolve();
    this.#writing.set(
      reporter,
      earlier.then(() => writeReport(this.#options, reporter, 'storage drivers', write)),
    );
  }

  async #writeNow({ context, nodeName }: Reporter, said: readonly agentV1.StorageDriver[]): Promise<void> {
    const { cache, registry } = this.#options;
    const drivers = said.map(describe).sort((left, right) => (left.name < right.name ? -1 : 1));
    const name = { name: nodeName };
    // A node that never had one needs no object that says so.
    if (drivers.length === 0 && cache.of(csiNodes).get(nodeName) === undefined) return;
    const labels = Object.fromEntries(
      said.flatMap(({ topology }) => Object.entries(topology)).filter(([key]) => isOwnLabel(key)),
    );
    const labelled = (node: Stored<Node>): unknown => {
      const { metadata } = node;
      const isSo = Object.entries(labels).every(([key, value]) => metadata.labels?.[key] === value);
      return isSo ? undefined : { ...node, metadata: { ...metadata, labels: { ...metadata.labels, ...labels } } };
    };
    const { written } = await registry.modify(nodes, name, 'object', labelled, context);
    const { uid } = written.object().metadata;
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

function describe({ name, nodeId, topology, volumesMax }: agentV1.StorageDriver): CSINodeDriver {
  const topologyKeys = Object.keys(topology).sort();
  return {
    name,
    nodeID: nodeId,
    ...(topologyKeys.length === 0 ? {} : { topologyKeys }),
    ...(volumesMax === 0 ? {} : { allocatable: { count: volumesMax } }),
  };
}
