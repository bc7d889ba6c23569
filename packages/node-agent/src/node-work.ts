import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { isFinalPhase, type Pod } from '@berth/api';
import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { ConfigStore } from './container/config-store.ts';
import { openContainerLogs } from './container-logs/open-container-logs.ts';
import { hostResolver } from './dns/host-resolver.ts';
import { killOrphans } from './host/orphan-processes.ts';
import type { NodeIdentity } from './identity/node-identity.ts';
import { ImageCleaner } from './image/image-cleaner.ts';
import { EngineImageProvider } from './image/image-provider.ts';
import { ImageUse } from './image/image-use.ts';
import { PrivateImages } from './image/private-images.ts';
import type { Log } from './logging/log.ts';
import type { Machine } from './machine.ts';
import { machinePodPorts, type OpenedParts } from './machine-pod-ports.ts';
import type { AgentGauges, AgentMetrics } from './metrics/agent-metrics.ts';
import { diskSpace } from './node/machine-facts.ts';
import { type NodeFacts, nodeStatus } from './node/node-status.ts';
import type { NodeWatch } from './node/node-watch.ts';
import { openNodeWatch } from './node-health.ts';
import { NodeNetwork, type NodeNetworkOptions } from './node-network.ts';
import { type NodeStorage, openNodeStorage } from './node-storage.ts';
import { type NodeScope, scopeLabels } from './pod/container-identity.ts';
import { ContainerTable } from './pod/container-table.ts';
import { isMember, type ObservedContainer } from './pod/observed-container.ts';
import { PodManager } from './pod/pod-manager.ts';
import { specifiedContainers } from './pod/pod-situation.ts';
import { MachineHealthChecker } from './probe/health-check.ts';
import { NodeProber } from './probe/node-prober.ts';
import { EventReports } from './session/event-reports.ts';
import { ReportQueue } from './session/report-queue.ts';
import { StatusReports } from './session/status-reports.ts';
import { DiskGuard } from './usage/disk-guard.ts';
import { diskUse } from './usage/disk-use.ts';
import { ProbeTiming } from './usage/probe-timing.ts';
import { type AddressedPod, fetchText, SeriesReader } from './usage/series-reader.ts';
import { UsageMeter } from './usage/usage-meter.ts';
import { CgroupUsage } from './usage/usage-source.ts';
import { PodCertificateManager, type RequestCertificate } from './volume/pod-certificate-manager.ts';
import { MachinePodFiles } from './volume/pod-files.ts';
import { type RequestToken, TokenManager } from './volume/token-manager.ts';

export interface NodeWorkOptions {
  readonly options: AgentOptions;
  readonly machine: Machine;
  readonly identity: NodeIdentity;
  readonly scope: NodeScope;
  readonly facts: NodeFacts;
  readonly sandboxImage: string;
  readonly metrics: Omit<AgentMetrics, 'registry'>;
  readonly reservedAddresses: NodeNetworkOptions['reservedAddresses'];
  readonly askToken: RequestToken;
  readonly askCertificate: RequestCertificate;
  readonly world: World;
  readonly log: Log;
}

/** Everything that works on the machine, servers or no servers. */
export interface NodeWork extends AsyncDisposable {
  readonly machine: Machine;
  /** As the agent sees it. */
  readonly runtimeDir: string;
  readonly config: ConfigStore;
  readonly reports: ReportQueue;
  readonly network: NodeNetwork;
  readonly files: MachinePodFiles;
  readonly tokens: TokenManager;
  readonly storage: NodeStorage;
  readonly containers: ContainerTable;
  readonly images: EngineImageProvider;
  readonly podManager: PodManager;
  readonly watch: NodeWatch;
  readonly usage: { readonly groups: CgroupUsage; readonly meter: UsageMeter };
  readonly gauges: Pick<AgentGauges, 'pods' | 'containers' | 'engineAnswers'>;
  /** What keeps the node from being of use, one sentence each. */
  notReady(): readonly string[];
  /** Calls `wake` whenever there is something to report. */
  onReport(wake: () => void): void;
}

/** Resolves when the engine's containers are known. */
export async function openNodeWork(parts: NodeWorkOptions): Promise<NodeWork> {
  const { options, machine, scope, world, log } = parts;
  // The table is opened first, and tells of changes before the rest stands.
  const late: { work?: NodeWork } = {};
  const imageUse = await ImageUse.open(join(options.dataDir, 'images.json'), world, log);
  const privateImages = await PrivateImages.open(join(options.dataDir, 'private-images.json'), machine.engine, log);
  const logs = await openContainerLogs({ ...options, machine, onGap: () => parts.metrics.logGaps.inc(), world, log });
  const containers = await ContainerTable.open({
    engine: machine.engine,
    world,
    scope,
    log,
    onChange: (uid) => {
      for (const imageId of imagesOf(late.work?.containers.ofPod(uid) ?? [])) imageUse.record(imageId);
      if (late.work !== undefined) logs?.update(late.work.containers.existing());
      late.work?.podManager.containersChanged(uid);
      late.work?.network.pods.containersChanged();
    },
    onHealth: (answers) => {
      late.work?.watch.engineAnswers(answers);
      if (answers) late.work?.podManager.retryAll();
    },
    onLost: (containerIds) => void killOrphans(containerIds, log),
  });
  let wake = () => {};
  const reports = new ReportQueue(() => wake());
  const config = new ConfigStore();
  const network = openNetwork(parts, containers, reports, () => late.work?.podManager.networkChanged());
  const tokens = new TokenManager({ ask: parts.askToken, world, onDue: (uid) => late.work?.podManager.filesDue(uid) });
  const certificates = new PodCertificateManager({
    ask: parts.askCertificate,
    config,
    world,
    onDue: (uid) => late.work?.podManager.filesDue(uid),
  });
  const storage = await openNodeStorage({
    machine,
    labels: scopeLabels(scope),
    kubeletDir: options.kubeletDir,
    config,
    reports,
    events: new EventReports(reports),
    tokens,
    onDue: (uid) => late.work?.podManager.filesDue(uid),
    onDrivers: () => late.work?.podManager.retryAll(),
    world,
    log,
  });
  const files = openFiles(parts, network, config, { storage, tokens, certificates });
  const images = new EngineImageProvider({
    engine: machine.engine,
    defaultRegistry: machine.engineInfo.defaultRegistry,
    config,
    events: new EventReports(reports),
    world,
    privateImages,
    verifiesCredentials: options.verifiesImageCredentials === true,
    onUse: (imageId) => imageUse.record(imageId),
  });
  const holdLog = logs && ((containerId: string) => logs.hold(containerId));
  const { podManager, prober } = openPods(parts, {
    containers,
    config,
    network,
    files,
    reports,
    storage,
    images,
    holdLog,
  });
  const watch = openNodeWatch(parts, storage, (health) =>
    reports.nodeStatus({ status: Buffer.from(JSON.stringify(nodeStatus(parts.facts, health))) }),
  );
  const cleaner = new ImageCleaner({
    ...options.imageCleaning,
    engine: machine.engine,
    use: imageUse,
    usedNow: () => imagesOf(containers.existing()),
    wanted: () => podManager.pods().flatMap(imageReferences),
    disk: () => diskSpace(machine.directories.own(machine.imageDirectory)),
    world,
    log,
    onRemoved: () => parts.metrics.imagesRemoved.inc(),
  });
  const measured = { ...machine, engineDirectory: machine.engineInfo.rootDirectory };
  const guard = new DiskGuard({
    pods: () => podManager.reported(),
    measure: (pod) => diskUse(measured, pod, containers.ofPod(pod.metadata.uid ?? '')),
    evict: (pod, message) => podManager.evict(pod.metadata.uid ?? '', message),
    world,
    log,
  });
  const reader = new SeriesReader({ pods: () => runningPods(podManager), fetchText, clock: world.clock });
  const groups = new CgroupUsage(machine.commands);
  const meter = new UsageMeter({
    source: groups,
    containers: () => containers.existing(),
    series: () => reader.read(),
    probes: new ProbeTiming({
      timingsOf: (uid, containerId) => prober.timingsOf(uid, containerId),
      cpus: cpus().length,
      load: () => loadavg()[0] ?? 0,
      clock: world.clock,
    }),
    world,
    log,
    onUsage: (usage) => reports.usage(usage),
  });
  const work: NodeWork = {
    machine,
    runtimeDir: machine.directories.own(options.runtimeDir),
    config,
    reports,
    network,
    files,
    tokens,
    storage,
    containers,
    images,
    podManager,
    watch,
    usage: { groups, meter },
    gauges: {
      pods: () => podManager.size,
      containers: () => containers.existing().length,
      engineAnswers: () => watch.health.engineAnswers,
    },
    notReady: () => [
      ...(watch.health.engineAnswers ? [] : ['the container engine does not answer']),
      ...(network.isOpen ? [] : ["the node's network is not set up yet"]),
    ],
    onReport: (next) => {
      wake = next;
    },
    async [Symbol.asyncDispose]() {
      meter[Symbol.dispose]();
      guard[Symbol.dispose]();
      watch[Symbol.dispose]();
      prober[Symbol.dispose]();
      podManager[Symbol.dispose]();
      tokens[Symbol.dispose]();
      certificates[Symbol.dispose]();
      storage[Symbol.dispose]();
      await cleaner[Symbol.asyncDispose]();
      await network[Symbol.asyncDispose]();
      await containers[Symbol.asyncDispose]();
      await logs?.[Symbol.asyncDispose]();
    },
  };
  late.work = work;
  logs?.update(containers.existing());
  await watch.refresh();
  return work;
}

function runningPods(podManager: PodManager): readonly AddressedPod[] {
  return podManager
    .reported()
    .flatMap(({ pod, status: { phase, podIP = '' } }) => (phase === 'Running' ? [{ pod, address: podIP }] : []));
}

function imageReferences(pod: Pod): readonly string[] {
  if (isFinalPhase(pod.status?.phase)) return [];
  const ofVolumes = (pod.spec.volumes ?? []).flatMap(({ image }) => image?.reference ?? []);
  return [...specifiedContainers(pod).flatMap(({ spec }) => spec.image ?? []), ...ofVolumes];
}

/** Without those of sandboxes: their image is made when it is missing. */
function imagesOf(containers: readonly ObservedContainer[]): readonly string[] {
  return containers.filter(isMember).map(({ imageId }) => imageId);
}

function openNetwork(
  { machine, identity, scope, facts, metrics, reservedAddresses, world, log }: NodeWorkOptions,
  containers: ContainerTable,
  reports: ReportQueue,
  onChange: () => void,
): NodeNetwork {
  const [nodeIp = ''] = facts.addresses;
  return new NodeNetwork({
    machine,
    identity,
    scope,
    nodeIp,
    reservedAddresses,
    world,
    log,
    containers: () => containers.existing(),
    events: new EventReports(reports),
    onApplied: (version) => {
      reports.networkApplied(version);
      metrics.networkVersion.set(version);
      onChange();
    },
  });
}

function openFiles(
  { machine, facts }: NodeWorkOptions,
  network: NodeNetwork,
  config: ConfigStore,
  {
    certificates,
    storage,
    tokens,
  }: Pick<NodeWork, 'storage' | 'tokens'> & { readonly certificates: PodCertificateManager },
): MachinePodFiles {
  const { directories, mounts, commands } = machine;
  const { name: nodeName, addresses: hostIps, allocatable } = facts;
  return new MachinePodFiles({
    directories,
    mounts,
    tokens,
    certificates,
    access: storage.access,
    imageVolumes: storage.imageVolumes,
    mounter: storage.mounter,
    drivers: storage.drivers,
    // No file of a volume may tell the pod's address (core/v1 DownwardAPIVolumeFile).
    sources: { config, facts: { nodeName, hostIps, allocatable, podIp: '' } },
    cluster: () => network.resolver(),
    hostResolver: () => hostResolver(commands.filePrefix),
  });
}

interface PodParts extends Omit<OpenedParts, 'checker' | 'events' | 'podOf'> {
  readonly reports: ReportQueue;
}

function openPods(
  parts: NodeWorkOptions,
  opened: PodParts,
): { readonly podManager: PodManager; readonly prober: NodeProber } {
  const { machine, facts, metrics, world } = parts;
  const { reports } = opened;
  const hostIps = () => facts.addresses;
  const events = new EventReports(reports);
  const checker = new MachineHealthChecker(machine.engine, world);
  const statuses = new StatusReports({
    reports,
    world,
    onStarted(seconds) {
      metrics.podStartSeconds.observe(seconds);
      metrics.kubeletPodStartSeconds.observe(seconds);
    },
  });
  const prober = new NodeProber({
    world,
    checker,
    events,
    hostIps,
    onReport: (uid, containerId, report) => podManager.probed(uid, containerId, report),
    onOutcome(probed) {
      metrics.probes.inc({ kind: probed.kind, outcome: probed.ok ? 'success' : 'failure' });
      metrics.probesOfPods.record(probed);
    },
  });
  const podManager: PodManager = new PodManager({
    ports: machinePodPorts(parts, { ...opened, events, checker, podOf: (uid) => podManager.find(uid)?.pod }),
    hostIps,
    allocatable: facts.allocatable,
    onStatus: (pod, status) => statuses.status(pod, status),
    onGone: (uid, pod) => {
      prober.forget(uid);
      metrics.probesOfPods.forget(uid);
      statuses.gone(uid, pod);
    },
    onPass: (situation) => prober.follow(situation),
  });
  return { podManager, prober };
}
