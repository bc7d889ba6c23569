import type { CgroupStats, InterfaceStats } from '../cgroup/cgroup-stats.ts';
import type { EngineInfo } from '../engine/engine.ts';
import { type ContainerStats, type NodeStats, type PodStats, podTotal } from '../usage/node-stats.ts';
import { type Labels, MetricText } from './metric-text.ts';

type Counter = readonly [field: Exclude<keyof CgroupStats, 'devices'>, name: string, help: string, labels?: Labels];

const cpuUsage: Counter = ['cpuSeconds', 'container_cpu_usage_seconds_total', 'CPU time used.', { cpu: 'total' }];
const memoryUse: readonly Counter[] = [
  ['memoryBytes', 'container_memory_usage_bytes', 'Memory in use, including the page cache.'],
  ['workingSetBytes', 'container_memory_working_set_bytes', 'Memory in use, without inactive file pages.'],
  ['rssBytes', 'container_memory_rss', 'Anonymous memory in bytes.'],
  ['cacheBytes', 'container_memory_cache', 'Page cache in bytes.'],
  ['swapBytes', 'container_memory_swap', 'Swap in use, in bytes.'],
];
const faults = 'Page faults.';
const groupCounters: readonly Counter[] = [
  cpuUsage,
  ['cpuUserSeconds', 'container_cpu_user_seconds_total', 'CPU time used in user mode.'],
  ['cpuSystemSeconds', 'container_cpu_system_seconds_total', 'CPU time used in the kernel.'],
  ...memoryUse,
  ['memoryPeakBytes', 'container_memory_max_usage_bytes', 'The highest memory use so far.'],
  ['mappedFileBytes', 'container_memory_mapped_file', 'Memory-mapped files in bytes.'],
  ['memoryLimitHits', 'container_memory_failcnt', 'Times that the memory limit was reached.'],
  ['pageFaults', 'container_memory_failures_total', faults, { failure_type: 'pgfault', scope: 'container' }],
  ['majorPageFaults', 'container_memory_failures_total', faults, { failure_type: 'pgmajfault', scope: 'container' }],
  ['oomKills', 'container_oom_events_total', 'Processes killed for lack of memory.'],
  ['threads', 'container_threads', 'Threads that exist.'],
];
/** Only of containers with a CPU limit. */
const throttling: readonly Counter[] = [
  ['periods', 'container_cpu_cfs_periods_total', 'Periods of the CPU limit that have passed.'],
  ['throttledPeriods', 'container_cpu_cfs_throttled_periods_total', 'Periods in which the container was throttled.'],
  ['throttledSeconds', 'container_cpu_cfs_throttled_seconds_total', 'Time for which the container was throttled.'],
];
const noContainer = { container: '', image: '', name: '' } as const;
const cpuPeriodMicros = 100_000;

/** `/metrics/cadvisor`, with cAdvisor's names and labels. As there, the series of a whole pod and of the machine have an empty `container` and `image`. */
export function cadvisorMetrics(node: NodeStats, machine: Pick<EngineInfo, 'cpus' | 'memoryBytes'>): string {
  const text = new MetricText();
  text.add('machine_cpu_cores', 'Logical CPU cores.', {}, machine.cpus);
  text.add('machine_memory_bytes', 'Installed memory.', {}, machine.memoryBytes);
  const root = { ...noContainer, id: '/', namespace: '', pod: '' };
  addCounters(text, groupCounters, root, (field) => node.machine[field]);
  addInterfaces(text, root, node.interfaces);
  for (const pod of node.pods) {
    const whole = { ...noContainer, id: `/berth/pod${pod.uid}`, namespace: pod.namespace, pod: pod.name };
    addCounters(text, [cpuUsage], whole, () => pod.cpuSeconds);
    addCounters(text, memoryUse, whole, (field) => podTotal(pod, field));
    const { id = '', image = '' } = pod.sandbox ?? {};
    addInterfaces(text, { ...whole, id: `${whole.id}/${id}`, image, name: id }, pod.interfaces);
    for (const container of pod.containers) addContainer(text, pod, container, node.atMs);
  }
  return text.toString();
}

function addCounters(
  text: MetricText,
  counters: readonly Counter[],
  labels: Labels,
  read: (field: Counter[0]) => number,
): void {
  for (const [field, name, help, more] of counters) text.add(name, help, { ...labels, ...more }, read(field));
}

function addContainer(
  text: MetricText,
  pod: PodStats,
  { container, groupId, stats }: ContainerStats,
  atMs: number,
): void {
  const { id, identity, image, limits, state } = container;
  const labels = {
    container: identity.container,
    id: groupId,
    image,
    name: id,
    namespace: pod.namespace,
    pod: pod.name,
  };
  addCounters(text, groupCounters, labels, (field) => stats[field]);
  if (limits.cpuQuotaMicros > 0) {
    addCounters(text, throttling, labels, (field) => stats[field]);
    text.add('container_spec_cpu_quota', 'CPU limit in microseconds per period.', labels, limits.cpuQuotaMicros);
  }
  text.add('container_spec_cpu_period', 'Period of the CPU limit in microseconds.', labels, cpuPeriodMicros);
  text.add('container_spec_cpu_shares', 'CPU weight; 1024 stands for one requested CPU.', labels, limits.cpuShares);
  text.add('container_spec_memory_limit_bytes', 'Memory limit; 0 for none.', labels, limits.memoryBytes);
  text.add(
    'container_start_time_seconds',
    'Start time since the Unix epoch.',
    labels,
    Math.floor(state.startedAtMs / 1000),
  );
  text.add('container_last_seen', 'When the container was last seen running.', labels, Math.floor(atMs / 1000));
  for (const { device, readBytes, reads, writes, writtenBytes } of stats.devices) {
    const ofDevice = { ...labels, device };
    text.add('container_fs_reads_total', 'Completed reads.', ofDevice, reads);
    text.add('container_fs_writes_total', 'Completed writes.', ofDevice, writes);
    text.add('container_fs_reads_bytes_total', 'Bytes read.', ofDevice, readBytes);
    text.add('container_fs_writes_bytes_total', 'Bytes written.', ofDevice, writtenBytes);
  }
}

function addInterfaces(text: MetricText, labels: Labels, interfaces: readonly InterfaceStats[]): void {
  for (const each of interfaces) {
    const ofInterface = { ...labels, interface: each.name };
    for (const [direction, verb] of [
      ['receive', 'received'],
      ['transmit', 'transmitted'],
    ] as const) {
      const { bytes, dropped, errors, packets } = each[direction];
      text.add(`container_network_${direction}_bytes_total`, `Bytes ${verb}.`, ofInterface, bytes);
      text.add(`container_network_${direction}_packets_total`, `Packets ${verb}.`, ofInterface, packets);
      text.add(`container_network_${direction}_errors_total`, `Errors in packets ${verb}.`, ofInterface, errors);
      text.add(
        `container_network_${direction}_packets_dropped_total`,
        `Packets dropped instead of being ${verb}.`,
        ofInterface,
        dropped,
      );
    }
  }
}

/** `/metrics/resource`, which metrics-server reads. */
export function resourceMetrics(node: NodeStats): string {
  const text = new MetricText(node.atMs);
  const add = (subject: string, labels: Labels, cpuSeconds: number, workingSetBytes: number): void => {
    text.add(`${subject}_cpu_usage_seconds_total`, `CPU time used by the ${subject}.`, labels, cpuSeconds);
    text.add(`${subject}_memory_working_set_bytes`, `Working set of the ${subject}.`, labels, workingSetBytes);
  };
  add('node', {}, node.machine.cpuSeconds, node.machine.workingSetBytes);
  for (const pod of node.pods) {
    const ofPod = { namespace: pod.namespace, pod: pod.name };
    add('pod', ofPod, pod.cpuSeconds, podTotal(pod, 'workingSetBytes'));
    for (const { container, stats } of pod.containers) {
      const labels = { ...ofPod, container: container.identity.container };
      add('container', labels, stats.cpuSeconds, stats.workingSetBytes);
      text.add(
        'container_start_time_seconds',
        'Start time since the Unix epoch.',
        labels,
        container.state.startedAtMs / 1000,
      );
    }
  }
  return text.toString();
}
