import { chmod, mkdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { cdiRefusal, NodeDevices } from './device/device-inventory.ts';
import { DockerEngine, type DockerEngineOptions } from './engine/docker-engine.ts';
import { hindrancesFor } from './engine/docker-info.ts';
import type { Engine } from './engine/engine.ts';
import { messageOf } from './engine/engine-error.ts';
import { PulledImages } from './engine/pulled-images.ts';
import { HostCommands } from './host/host-commands.ts';
import { readKernelFile } from './host/kernel-files.ts';
import type { Log } from './logging/log.ts';
import { NftTool } from './network/nft-tool.ts';
import { EngineFacts, type EngineReading } from './node/engine-facts.ts';
import { hostPidsMax, imageDirectoryOf } from './node/host-facts.ts';
import { thawLeftoverPauses } from './suspension/leftover-pauses.ts';
import { NodeFileSystem } from './volume/file-system/node-file-system.ts';
import { MountTool } from './volume/mount-tool.ts';
import { PodDirectories } from './volume/pod-directories.ts';

/** The host resources that the agent uses. */
export interface Host {
  readonly engine: Engine;
  /** For further clients of the same engine. */
  readonly engineOptions: DockerEngineOptions;
  readonly engineFacts: EngineFacts;
  readonly commands: HostCommands;
  readonly directories: PodDirectories;
  readonly mounts: MountTool;
  /** The agent disposes of it. */
  readonly fileSystem: NodeFileSystem;
  readonly nft: NftTool;
  readonly devices: NodeDevices;
  /** The kernel's limit for processes and threads. */
  readonly pidsMax: number;
}

const pollIntervalMs = 1000;
const tmpfsMagic = 0x01021994;
const ramfsMagic = 0x858458f6;

/** Creates the agent's directories and waits until the container engine responds. */
export async function openHost(options: AgentOptions, world: World, log: Log, signal: AbortSignal): Promise<Host> {
  const { containerLogDir, dataDir, runtimeDir, engineSocket } = options;
  const commands = new HostCommands(options.machinePid);
  await commands.require(['ip', 'nft', 'nsenter', 'flock', 'mount', 'umount', 'sh'], 'iproute2, nftables, util-linux');
  const directories = new PodDirectories({ root: commands.filePrefix, dataDir, runtimeDir, containerLogDir });
  const mounts = new MountTool(commands);
  await mkdir(dataDir, { recursive: true });
  // Mode 0700 does not affect containers, which reach their volumes through mounts.
  for (const path of [directories.onDisk, directories.persistent])
    await mkdir(directories.own(path), { recursive: true, mode: 0o700 });
  await ensureRuntimeDirectory(directories, mounts, runtimeDir);
  await thawLeftoverPauses(commands, directories.own(runtimeDir));
  const { filePrefix } = commands;
  const connection = { socketPath: engineSocket, filePrefix, world };
  const engineFacts = await waitForEngine(new DockerEngine(connection), filePrefix, { world, log, signal });
  const hindrances = hindrancesFor(engineFacts.fixed, { dataDir, isInEngine: options.machinePid !== undefined });
  if (hindrances.length > 0)
    throw new Error(`the container engine at ${engineSocket} cannot run pods: ${hindrances.join('; ')}`);
  const refusal = cdiRefusal(options.devices, engineFacts.current);
  if (refusal !== undefined) throw new Error(`${refusal.detail}: ${refusal.remedy}`);
  const pulled = await PulledImages.open(join(dataDir, 'pulled-images'), log);
  const engineOptions = { ...connection, rootDirectory: engineFacts.fixed.rootDirectory, pulled };
  const devices = new NodeDevices({
    named: options.devices,
    filePrefix,
    onMissing: (resource, device) =>
      log.warn({ resource, device }, 'a device given with --device does not exist and is not advertised'),
  });
  await devices.refresh(engineFacts.current);
  const pidsMax = await hostPidsMax();
  const fileSystem = await NodeFileSystem.open({
    ...{ commands, dataDir, world, log },
    nodeName: options.name,
    // The nodes of a local cluster share the user's machine, and must not change its boot.
    usesSystemd: /\/berth-agent\.service$/m.test(await readKernelFile('/proc/self/cgroup')),
  });
  return {
    engine: new DockerEngine(engineOptions),
    engineOptions,
    engineFacts,
    commands,
    directories,
    mounts,
    fileSystem,
    nft: new NftTool(commands, directories.own(runtimeDir)),
    devices,
    pidsMax,
  };
}

async function waitForEngine(
  engine: Engine,
  filePrefix: string,
  { log, signal, world }: { readonly world: World; readonly log: Log; readonly signal: AbortSignal },
): Promise<EngineFacts> {
  const read = async (): Promise<EngineReading> => {
    const info = await engine.info();
    return { ...info, imageDirectory: await imageDirectoryOf(info, filePrefix) };
  };
  for (let logged = false; ; logged = true) {
    try {
      return new EngineFacts(await read(), read);
    } catch (error) {
      if (!logged) log.warn({ error: messageOf(error) }, 'waiting for the container engine');
      await world.timers.sleep(pollIntervalMs, signal);
    }
  }
}

/** Ensures that `path` is a private tmpfs. Secrets must not reach a disk or be readable by other users. */
async function ensureRuntimeDirectory(directories: PodDirectories, mounts: MountTool, path: string): Promise<void> {
  const own = directories.own(path);
  await mkdir(own, { recursive: true });
  const { type } = await statfs(own);
  if (type !== tmpfsMagic && type !== ramfsMagic) await mounts.mountMemory(path, undefined);
  await chmod(own, 0o700);
}
