import { isFinalPhase, type Pod, podAmounts, resourceAmount, resources, type Stored } from '@berth/api';
import { usageColumns } from '@berth/api/health';
import { controllerOf } from '@berth/controllers';
import type { KindDirectory, ObjectCache } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { KnownUsage } from '../usage/usage-directory.ts';
import { slotAt } from './series.ts';
import { clusterGroup, columnOf, seriesKeys } from './series-keys.ts';
import type { SeriesStore } from './series-store.ts';

export interface UsageSamplerOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly kinds: Pick<KindDirectory, 'all'>;
  readonly store: SeriesStore;
  /** Undefined if the node has no current report. */
  usageOf(nodeName: string, atMs: number): KnownUsage | undefined;
}

/** The values of one series in one step. NaN is unknown, and an infinite limit means that some container has none. */
type Row = number[];
const emptyRow = (): Row => usageColumns.map(() => Number.NaN);

/** What does not change while the pod object stays the same. */
interface PodFacts {
  readonly key: string;
  readonly requestsAndLimits: readonly number[];
  readonly restarts: number;
}

/** The rows of one namespace or of the cluster, in one step. */
class GroupRows {
  readonly rows = new Map<string, Row>();
  /** The rows that a pod adds to, by the UID of its controller. */
  readonly ofOwner = new Map<string, readonly Row[]>();
  readonly group: string;

  constructor(group: string) {
    this.group = group;
  }

  row(key: string): Row {
    const row = this.rows.get(key) ?? emptyRow();
    this.rows.set(key, row);
    return row;
  }
}

/** The state of one step. */
interface Sample {
  readonly slot: number;
  readonly cluster: GroupRows;
  readonly namespaces: ReadonlyMap<string, GroupRows>;
  readonly nodes: ReadonlyMap<string, { readonly row: Row; readonly usage: KnownUsage | undefined }>;
  readonly restarts: Map<string, number>;
  /** The sums that already include a claim, which several pods may share. */
  readonly counted: Map<Row, Set<Row>>;
}

const { cpuCores, cpuRequestCores, volumeUsedBytes, volumeCapacityBytes } = columnOf;
/** No name of an object is longer. An owner reference can have any text. */
const nameLengthMax = 253;
/** A batch takes a few milliseconds. */
const podsPerBatch = 500;

/** Turns the latest reports and the cached objects into one step of every pod, claim, workload, node and namespace. */
export class UsageSampler {
  readonly #options: UsageSamplerOptions;
  readonly #facts = new WeakMap<Stored<Pod>, PodFacts>();
  /** The restart counts at the previous step, by pod UID, without the zeros. Undefined before the first step. */
  #restarts: ReadonlyMap<string, number> | undefined;
  /** When the workloads began a rollout since the previous step, by namespace and series key. */
  readonly #rollouts = new Map<string, Map<string, number>>();

  constructor(options: UsageSamplerOptions) {
    this.#options = options;
  }

  noteRollout(resource: string, namespace: string, name: string, atMs: number): void {
    const own = this.#rollouts.get(namespace) ?? new Map<string, number>();
    this.#rollouts.set(namespace, own.set(seriesKeys.workload(resource, name), atMs));
  }

  /** Yields between batches of pods, so that the caller can serve requests. */
  *sample(atMs: number): Generator<undefined> {
    const { cache, store } = this.#options;
    const cluster = new GroupRows(clusterGroup);
    const named = cache.of(resources.namespaces).list();
    const sample: Sample = {
      slot: slotAt(atMs),
      cluster,
      namespaces: new Map(named.map(({ metadata }) => [metadata.name, new GroupRows(metadata.uid)])),
      nodes: this.#sampleNodes(cluster, atMs),
      restarts: new Map(),
      counted: new Map(),
    };
    const row = emptyRow();
    for (const [index, pod] of [...cache.of(resources.pods).list()].entries()) {
      if (index % podsPerBatch === podsPerBatch - 1) yield;
      this.#samplePod(sample, pod, row.fill(Number.NaN));
    }
    this.#restarts = sample.restarts;
    for (const [namespace, own] of this.#rollouts)
      for (const [key, beganMs] of own) {
        const rolled = sample.namespaces.get(namespace)?.row(key);
        if (rolled !== undefined) rolled[columnOf.rolloutAgeSeconds] = (atMs - beganMs) / 1000;
      }
    this.#rollouts.clear();
    let written = 0;
    for (const { group, rows } of [cluster, ...sample.namespaces.values()])
      for (const [key, values] of rows) {
        if (++written % podsPerBatch === 0) yield;
        store.open(group, key, values.length).write(sample.slot, values);
      }
  }

  /** Nodes and the cluster show the usage of whole machines, not the sum of their pods. */
  #sampleNodes(cluster: GroupRows, atMs: number): Sample['nodes'] {
    const { cache, usageOf } = this.#options;
    const total = cluster.row(seriesKeys.total);
    const nodes = cache.of(resources.nodes).list();
    return new Map(
      nodes.map(({ metadata: { name }, status }) => {
        const row = cluster.row(seriesKeys.node(name));
        const usage = usageOf(name, atMs);
        if (usage?.node !== undefined) setMeasured(row, [usage.node], usage.activity?.node);
        const { cpu, memory } = status?.allocatable ?? {};
        if (cpu !== undefined) row[columnOf.cpuAllocatableCores] = resourceAmount('cpu', cpu) / 1000;
        if (memory !== undefined) row[columnOf.memoryAllocatableBytes] = resourceAmount('memory', memory);
        addRow(total, row, 0);
        add(total, columnOf.unmeasuredNodes, usage?.node === undefined ? 1 : 0);
        return [name, { row, usage }];
      }),
    );
  }

  #samplePod(sample: Sample, pod: Stored<Pod>, row: Row): void {
    const { metadata, spec, status } = pod;
    const namespace = sample.namespaces.get(metadata.namespace ?? '');
    const node = sample.nodes.get(spec.nodeName ?? '');
    if (namespace === undefined || node === undefined || isFinalPhase(status?.phase)) return;
    const { key, requestsAndLimits, restarts } = this.#factsOf(pod);
    const containers = node.usage?.pods.get(metadata.uid) ?? [];
    const activity = node.usage?.activity?.pods.get(metadata.uid);
    if (containers.length > 0)
      setMeasured(
        row,
        containers.map(({ usage }) => usage),
        activity,
      );
    for (const [index, amount] of requestsAndLimits.entries()) row[cpuRequestCores + index] = amount;
    if (restarts > 0) sample.restarts.set(metadata.uid, restarts);
    const before = this.#restarts === undefined ? restarts : (this.#restarts.get(metadata.uid) ?? 0);
    row[columnOf.restarts] = Math.max(0, restarts - before);

    const ofPods = this.#sumsOf(namespace, pod);
    const ofMachines = [node.row, sample.cluster.row(seriesKeys.total)];
    for (const sum of ofPods) addRow(sum, row, 0);
    for (const sum of ofMachines) addRow(sum, row, cpuRequestCores);
    const sums = [...ofPods, ...ofMachines];
    for (const sum of sums) {
      add(sum, columnOf.pods, 1);
      add(sum, columnOf.unmeasuredPods, containers.length === 0 ? 1 : 0);
    }
    for (const volume of activity?.volumes ?? []) addVolume(sample, namespace, volume, row, sums);
    this.#options.store.open(namespace.group, key, row.length).write(sample.slot, row);
  }

  /** The rows of the namespace and of the pod's workloads. A Deployment stands for its ReplicaSets. */
  #sumsOf(namespace: GroupRows, pod: Stored<Pod>): readonly Row[] {
    const owner = controllerOf(pod);
    const known = namespace.ofOwner.get(owner?.uid ?? '');
    if (known !== undefined) return known;
    const { cache, kinds } = this.#options;
    const resolve = (reference: typeof owner) => {
      if (reference === undefined || reference.name.length > nameLengthMax) return undefined;
      const group = reference.apiVersion.includes('/') ? reference.apiVersion.split('/')[0] : '';
      const kind = kinds.all.find((each) => each.kind === reference.kind && each.group === group);
      return kind && { resource: kind.resource, name: reference.name };
    };
    const direct = resolve(owner);
    const isJob = direct?.resource === resources.jobs.resource;
    const hasParent = direct !== undefined && (isJob || direct.resource === resources.replicaSets.resource);
    const object = hasParent ? cache.of(direct.resource).get(`${pod.metadata.namespace}/${direct.name}`) : undefined;
    const parent = object && resolve(controllerOf(object));
    const workloads = (isJob ? [direct, parent] : [parent ?? direct]).filter((each) => each !== undefined);
    const keys = new Set([
      seriesKeys.total,
      ...workloads.map(({ name, resource }) => seriesKeys.workload(resource, name)),
    ]);
    const rows = [...keys].map((key) => namespace.row(key));
    namespace.ofOwner.set(owner?.uid ?? '', rows);
    return rows;
  }

  #factsOf(pod: Stored<Pod>): PodFacts {
    const facts = this.#facts.get(pod) ?? factsOf(pod);
    this.#facts.set(pod, facts);
    return facts;
  }
}

function factsOf({ metadata, spec, status }: Stored<Pod>): PodFacts {
  const [requests, limits] = [podAmounts(spec, 'requests'), podAmounts(spec, 'limits')];
  const lasting = [
    ...spec.containers,
    ...(spec.initContainers ?? []).filter((each) => each.restartPolicy === 'Always'),
  ];
  const requestsAndLimits = ['cpu', 'memory'].flatMap((name) => {
    const isLimited =
      spec.resources?.limits?.[name] !== undefined ||
      lasting.every((container) => container.resources?.limits?.[name] !== undefined);
    const [request = 0, limit = 0] = [requests, limits].map((amounts) => Number(amounts.get(name)?.nanos ?? 0) / 1e9);
    return [request, isLimited ? limit : Number.POSITIVE_INFINITY];
  });
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const restarts = statuses.reduce((sum, { restartCount = 0 }) => sum + restartCount, 0);
  return { key: seriesKeys.pod(metadata.name), requestsAndLimits, restarts };
}

/** Agents of earlier releases report no activity. Their CPU usage is the average of a shorter time than a step. */
function setMeasured(
  row: Row,
  parts: readonly (agentV1.Usage | undefined)[],
  activity: agentV1.Activity | undefined,
): void {
  let [nanocores, memoryBytes] = [0, 0];
  for (const part of parts) {
    nanocores += part?.cpuNanocores ?? 0;
    memoryBytes += part?.memoryBytes ?? 0;
  }
  row[cpuCores] = (activity?.cpuNanocores ?? nanocores) / 1e9;
  row[columnOf.memoryBytes] = memoryBytes;
  row[columnOf.receiveBytesPerSecond] = activity?.receiveBytesPerSecond ?? Number.NaN;
  row[columnOf.transmitBytesPerSecond] = activity?.transmitBytesPerSecond ?? Number.NaN;
}

function addVolume(
  { counted }: Sample,
  namespace: GroupRows,
  { capacityBytes, claim, usedBytes }: agentV1.ClaimUsage,
  podRow: Row,
  sums: readonly Row[],
): void {
  const claimRow = namespace.row(seriesKeys.claim(claim));
  const included = counted.get(claimRow) ?? new Set<Row>();
  for (const row of [podRow, ...[claimRow, ...sums].filter((each) => !included.has(each))]) {
    add(row, volumeUsedBytes, usedBytes);
    add(row, volumeCapacityBytes, capacityBytes);
    included.add(row);
  }
  counted.set(claimRow, included);
}

function addRow(sum: Row, row: Row, fromColumn: number): void {
  for (let column = fromColumn; column <= columnOf.restarts; column++) add(sum, column, row[column] ?? Number.NaN);
}

/** A sum stays unknown until it gets a known value. */
function add(sum: Row, column: number, value: number): void {
  if (Number.isNaN(value)) return;
  const before = sum[column] ?? Number.NaN;
  sum[column] = Number.isNaN(before) ? value : before + value;
}
