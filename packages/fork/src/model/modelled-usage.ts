import { type Container, cpuMillis, type Pod, type Stored, wholeAmount } from '@berth/api';
import { type KnownUsage, UsageDirectory } from '@berth/control-plane';
import { hashText, type World } from '@berth/world';
import type { ForkState } from '../state/fork-state.ts';
import type { NodeModel } from './node-model.ts';
import { workloadKeyOf } from './pod-times.ts';

/** CPU in nanocores and memory in bytes, or undefined if unknown. */
export type UsageModel = (
  pod: Stored<Pod>,
  container: Container,
  wallMs: number,
) => readonly [number, number] | undefined;

const windowMs = 15_000;
/** What the operating system and the agent use. */
const nodeOverhead = { cpuNanocores: 40e6, memoryBytes: 400 * 2 ** 20 };

/** The usage of modelled nodes. It is computed when it is read, so it costs nothing while no client looks. */
export class ModelledUsage extends UsageDirectory {
  readonly #world: World;
  readonly #model: Pick<NodeModel, 'nodes'>;
  readonly #usageOf: UsageModel;
  readonly #known = new Map<string, KnownUsage>();

  constructor(world: World, model: Pick<NodeModel, 'nodes'>, usageOf: UsageModel) {
    super(world);
    this.#world = world;
    this.#model = model;
    this.#usageOf = usageOf;
  }

  override get isEmpty(): boolean {
    return this.#model.nodes.size === 0;
  }

  override get(nodeName: string): KnownUsage | undefined {
    if (this.#model.nodes.get(nodeName)?.isConnected !== true) return undefined;
    const takenAtMs = this.#world.clock.wallMs();
    const known = this.#known.get(nodeName);
    if (known !== undefined && takenAtMs - known.takenAtMs < windowMs) return known;
    const usage = this.measure(nodeName, takenAtMs);
    if (usage !== undefined) this.#known.set(nodeName, usage);
    return usage;
  }

  /** What the pods that run now would use at any time. Clients of `get` are not affected. */
  measure(nodeName: string, takenAtMs: number): KnownUsage | undefined {
    const node = this.#model.nodes.get(nodeName);
    if (node?.isConnected !== true) return undefined;
    const total = { ...nodeOverhead, windowMs };
    const running = node.pods.values().filter(({ isRunning }) => isRunning);
    const pods = running.map(({ pod }) => {
      const containers = pod.spec.containers.flatMap((container) => {
        const used = this.#usageOf(pod, container, takenAtMs);
        if (used === undefined) return [];
        const [cpuNanocores, memoryBytes] = [Math.round(used[0]), Math.round(used[1])];
        total.cpuNanocores += cpuNanocores;
        total.memoryBytes += memoryBytes;
        return [{ name: container.name, usage: { cpuNanocores, memoryBytes, windowMs } }];
      });
      return [pod.metadata.uid, containers] as const;
    });
    return { takenAtMs, pods: new Map(pods), node: total, series: new Map() };
  }
}

/** Each pod keeps the usage that it had in the source. A new pod gets the mean of its workload. */
export function constantUsage({ header: { usage }, pods }: ForkState): UsageModel {
  let byWorkload: ReadonlyMap<string, readonly Stored<Pod>[]> | undefined;
  return (pod, { name }) => {
    const own = usage[pod.metadata.uid]?.[name];
    if (own !== undefined) return own;
    byWorkload ??= Map.groupBy(pods, workloadKeyOf);
    const peers = (byWorkload.get(workloadKeyOf(pod)) ?? []).map(({ metadata }) => usage[metadata.uid]?.[name]);
    const measured = peers.filter((peer) => peer !== undefined);
    const mean = (part: 0 | 1): number => measured.reduce((sum, peer) => sum + peer[part], 0) / measured.length;
    return measured.length === 0 ? undefined : [mean(0), mean(1)];
  };
}

/** A number from 0 to 1 that depends only on the text. */
export const fractionOf = (text: string): number => (Math.imul(hashText(text), 0x9e3779b1) >>> 0) / 2 ** 32;

/** Invented usage for the simulated cluster: a share of the requests, with a slow wave per workload and noise per pod. */
export const plausibleUsage: UsageModel = (pod, { resources }, wallMs) => {
  const workload = fractionOf(workloadKeyOf(pod));
  const own = fractionOf(pod.metadata.uid);
  const wave = Math.sin(2 * Math.PI * (wallMs / 1_200_000 + workload));
  const noise = fractionOf(`${Math.floor(wallMs / windowMs)} ${pod.metadata.uid}`);
  const { cpu = '100m', memory = '64Mi' } = resources?.requests ?? {};
  return [
    cpuMillis(cpu) * 1e6 * (0.3 + 0.2 * workload) * (1 + 0.3 * wave) * (0.8 + 0.2 * own + 0.2 * noise),
    wholeAmount(memory) * (0.5 + 0.2 * workload + 0.1 * own + 0.03 * wave),
  ];
};
