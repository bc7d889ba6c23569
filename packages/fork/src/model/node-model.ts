import { localVolumeLocation, type Node, type PersistentVolume, type Pod, resources, type Stored } from '@berth/api';
import {
  type Core,
  defaultGatewayLimits,
  LocalVolumeReports,
  PodStatusWriter,
  SessionDirectory,
  silenceTickMs,
} from '@berth/control-plane';
import { heartbeatFactor } from '@berth/controllers';
import type { ObjectChange } from '@berth/registry';
import type { Withheld } from '../state/withheld.ts';
import { ModelledImages } from './modelled-images.ts';
import { ModelledNode, type NodeDependencies, type NodePower } from './modelled-node.ts';
import type { LearnedTimes } from './pod-times.ts';
import type { ServerModel } from './server-model.ts';

const { configMaps, loadedImages, nodes, persistentVolumeClaims, persistentVolumes, pods, secrets } = resources;

/** How long a server takes to notice that an agent has gone silent. */
const detectionMs = (nodeCount: number): number =>
  defaultGatewayLimits.silenceMs * heartbeatFactor(nodeCount) + silenceTickMs / 2;
const referencedResources: ReadonlySet<string> = new Set(
  [configMaps, loadedImages, secrets, persistentVolumeClaims].map(({ resource }) => resource),
);

/** All modelled nodes, and their sessions as the leader sees them. There are no heartbeats, so idle nodes cost nothing. */
export class NodeModel implements Disposable {
  readonly sessions: SessionDirectory;
  readonly nodes: Map<string, ModelledNode> = new Map();
  readonly #parts: NodeDependencies;
  readonly #servers: ServerModel;
  readonly #following = new DisposableStack();
  #term: number;
  #isRetryDue = false;

  /** The cache must be synced. */
  constructor(core: Core, servers: ServerModel, times: LearnedTimes, withheld: Withheld) {
    this.#parts = {
      core,
      times,
      withheld,
      images: new ModelledImages(core, (name) => this.nodes.get(name)?.isConnected === true),
      podWriter: new PodStatusWriter(core),
      volumeWriter: new LocalVolumeReports(core),
    };
    this.#servers = servers;
    this.#term = servers.term;
    this.sessions = new SessionDirectory(core.world.clock);
    for (const node of core.cache.of(nodes).list()) this.#takeNode(node.metadata.name, node);
    this.#parts.images.follow();
    this.#following.use(core.cache.onChange((change) => this.#take(change)));
    this.#following.use(servers.onChange(() => this.#followServers()));
  }

  inZone(zone: string): readonly ModelledNode[] {
    return [...this.nodes.values().filter((node) => node.zone === zone)];
  }

  setPower(node: ModelledNode, power: NodePower): void {
    const wasConnected = node.isConnected;
    node.setPower(power);
    this.#updateSession(node, wasConnected);
  }

  [Symbol.dispose](): void {
    this.#following.dispose();
    for (const node of this.nodes.values()) node[Symbol.dispose]();
  }

  #followServers(): void {
    const isNewTerm = this.#term !== this.#servers.term;
    this.#term = this.#servers.term;
    if (isNewTerm) this.sessions.clear();
    for (const node of this.nodes.values()) this.#updateSession(node, node.isConnected && !isNewTerm);
  }

  /** `isReported`: a server has reported the session of this node. Without a leader, sessions stay as they are. */
  #updateSession(node: ModelledNode, isReported: boolean): void {
    if (this.#servers.leader === undefined) return;
    const report = (connected: boolean): void =>
      this.sessions.update('fork', [{ nodeName: node.name, connected, processId: String(node.boots) }]);
    if (node.power === 'on' && this.#servers.reachesLeader(node.zone)) {
      if (!node.isConnected) node.connect();
      report(true);
      return;
    }
    node.disconnect();
    if (!isReported) return;
    this.#parts.core.world.timers.after(detectionMs(this.nodes.size), () => {
      if (!node.isConnected && this.sessions.get(node.name)?.connected === true) report(false);
    });
  }

  #take({ after, before, key, resource }: ObjectChange): void {
    if (resource === nodes.resource || resource === loadedImages.resource) this.#parts.images.follow();
    if (resource === pods.resource) {
      const pod = (after ?? before) as unknown as Stored<Pod>;
      const node = this.nodes.get(pod.spec.nodeName ?? '');
      if (after === undefined) node?.removePod(pod.metadata.uid);
      else node?.takePod(pod);
    } else if (resource === nodes.resource) this.#takeNode(key, after as Stored<Node> | undefined);
    else if (resource === persistentVolumes.resource && after?.metadata.deletionTimestamp !== undefined)
      this.nodes.get(localVolumeLocation(after as PersistentVolume)?.nodeName ?? '')?.reportVolume(key);
    else if (referencedResources.has(resource) && after !== undefined) this.#retryBlockedPods();
  }

  #takeNode(name: string, object: Stored<Node> | undefined): void {
    const known = this.nodes.get(name);
    if (object === undefined) {
      if (known !== undefined) this.setPower(known, 'off');
      this.nodes.delete(name);
    } else if (known === undefined) {
      const node = new ModelledNode(this.#parts, object);
      this.nodes.set(name, node);
      this.#updateSession(node, false);
    } else known.node = object;
  }

  #retryBlockedPods(): void {
    if (this.#isRetryDue) return;
    this.#isRetryDue = true;
    this.#parts.core.world.timers.after(100, () => {
      this.#isRetryDue = false;
      for (const node of this.nodes.values()) node.retryBlocked();
    });
  }
}
