import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { isFinalPhase, type Pod } from '@berth/api';
import { imageSection, loadedImagesOf } from '@berth/api/images';
import { policySection } from '@berth/api/network-policy';
import { KernelOomLog } from './cgroup/kernel-oom-log.ts';
import { CgroupUsage } from './cgroup/usage-source.ts';
import { openContainerLogs } from './container-logs/open-container-logs.ts';
import { hostResolver } from './dns/host-resolver.ts';
import { killOrphans } from './host/orphan-processes.ts';
import { hostPodPorts, keepOomGroups } from './host-pod-ports.ts';
import { ImageCleaner } from './image/image-cleaner.ts';
import { EngineImageProvider } from './image/image-provider.ts';
import { ImageUse } from './image/image-use.ts';
import { PassedTags } from './image/passed-tags.ts';
import { PrivateImages } from './image/private-images.ts';
import { RecordedImages } from './image/recorded-images.ts';
import type { AgentGauges } from './metrics/agent-metrics.ts';
import { diskSpace } from './node/host-facts.ts';
import { missingDirectoriesOf, nodeStatus } from './node/node-status.ts';
import type { NodeWatch } from './node/node-watch.ts';
import { createNodeCaptures, type NodeCaptures } from './node-captures.ts';
import { openDiskGuard } from './node-disk-guard.ts';
import { openNodeWatch } from './node-health.ts';
import { type IngressContext, openNodeIngress } from './node-ingress.ts';
import { openLogRetention } from './node-logs.ts';
import { NodeNetwork, type NodeNetworkOptions } from './node-network.ts';
import { hostProbePorts } from './node-probes.ts';
import { openNodePublicDns } from './node-public-dns.ts';
import { createNodeStorage, type NodeStorage } from './node-storage.ts';
import type { Host } from './open-host.ts';
import type { PodManager } from './pod/pod-manager.ts';
import { scopeLabels } from './pod-model/container-identity.ts';
import { ContainerTable } from './pod-model/container-table.ts';
import { isMember, type ObservedContainer } from './pod-model/observed-container.ts';
import { specifiedContainers } from './pod-model/pod-situation.ts';
import { openPodRuntime } from './pod-runtime.ts';
import { ConfigStore } from './pod-spec/config-store.ts';
import { commandResolver } from './pod-spec/private-commands.ts';
import type { RetainedLogs } from './retained-logs/retained-logs.ts';
import { EndpointDrain } from './session/endpoint-drain.ts';
import { EventReports } from './session/event-reports.ts';
import { NodeSections } from './session/node-sections.ts';
import type { ReportQueue } from './session/report-queue.ts';
import type { PauseGate } from './suspension/pause-gate.ts';
import { ActivityMeter } from './usage/activity-meter.ts';
import { ProbeTiming } from './usage/probe-timing.ts';
import { type AddressedPod, fetchText, SeriesReader } from './usage/series-reader.ts';
import { StorageStats } from './usage/storage-stats.ts';
import { UsageMeter } from './usage/usage-meter.ts';
import type { VolumeCaptures } from './volume/capture/volume-captures.ts';
import { PodCertificateManager, type RequestCertificate } from './volume/pod-certificate-manager.ts';
import { HostPodFiles } from './volume/pod-files.ts';
import { type RequestToken, TokenManager } from './volume/token-manager.ts';

export interface NodeWorkOptions extends IngressContext {
  readonly reports: ReportQueue;
  readonly reservedAddresses: NodeNetworkOptions['reservedAddresses'];
  /** Whether the agent has a session with a server that reaches the leader. */
  readonly hasContact: () => boolean;
  readonly apiAddresses?: NodeNetworkOptions['apiAddresses'];
  readonly requestToken: RequestToken;
  readonly requestCertificate: RequestCertificate;
}

/** The components that run pods on this node. They keep working while no server is reachable. */
export interface NodeWork extends AsyncDisposable {
  readonly host: Host;
  /** The runtime directory, as a path in the agent's mount namespace. */
  readonly runtimeDir: string;
  readonly config: ConfigStore;
  readonly reports: ReportQueue;
  readonly sections: NodeSections;
  readonly drain: EndpointDrain;
  readonly network: NodeNetwork;
  readonly files: HostPodFiles;
  readonly tokens: TokenManager;
  readonly storage: NodeStorage;
  readonly captures: VolumeCaptures;
  readonly pauses: PauseGate;
  readonly processes: Pick<NodeCaptures, 'cgroups' | 'suspension'>;
  readonly containers: ContainerTable;
  readonly images: EngineImageProvider;
  readonly imageCleaner: ImageCleaner;
  readonly recordedImages: RecordedImages;
  readonly podManager: PodManager;
  readonly retainedLogs: RetainedLogs;
  readonly watch: NodeWatch;
  readonly usage: { readonly groups: CgroupUsage; readonly meter: UsageMeter };
  readonly gauges: Pick<AgentGauges, 'pods' | 'containers' | 'engineResponds' | 'policies'>;
  /** The reasons why the node is not ready, one sentence each. */
  notReady(): readonly string[];
}

/**
 * Starts in three phases: load the existing state, construct the components, then subscribe and start. Resolves when the
 * engine's containers are known. No pod is assigned before that, because the caller connects to a server afterwards.
 */
export async function openNodeWork(context: NodeWorkOptions): Promise<NodeWork> {
  const { options, host, scope, offline, reports, world, log } = context;
  await using stack = new AsyncDisposableStack();

  const imageUse = await ImageUse.open(join(options.dataDir, 'images.json'), world, log);
  const privateImages = await PrivateImages.open(join(options.dataDir, 'private-images.json'), host.engine, log);
  const passedTags = await PassedTags.open(join(options.dataDir, 'passed-tags'), log);
  const logs = await openContainerLogs({ ...options, host, onGap: () => context.metrics.logGaps.inc(), world, log });
  stack.use(logs);
  const onLost = (containerIds: readonly string[]) => void killOrphans(containerIds, log);
  const oomKills = stack.use(new KernelOomLog());
  const onListed = (seconds: number) => context.metrics.relistSeconds.observe(seconds);
  const containers = stack.use(
    await ContainerTable.open({ engine: host.engine, world, scope, log, onListed, onLost, oomKills }),
  );

  // Do not await between here and `subscribe`: the callbacks may run only once all components exist.
  const onDue = (uid: string): void => podManager.filesDue(uid);
  const { holdLog, retainedLogs } = openLogRetention(context, containers, logs);
  stack.use(retainedLogs);
  const config = new ConfigStore();
  const sections = new NodeSections({ reports, world, log });
  const drain = new EndpointDrain({ nodeName: scope.nodeName, reports, world });
  const podOf = (uid: string): Pod | undefined => podManager.find(uid)?.pod;
  const network = stack.use(
    createNetwork(context, { config, containers, sections, podOf }, (table) => {
      drain.applied(table);
      podManager.networkChanged();
    }),
  );
  // Not awaited: a slow nft must not hold back the next section, which may make new pods wait.
  stack.use(sections.subscribe(policySection, (entries) => void network.policies.update(entries)));
  const { ipv6, podCidr, reach } = network;
  stack.use(openNodeIngress(context, { sections, containers, podCidr, reach, ipv6 }));
  stack.use(openNodePublicDns(context, { sections, network }));
  const tokens = new TokenManager({ ask: context.requestToken, saved: offline, world, onDue });
  const certificates = new PodCertificateManager({
    ask: context.requestCertificate,
    config,
    world,
    onDue,
  });
  const storage = createNodeStorage({
    host,
    labels: scopeLabels(scope),
    kubeletDir: options.kubeletDir,
    volumeRetentionMs: options.volumeRetentionMs,
    retainedLogs,
    config,
    reports,
    events: new EventReports(reports),
    tokens,
    onDue,
    onDrivers: () => podManager.retryAll(),
    world,
    log,
  });
  const files = createPodFiles(context, network, config, { storage, tokens, certificates });
  const recorded = new RecordedImages({
    engine: host.engine,
    nodeName: scope.nodeName,
    report: (report) => sections.report(imageSection, report),
    onChange: (namespace): void => podManager.imageLoaded(namespace),
    world,
    log,
  });
  stack.use(recorded);
  stack.use(sections.subscribe(imageSection, (entries) => recorded.assign(entries)));
  const images = new EngineImageProvider({
    recorded,
    engine: host.engine,
    defaultRegistry: host.engineFacts.fixed.defaultRegistry,
    config,
    events: new EventReports(reports),
    world,
    privateImages,
    passedTags,
    previous: offline,
    verifiesCredentials: options.verifiesImageCredentials === true,
    onUse: (imageId) => imageUse.record(imageId),
  });
  const nodeCaptures = createNodeCaptures(context, {
    containers,
    storage,
    events: new EventReports(reports),
    podOf,
    resolveCommand: commandResolver(config),
    onChange: (uid): void => podManager.containersChanged(uid),
  });
  const { captures, resumeFailureOf, suspension } = nodeCaptures;
  const probePorts = hostProbePorts(context, nodeCaptures, config);
  const { checker } = probePorts;
  const components = { containers, config, network, files, storage, images, holdLog, checker, served: drain };
  const runtime = openPodRuntime({
    ...context,
    ...probePorts,
    retainedLogs,
    onStatus: (pod, status) => network.podChanged(pod, status),
    podPorts: (own) => ({ ...hostPodPorts(context, { ...components, ...own }), resumeFailureOf }),
  });
  const { podManager, prober } = runtime;
  const watch = openNodeWatch({ ...context, retainedLogs }, storage, network.firstApplied, (health) =>
    reports.nodeStatus({
      status: Buffer.from(JSON.stringify(nodeStatus(context.facts, health))),
      missingDirectories: missingDirectoriesOf(health),
    }),
  );
  const imageCleaner = new ImageCleaner({
    ...options.imageCleaning,
    engine: host.engine,
    use: imageUse,
    recorded,
    usedNow: () => imagesOf(containers.existing()),
    wanted: () => podManager.pods().flatMap(imageReferences),
    releaseLogs: (bytes) => retainedLogs.release(host.directories.own(host.engineFacts.fixed.imageDirectory), bytes),
    disk: () => diskSpace(host.directories.own(host.engineFacts.fixed.imageDirectory)),
    world,
    log,
    onRemoved: () => context.metrics.imagesRemoved.inc(),
  });
  const diskContext = { ...host, engineDirectory: host.engineFacts.fixed.rootDirectory };
  const diskGuard = openDiskGuard({ ...context, diskContext, containers, podManager });
  const seriesReader = new SeriesReader({ pods: () => runningPods(podManager), fetchText, clock: world.clock });
  const groups = new CgroupUsage(host.commands);
  const activity = new ActivityMeter({
    containers: () => containers.existing(),
    pods: () => podManager.pods(),
    // These measurements never stop, so counting the files of a volume may take only a hundredth of the time.
    storage: new StorageStats({ ...diskContext, config, world, restPerWork: 99 }),
    clock: world.clock,
    log,
  });
  const meter = new UsageMeter({
    source: groups,
    containers: () => containers.existing(),
    series: () => seriesReader.read(),
    probes: new ProbeTiming({
      timingsOf: (uid, containerId) => prober.timingsOf(uid, containerId),
      cpus: cpus().length,
      load: () => loadavg()[0] ?? 0,
      clock: world.clock,
    }),
    world,
    log,
    onUsage: (usage) => reports.usage(activity.addTo(usage)),
  });
  stack.use(imageCleaner);
  stack.use(keepOomGroups(context, containers));
  // Disposed of in reverse order and in one tick, so that none of them calls another that has already stopped.
  const synchronous = stack.use(new DisposableStack());
  for (const component of [storage, certificates, tokens, runtime, watch, diskGuard, meter, nodeCaptures]) {
    synchronous.use(component);
  }
  stack.use(captures);

  containers.subscribe({
    onChange(uid) {
      for (const imageId of imagesOf(containers.ofPod(uid))) imageUse.record(imageId);
      offline?.saved.containersChanged(uid, containers.ofPod(uid));
      logs?.update(containers.existing());
      network.policies.containersChanged();
      network.seals.containersChanged();
      network.pods.containersChanged();
    },
    onHealth: (isHealthy) => watch.engineResponds(isHealthy),
  });
  // The subscription reports only later changes, so pass on the current state.
  logs?.update(containers.existing());
  for (const uid of containers.uids()) offline?.saved.containersChanged(uid, containers.ofPod(uid));
  if (!containers.isHealthy) watch.engineResponds(false);
  // Not awaited: a post hook can take minutes.
  void suspension.recover();
  await storage.start();
  await watch.refresh();

  const running = stack.move();
  return {
    host,
    runtimeDir: host.directories.own(options.runtimeDir),
    config,
    reports,
    sections,
    drain,
    network,
    files,
    tokens,
    storage,
    captures,
    pauses: suspension.gate,
    processes: nodeCaptures,
    containers,
    images,
    imageCleaner,
    recordedImages: recorded,
    retainedLogs,
    podManager,
    watch,
    usage: { groups, meter },
    gauges: {
      pods: () => podManager.size,
      containers: () => containers.existing().length,
      engineResponds: () => watch.health.engineResponds,
      policies: network.policies,
    },
    notReady: () => [
      ...(watch.health.engineResponds ? [] : ['the container engine is not responding']),
      ...(network.isOpen ? [] : ["the node's network is not set up yet"]),
    ],
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

function runningPods(podManager: PodManager): readonly AddressedPod[] {
  return podManager
    .reported()
    .flatMap(({ pod, status: { phase, podIP = '' } }) => (phase === 'Running' ? [{ pod, address: podIP }] : []));
}

function imageReferences(pod: Pod): readonly string[] {
  if (isFinalPhase(pod.status?.phase)) return [];
  const volumeImages = (pod.spec.volumes ?? []).flatMap(({ image }) => image?.reference ?? []);
  const loaded = loadedImagesOf(pod.metadata.namespace ?? '', pod);
  return [...specifiedContainers(pod).flatMap(({ spec }) => spec.image ?? []), ...volumeImages, ...loaded];
}

/** Excludes the sandbox image, which the agent rebuilds when it is missing. */
function imagesOf(containers: readonly ObservedContainer[]): readonly string[] {
  return containers.filter(isMember).map(({ imageId }) => imageId);
}

type NetworkSources = Pick<NodeNetworkOptions, 'podOf'> & Pick<NodeWork, 'config' | 'containers' | 'sections'>;

function createNetwork(
  {
    options,
    host,
    identity,
    scope,
    facts,
    metrics,
    offline,
    reports,
    reservedAddresses,
    apiAddresses,
    world,
    log,
  }: NodeWorkOptions,
  { config, containers, sections, podOf }: NetworkSources,
  onChange: NodeNetworkOptions['onApplied'],
): NodeNetwork {
  const [nodeIp = ''] = facts.addresses;
  return new NodeNetwork({
    host,
    identity,
    scope,
    nodeIp,
    nodeIpv6: options.nodeIpv6,
    runtimeDir: host.directories.own(options.runtimeDir),
    dataDir: options.dataDir,
    sections,
    apiAddresses,
    reservedAddresses,
    previous: offline,
    world,
    log,
    containers: () => containers.existing(),
    podOf,
    namespaceOf: (name) => config.get('Namespace', '', name),
    events: new EventReports(reports),
    onApplied: (table) => {
      reports.networkApplied(table.version);
      metrics.networkVersion.set(table.version);
      onChange(table);
    },
  });
}

function createPodFiles(
  { host, facts }: NodeWorkOptions,
  network: NodeNetwork,
  config: ConfigStore,
  sources: Pick<NodeWork, 'storage' | 'tokens'> & { readonly certificates: PodCertificateManager },
): HostPodFiles {
  const { certificates, storage, tokens } = sources;
  const { directories, mounts, commands } = host;
  const { name: nodeName, addresses: hostIps, allocatable } = facts;
  return new HostPodFiles({
    directories,
    mounts,
    tokens,
    certificates,
    access: storage.access,
    imageVolumes: storage.imageVolumes,
    mounter: storage.mounter,
    drivers: storage.drivers,
    kubeletPods: storage.kubeletPods,
    // A downward API volume cannot expose the pod's IP address (core/v1 DownwardAPIVolumeFile).
    sources: { config, facts: { nodeName, hostIps, allocatable, podIp: '' } },
    cluster: () => network.resolver(),
    hostResolver: () => hostResolver(commands.filePrefix),
  });
}
