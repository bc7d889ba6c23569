import { type CheckTask, directorySection, isResticTask, type NodeTask, nodeTasksSection } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { SimProcess } from '../machine/host.ts';
import { type ModelCapture, modelFreezer, modelWatchdog, takeCapture } from './model-captures.ts';
import { confirmTask, ModelRestic } from './model-restic.ts';
import { receiveCopy, removeCopy } from './model-rsync.ts';
import { modelSpace, writeDirectory } from './model-space.ts';
import { type NodeDisk, recordDirectories } from './node-disk.ts';

export interface VolumeAgentPorts {
  readonly disk: NodeDisk;
  readonly process: SimProcess;
  readonly engine: agentParts.Engine;
  readonly containers: agentParts.ContainerTable;
  readonly sections: agentParts.NodeSections;
  readonly session: agentParts.SessionClient;
  readonly offline: agentParts.OfflineStart | undefined;
  readonly config: agentParts.ConfigStore;
  readonly log: agentParts.Log;
  /** Available from `start` on. */
  pods(): ReturnType<typeof agentParts.openPodRuntime>['podManager'];
}

type SourceOptions = agentParts.FailoverSourceOptions;

/** Connects the product's task runner, suspension, captures and fence of one agent process to the modelled disk. */
export class VolumeAgent {
  readonly ports: VolumeAgentPorts;
  readonly suspension: agentParts.PodSuspension;
  readonly space: agentParts.VolumeSpace;
  readonly refreshes: agentParts.RefreshCaptures;
  readonly restic: ModelRestic = new ModelRestic(this);
  /** The long work on the volumes, and the short calls. */
  readonly gate: agentParts.VolumeGate = new agentParts.VolumeGate();
  readonly calls: agentParts.VolumeGate = new agentParts.VolumeGate();
  readonly #fence: agentParts.VolumeFence;
  readonly #source: agentParts.FailoverSource;

  constructor(ports: VolumeAgentPorts) {
    const { containers, disk, engine, log, pods, process, session } = ports;
    const { world } = process;
    const files = disk.recordsOf(process);
    const membersOf = (uid: string) => containers.ofPod(uid).filter(agentParts.isMember);
    this.ports = ports;
    this.space = modelSpace(ports);
    this.suspension = new agentParts.PodSuspension({
      ...{ engine, files, world, log },
      podOf: (uid) => pods().find(uid)?.pod,
      containersOf: (uid) =>
        new Map(
          membersOf(uid)
            .filter(agentParts.isRunningMember)
            .map(({ id, identity }) => [identity.container, id]),
        ),
      ownerOf: (id) => (containers.get(id)?.state.kind === 'running' ? containers.get(id)?.identity.uid : undefined),
      hookDirectory: recordDirectories.hooks,
      pausedDirectory: recordDirectories.paused,
      freezer: modelFreezer(ports),
      startWatchdog: () => process.later(50, () => modelWatchdog(ports)),
      onChange: (uid) => pods().containersChanged(uid),
    });
    // A killed agent aborts nothing.
    this.refreshes = new agentParts.RefreshCaptures({ ...world, captures: this, signal: new AbortController().signal });
    const control: Pick<SourceOptions, 'containersOf' | 'evict' | 'pods'> = {
      pods: () => pods().pods(),
      containersOf: (uid) => membersOf(uid).map(({ id }) => id),
      evict(uid, message) {
        disk.world.observer.fenced(disk.node, uid);
        pods().evict(uid, message);
      },
    };
    this.#fence = new agentParts.VolumeFence({
      ...{ ...control, ...kernelView(ports), files, log },
      directory: recordDirectories.leases,
      hasContact: () => session.healthyAddress !== undefined,
      uptimeSeconds: () => disk.uptimeSeconds,
      ensureWatchdog: () => undefined,
    });
    this.#source = new agentParts.FailoverSource({ ...control, ...kernelView(ports), timers: world.timers });
  }

  take(request: agentParts.CaptureRequest): Promise<ModelCapture> {
    return takeCapture(this, request);
  }

  /** Call before the first session opens. */
  async start(): Promise<void> {
    const { containers, disk, process, sections } = this.ports;
    const { timers } = process.world;
    void this.suspension.recover();
    await this.#fence.load();
    const conversions = await this.#openConversions();
    const runner = new agentParts.TaskRunner(
      conversions.around({
        run: (task, context) => this.#run(task, context),
        resourceOf(task) {
          if (isResticTask(task)) return JSON.stringify(task);
          return task.kind === 'check' || task.kind === 'release' ? `${task.kind}/${task.directory}` : task.directory;
        },
        report: (reports) => sections.report(nodeTasksSection, reports),
        timers,
      }),
    );
    timers.every(agentParts.fenceTickMs, () => this.#fence.tick());
    sections.subscribe(nodeTasksSection, (tasks) => {
      this.#fence.assign([...tasks.values()].filter((task) => task.kind === 'fence'));
      conversions.assign(tasks);
      runner.assign(tasks);
    });
    containers.subscribe({ onChange: () => this.#fence.enforce(), onHealth: () => undefined });
    reportDirectories(this.ports, this.calls);
    disk.world.agents.set(disk.node, this);
  }

  async #openConversions(): Promise<agentParts.ConversionRunner> {
    const { config, disk, log, process } = this.ports;
    const pods = this.ports.pods();
    const machine = disk.fileSystems.machineOf(process);
    if (disk.fileSystems.record.conversion !== undefined) await machine.journal.recover();
    const users = new agentParts.VolumeUsers({
      config,
      path: '/volumes',
      pods: {
        get hasFullList() {
          return pods.hasFullList;
        },
        reported: () => pods.reported(),
        hold: (isHeld) =>
          pods.hold((pod) => {
            if (isHeld(pod)) disk.world.observer.held(pod.metadata.uid ?? '');
            return isHeld(pod);
          }),
      },
    });
    const calls = { pause: () => this.calls.close(), prepareSwitch: async () => undefined };
    return new agentParts.ConversionRunner({ machine, users, gate: this.gate, disk: calls, world: process.world, log });
  }

  async #run(task: NodeTask, context: agentParts.TaskContext): Promise<unknown> {
    const { ports } = this;
    switch (task.kind) {
      case 'copy': {
        const request = { ...agentParts.copySpaceRequest(task, task.directory), signal: context.signal };
        return await writeDirectory(this, task.directory, request, (signal) =>
          receiveCopy(ports, task, { ...context, signal }),
        );
      }
      case 'remove':
        return await removeCopy(ports, task, context);
      case 'fence':
        return await this.#fence.arm();
      case 'check':
        return task.inventory ? { copies: copiesOn(ports.disk) } : { fault: faultOf(ports, task) };
      case 'release':
        return await this.#source.release(task, context.signal);
      default:
        if (!isResticTask(task)) throw new Error(`the task ${JSON.stringify(task)} is not simulated`);
        await confirmTask(ports, context);
        return await this.restic.run(task, context.signal);
    }
  }
}

function copiesOn({ directories }: NodeDisk): object {
  return Object.fromEntries([...directories].map(([name, { record, result }]) => [name, { ...record, result }]));
}

function faultOf({ containers, disk }: VolumeAgentPorts, { asOfMs, directory }: CheckTask): string | undefined {
  if (!containers.isHealthy) return 'the container engine is not responding';
  const record = disk.directories.get(directory)?.record;
  if (asOfMs !== undefined) return agentParts.standbyFault(record, asOfMs);
  return record === undefined ? 'the directory is missing' : undefined;
}

function reportDirectories({ disk, process, sections }: VolumeAgentPorts, calls: agentParts.VolumeGate): void {
  const reporter = new agentParts.DirectoryReporter({
    list: () => calls.use(() => process.later(1, () => [...disk.directories.keys()])),
    async update(name, change) {
      const directory = disk.directories.get(name);
      if (directory !== undefined) directory.record = change(directory.record) ?? directory.record;
      return directory?.record;
    },
    report: (findings) => sections.report(directorySection, { findings }),
    clock: process.world.clock,
  });
  sections.subscribe(directorySection, (roles) => reporter.assign(roles));
  process.world.timers.every(agentParts.directoryCheckMs, () => void reporter.check());
}

/** The processes and mounts of the node. The position of a container in the last list is its process ID. */
function kernelView({
  containers,
  disk,
}: VolumeAgentPorts): Omit<SourceOptions, 'containersOf' | 'evict' | 'pods' | 'timers'> {
  const mountTable = (uid: string, point: string): string =>
    (disk.mounts.get(uid) ?? []).map(({ name }) => `0 0 0:0 /${name} ${point}/${name}\n`).join('');
  let listed = disk.writers;
  return {
    commands: {
      readMountTable: async () =>
        [...disk.mounts.keys()].map((uid) => mountTable(uid, `/run/pods/${uid}/volumes`)).join(''),
    },
    directories: { inMemory: '/run' } as SourceOptions['directories'],
    disk: { require: async () => undefined },
    engineResponds: () => containers.isHealthy,
    async processes() {
      listed = disk.writers;
      return listed.map(({ id, uid }, pid) => ({ pid, containerIds: [id], mountTable: mountTable(uid, '') }));
    },
    kill: (pid) => disk.engine.killContainer(listed[pid]?.id ?? ''),
  };
}
