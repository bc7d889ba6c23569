import {
  cidrSize,
  formatIpv4,
  formatTime,
  imageNamespace,
  type Node,
  type Pod,
  type PodStatus,
  parseCidr,
  podClaims,
  resources,
  type Stored,
  zoneLabel,
} from '@berth/api';
import {
  type Core,
  type LocalVolumeReports,
  mergedNodeStatus,
  mustRemove,
  type PodStatusWriter,
  type Reporter,
  writeReport,
} from '@berth/control-plane';
import type { World } from '@berth/world';
import { isPlaceholder } from '../state/fork-state.ts';
import type { Withheld } from '../state/withheld.ts';
import type { ModelledImages } from './modelled-images.ts';
import { ModelledPod, type PodHost } from './modelled-pod.ts';
import { podConfig } from './pod-config.ts';
import type { LearnedTimes } from './pod-times.ts';

/** `silent`: the agent does not report, but the containers run. */
export type NodePower = 'on' | 'silent' | 'off';

export interface NodeDependencies {
  readonly core: Core;
  readonly times: LearnedTimes;
  readonly withheld: Withheld;
  readonly images: ModelledImages;
  readonly podWriter: PodStatusWriter;
  readonly volumeWriter: LocalVolumeReports;
}

const { nodes, persistentVolumeClaims, persistentVolumes, pods } = resources;

/** A node and its agent. While connected, it follows the cache and reports through the gateway's own writers. */
export class ModelledNode implements PodHost, Disposable {
  readonly name: string;
  readonly world: World;
  readonly times: LearnedTimes;
  /** By UID. */
  readonly pods: Map<string, ModelledPod> = new Map();
  node: Stored<Node>;
  /** The number of boots, which tells a restart from a network fault. */
  boots = 0;
  readonly #parts: NodeDependencies;
  #power: NodePower;
  #images: Set<string> | undefined;
  #session: { readonly reporter: Reporter; readonly ending: AbortController } | undefined;

  constructor(parts: NodeDependencies, node: Stored<Node>) {
    this.#parts = parts;
    this.name = node.metadata.name;
    this.node = node;
    this.world = parts.core.world;
    this.times = parts.times;
    const isLost = node.status?.conditions?.some(({ status, type }) => type === 'Ready' && status === 'Unknown');
    this.#power = isLost === true ? 'off' : 'on';
  }

  get zone(): string {
    return this.node.metadata.labels?.[zoneLabel] ?? '';
  }

  get hostIp(): string | undefined {
    return this.node.status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  }

  get isConnected(): boolean {
    return this.#session !== undefined;
  }

  get power(): NodePower {
    return this.#power;
  }

  setPower(power: NodePower): void {
    const before = this.#power;
    this.#power = power;
    if (power !== 'on') this.disconnect();
    if (power === 'off') for (const pod of this.pods.values()) pod[Symbol.dispose]();
    if (before !== 'off' || power === 'off') return;
    this.boots++;
    // A node that was already lost in the source has not seen its pods yet.
    for (const pod of this.#parts.core.cache.of(pods).by('node', this.name))
      if (!this.pods.has(pod.metadata.uid) && pod.status?.startTime !== undefined)
        this.pods.set(pod.metadata.uid, new ModelledPod(this, pod));
    for (const pod of this.pods.values()) pod.restart();
  }

  connect(): void {
    const { core } = this.#parts;
    const ending = new AbortController();
    const requester = { user: `system:node:${this.name}`, groups: ['system:nodes', 'system:authenticated'] };
    const reporter = { nodeName: this.name, context: { requester, cause: `node:${this.name}` }, signal: ending.signal };
    this.#session = { reporter, ending };
    const assigned = core.cache.of(pods).by('node', this.name);
    const uids = new Set(assigned.map(({ metadata }) => metadata.uid));
    for (const [uid, pod] of this.pods) uids.has(uid) ? pod.resend() : this.removePod(uid);
    // All addresses and images must be known before a pod starts.
    const added = assigned.filter(({ metadata }) => !this.pods.has(metadata.uid)).map((pod) => this.#addPod(pod));
    for (const pod of added) pod.resume();
    for (const pod of assigned) this.takePod(pod);
    this.retryBlocked();
    const ready = this.node.status?.conditions?.find(({ type }) => type === 'Ready');
    if (ready !== undefined && ready.status !== 'Unknown') return;
    const report = { node: { ...this.node, status: {} }, status: {} };
    const withReady = (node: Stored<Node>) => mergedNodeStatus(node, report, formatTime(this.world.clock.wallMs()));
    void writeReport(core, reporter, 'node', () =>
      core.registry.modify(nodes, { name: this.name }, 'status', withReady, reporter.context),
    );
  }

  disconnect(): void {
    this.#session?.ending.abort();
    this.#session = undefined;
  }

  takePod(pod: Stored<Pod>): void {
    if (!this.isConnected) return;
    const known = this.pods.get(pod.metadata.uid);
    if (known === undefined) this.#addPod(pod).resume();
    else known.update(pod);
  }

  removePod(uid: string): void {
    this.pods.get(uid)?.[Symbol.dispose]();
    this.pods.delete(uid);
  }

  retryBlocked(): void {
    if (this.isConnected) for (const pod of this.pods.values()) if (pod.isBlocked) pod.start();
  }

  /** Reports that the directory of a local volume exists, or is deleted if the volume asks for that. */
  reportVolume(volumeName: string): void {
    const volume = this.#parts.core.cache.of(persistentVolumes).get(volumeName);
    if (volume === undefined || this.#session === undefined) return;
    const { name, uid } = volume.metadata;
    this.#parts.volumeWriter.report(this.#session.reporter, { name, uid, gone: mustRemove(volume, this.name) });
  }

  obstacleOf(pod: Stored<Pod>): ReturnType<PodHost['obstacleOf']> {
    const message = this.#missingObject(pod);
    if (message) return { reason: 'CreateContainerConfigError', message };
    // A placeholder has no known architecture, and the nodes that could supply an image may be withheld.
    return isPlaceholder(this.node) ? undefined : this.#parts.images.obstacleOf(pod, this.node);
  }

  #missingObject(pod: Stored<Pod>): string | undefined {
    const { core, withheld } = this.#parts;
    const { namespace } = pod.metadata;
    const [missing] = podConfig(pod, { cache: core.cache, withheld }).missing;
    if (missing !== undefined || withheld.has(persistentVolumeClaims.resource, namespace)) return missing?.message;
    const claim = podClaims(pod).find(
      ({ name }) => core.cache.of(persistentVolumeClaims).get(`${namespace}/${name}`) === undefined,
    );
    return claim && `persistentvolumeclaim "${claim.name}" not found`;
  }

  prepare(pod: Stored<Pod>): { readonly pulls: boolean; readonly podIp: string | undefined } {
    const claims = this.#parts.core.cache.of(persistentVolumeClaims);
    for (const { name } of podClaims(pod))
      this.reportVolume(claims.get(`${pod.metadata.namespace}/${name}`)?.spec?.volumeName ?? '');
    const started = [...this.pods.values()].filter(({ isRunning }) => isRunning);
    this.#images ??= new Set([
      ...(this.node.status?.images ?? []).flatMap(({ names = [] }) => names),
      ...started.flatMap((each) => each.pod.spec.containers.map(({ image = '' }) => image)),
    ]);
    const images = this.#images;
    const missing = pod.spec.containers.filter(
      ({ image = '', imagePullPolicy }) =>
        imagePullPolicy !== 'Never' && imageNamespace(image) === undefined && !images.has(image),
    );
    const { pullMs } = this.times.of(pod);
    // Pods that start during the pull wait for the image too.
    for (const { image = '' } of missing) this.world.timers.after(pullMs, () => images.add(image));
    return { pulls: missing.length > 0, podIp: pod.spec.hostNetwork === true ? this.hostIp : this.#freeAddress() };
  }

  report({ metadata: { name, namespace = '', uid } }: Stored<Pod>, status: PodStatus | undefined, gone: boolean): void {
    if (this.#session !== undefined)
      this.#parts.podWriter.report(this.#session.reporter, { namespace, name, uid, status, gone });
  }

  [Symbol.dispose](): void {
    this.setPower('off');
  }

  #addPod(pod: Stored<Pod>): ModelledPod {
    const modelled = new ModelledPod(this, pod);
    this.pods.set(pod.metadata.uid, modelled);
    return modelled;
  }

  /** A node whose pod network is withheld uses a reserved range, in which addresses may repeat. */
  #freeAddress(): string | undefined {
    const block = parseCidr(this.node.spec.podCIDR ?? '198.18.0.0/16');
    const used = new Set(this.pods.values().map(({ podIp }) => podIp));
    for (let offset = 2; offset < cidrSize(block) - 1; offset++) {
      const address = formatIpv4(block.base + offset);
      if (!used.has(address)) return address;
    }
    // Finished pods keep their address in their status only.
    return this.pods.values().find(({ isRunning, podIp }) => !isRunning && podIp !== undefined)?.podIp;
  }
}
