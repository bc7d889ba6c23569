import * as api from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import { agentParts } from '@berth/node-agent';
import { type Host, SimProcess } from '../machine/host.ts';
import { simulatedRpc } from '../machine/rpc-client.ts';
import { NodeDisk } from '../volumes/node-disk.ts';
import { VolumeAgent } from '../volumes/volume-agent.ts';
import { type ClusterHost, clusterSettings, type Environment, logOf } from './environment.ts';
import { ModelProxy } from './model-proxy.ts';
import { NodeEngine } from './node-engine.ts';
import { MemoryCheckpoint, ModelGenerationFile, ModelNetwork, modelComposer, modelFiles } from './node-model.ts';

export interface RunningAgent {
  readonly session: agentParts.SessionClient;
  readonly network: ModelNetwork;
  readonly reach: agentParts.NodeReach;
  readonly offline: agentParts.OfflineStart | undefined;
  readonly config: agentParts.ConfigStore;
  readonly podManager: ReturnType<typeof agentParts.openPodRuntime>['podManager'];
}

/** The agent subscribes to every section that the API declares, so that all providers run on the servers. */
const allSections = Object.entries(api).flatMap(([name, value]) =>
  name.endsWith('Section') && typeof value === 'object' ? [value as api.Section<unknown>] : [],
);

const ignore = (): undefined => undefined;
const resolved = async (): Promise<undefined> => undefined;

/** A node: the product's session, assignment and pod runtime on a simulated machine. */
export class NodeHost implements ClusterHost {
  readonly host: Host;
  readonly engine: NodeEngine;
  readonly checkpoint: MemoryCheckpoint;
  readonly proxy: ModelProxy;
  /** The UIDs of the pods that have files on the disk. */
  readonly podDirectories: Set<string> = new Set();
  readonly #disk: NodeDisk | undefined;
  readonly #generations = new ModelGenerationFile();
  readonly #environment: Environment;
  readonly #identity: agentParts.NodeIdentity;
  #savedEpoch: agentParts.NodeEpoch['current'] | undefined;
  #starts = 0;
  process: SimProcess | undefined;
  /** Undefined while the agent is down or starting. */
  running: RunningAgent | undefined;

  constructor(environment: Environment, host: Host, servers: agentParts.NodeIdentity['servers']) {
    this.host = host;
    this.#environment = environment;
    this.engine = new NodeEngine(environment, host);
    this.proxy = new ModelProxy(() => environment.virtual.nowMs);
    this.#disk = environment.volumes && new NodeDisk(environment.volumes, host.name, this.engine);
    this.checkpoint = new MemoryCheckpoint((key) => environment.observer.configReceived(host.name, key));
    const keys = { privateKey: '', certificate: '', caCertificate: '' };
    this.#identity = { ...keys, nodeName: host.name, clusterId: 'simulated', servers, settings: clusterSettings };
  }

  start(): void {
    const { observer, virtual } = this.#environment;
    const process = new SimProcess(virtual, this.host, virtual.randomOf(`${this.host.name} ${this.#starts++}`));
    this.process = process;
    this.#open(process).catch((error: unknown) => observer.crashed(this.host.name, error));
  }

  kill(): void {
    this.process?.kill();
    this.process = undefined;
    this.running = undefined;
  }

  losePower(): void {
    this.engine.losePower();
    this.proxy.losePower();
    this.#disk?.losePower();
    this.checkpoint.entries.clear();
  }

  async #open(process: SimProcess): Promise<void> {
    const { world } = process;
    const log = logOf(this.host.name, this.#environment.observer);
    const identity = this.#identity;
    const scope = { clusterId: identity.clusterId, nodeName: identity.nodeName };
    const facts = this.#facts();
    const engine = this.engine.connect(process);
    const servers = await agentParts.KnownServers.open(
      { loadServers: resolved, saveServers: resolved },
      identity.servers,
      log,
    );
    const containers = await agentParts.ContainerTable.open({ engine, world, scope, log });
    const offline: agentParts.OfflineStart | undefined = this.#environment.scenario.settings.startsOffline
      ? await agentParts.OfflineStart.open({
          ...{ scope, world, log, checkpoint: this.checkpoint, durationMs: 3_600_000 },
          disk: this.#generations.open(process),
          hasContact: () => session.healthyAddress !== undefined,
          onSaved: () => session.flush(),
        })
      : undefined;
    const reports: agentParts.ReportQueue = new agentParts.ReportQueue(() => session.flush(), offline?.saved);
    const rpc = simulatedRpc(this.#environment.network, process);
    const epoch = new agentParts.NodeEpoch({
      saved: this.#savedEpoch,
      save: (later) =>
        process.later(this.#environment.scenario.settings.syncMs, () => {
          this.#savedEpoch = later;
        }),
      clock: world.clock,
    });
    const session = new agentParts.SessionClient({
      identity: () => identity,
      epoch,
      servers,
      reports,
      rpc,
      world,
      log,
    });
    const config = new agentParts.ConfigStore();
    const network = new ModelNetwork(containers, offline);
    const reach = new agentParts.NodeReach(scope.nodeName);
    const sections = new agentParts.NodeSections({ reports, world, log });
    for (const section of allSections) sections.subscribe(section, resolved);
    this.proxy.attach(sections, world);
    const drain = new agentParts.EndpointDrain({ nodeName: scope.nodeName, reports, world });
    const disk = this.#disk;
    const volumes: VolumeAgent | undefined =
      disk &&
      new VolumeAgent({
        disk,
        process,
        engine,
        containers,
        sections,
        session,
        offline,
        config,
        log,
        pods: () => podManager,
      });
    const checker = volumes
      ? agentParts.pauseAwareChecker(engine, volumes.suspension.gate, world)
      : new agentParts.HostHealthChecker(engine, world);
    const files = modelFiles(config, reports, this.podDirectories, disk);
    const { podManager } = agentParts.openPodRuntime({
      ...{ facts, reports, checker, world },
      metrics: agentParts.agentInstruments(),
      onStatus: (pod, status) => reach.podChanged(pod, status),
      podPorts: ({ events }) => ({
        ...{ engine, containers, scope, network, events, world, log },
        ...idlePorts,
        served: drain,
        files,
        resumeFailureOf: (uid) => volumes?.suspension.failureOf(uid),
        composer: modelComposer(scope),
        images: {
          async ensure(_pod, { spec: { image = '' } }) {
            if ((await engine.inspectImage(image)) === undefined) await engine.pullImage(image, undefined);
          },
        },
        hooks: new agentParts.LifecycleHooks({ checker, world, hostIps: () => facts.addresses }),
        starts: new agentParts.StartLimiter(2),
      }),
    });
    if (volumes !== undefined) await volumes.start();
    const health = () => ({ engineResponds: containers.isHealthy, problems: {}, images: [] });
    containers.subscribe({
      onChange: ignore,
      onHealth: () =>
        reports.nodeStatus({ status: Buffer.from(JSON.stringify(agentParts.nodeStatus(facts, health()))) }),
    });
    const machine: agentParts.LinkedMachine = {
      checkpoint: this.checkpoint,
      health,
      openTunnel: ignore,
      assignment: {
        onNode: (node) => network.nodeChanged(node),
        onNetwork(table) {
          network.table = agentParts.wholeTable(table);
          reports.networkApplied(table.version);
          drain.applied(table);
          podManager.networkChanged();
        },
        onRemoveFolder({ folder, name, uid }) {
          const release = async (): Promise<void> => {
            disk?.release(folder, uid, world.clock.wallMs());
            reports.folder({ name, uid, gone: true });
          };
          void (volumes?.calls.use(release) ?? release());
        },
        leftovers: () => process.later(1, () => [...this.podDirectories]),
      },
    };
    agentParts.openServerLink({
      ...{ session, facts, machine, offline, world, log },
      work: { podManager, config, reports, sections, drain },
      onUnreachable: ignore,
      onCaBundle: ignore,
      onRemoved: ignore,
    });
    if (process.isAlive) this.running = { session, network, reach, offline, config, podManager };
  }

  #facts(): agentParts.NodeFacts {
    const { ip, name, zone } = this.host;
    const capacity = { cpu: `${this.#environment.scenario.settings.nodeCpuMillis}m`, memory: '16Gi', pods: '110' };
    return {
      name,
      labels: { [api.hostnameLabel]: name, [api.zoneLabel]: zone },
      annotations: { [api.buildVersionAnnotation]: releaseVersion },
      taints: [],
      addresses: [ip],
      capacity,
      allocatable: capacity,
      runtimes: [],
      system: {
        ...{ machineID: name, systemUUID: name, bootID: name, kernelVersion: '6.0', osImage: 'Simulated Linux' },
        ...{ containerRuntimeVersion: 'fake://1', kubeletVersion: '', kubeProxyVersion: '' },
        ...{ operatingSystem: 'linux', architecture: 'amd64' },
      },
    };
  }
}

/** The ports for parts of a machine that are not simulated. */
const idlePorts = {
  restoreSandboxImage: resolved,
  handOver: resolved,
  countRestart: ignore,
  groups: { limit: resolved, memoryInUse: resolved, remove: resolved },
  devices: { reserve: () => ({ devices: '', [Symbol.dispose]: ignore }) },
  processes: { shareNetwork: async () => true, enableOomGroupKill: resolved },
} satisfies Partial<agentParts.PodPorts>;
