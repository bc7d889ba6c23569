import { readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { kubernetesVersion, type NodeSystemInfo } from '@berth/api';
import type { EngineInfo } from '../engine/engine.ts';
import { readKernelFile } from '../host/kernel-files.ts';

/** The Node's `status.nodeInfo`. */
export async function nodeSystemInfo(engine: EngineInfo, filePrefix: string): Promise<NodeSystemInfo> {
  const machineId = await firstLine(join(filePrefix, '/etc/machine-id'), (path) => readFile(path, 'utf8'));
  return {
    machineID: machineId,
    systemUUID: (await firstLine('/sys/class/dmi/id/product_uuid')) || machineId,
    bootID: await firstLine('/proc/sys/kernel/random/boot_id'),
    kernelVersion: engine.kernelVersion,
    osImage: engine.operatingSystem,
    containerRuntimeVersion: `${engine.name}://${engine.version}`,
    kubeletVersion: kubernetesVersion.gitVersion,
    kubeProxyVersion: kubernetesVersion.gitVersion,
    operatingSystem: 'linux',
    architecture: engine.architecture,
  };
}

export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** Absent or 0 where the file system has no fixed number of inodes. */
  readonly totalInodes?: number;
  readonly freeInodes?: number;
}

/** The space of the file system that contains a path. Zeros if `statfs` fails. */
export async function diskSpace(path: string): Promise<DiskSpace> {
  const found = await statfs(path).catch(() => undefined);
  if (found === undefined) return { totalBytes: 0, freeBytes: 0 };
  return {
    totalBytes: found.blocks * found.bsize,
    freeBytes: found.bavail * found.bsize,
    totalInodes: found.files,
    freeInodes: found.ffree,
  };
}

/** `MemAvailable` in bytes. Undefined if the kernel does not report it. */
export async function memoryAvailableBytes(): Promise<number | undefined> {
  const text = await readKernelFile('/proc/meminfo').catch(() => '');
  const kib = /^MemAvailable:\s+(\d+) kB$/m.exec(text)?.[1];
  return kib === undefined ? undefined : Number(kib) * 1024;
}

/** The most processes and threads that the kernel allows. */
export async function hostPidsMax(): Promise<number> {
  const limits = await Promise.all(['pid_max', 'threads-max'].map((name) => firstLine(`/proc/sys/kernel/${name}`)));
  // The kernel's own maximum stands in for a limit that cannot be read.
  return Math.min(...limits.map((text) => Number(text) || 2 ** 22));
}

/** Processes and threads of the whole machine: the fourth field of `/proc/loadavg` is RUNNING/ALL. */
export async function pidsInUse(): Promise<number> {
  return Number(/\/(\d+)/.exec(await firstLine('/proc/loadavg'))?.[1] ?? 0);
}

/**
 * Where the engine keeps images and the writable layers of containers. With Docker's containerd image store that is
 * the root of containerd, whatever `data-root` says.
 */
export async function imageDirectoryOf(
  { hasSystemContainerdStore, rootDirectory }: Pick<EngineInfo, 'hasSystemContainerdStore' | 'rootDirectory'>,
  filePrefix: string,
): Promise<string> {
  if (!hasSystemContainerdStore) return rootDirectory;
  const config = await readFile(`${filePrefix}/etc/containerd/config.toml`, 'utf8').catch(() => '');
  // Only the lines before the first table: plugins have settings of the same name.
  const [topLevel = ''] = config.split(/^\s*\[/m);
  return /^\s*root\s*=\s*["']([^"']+)["']/m.exec(topLevel)?.[1] ?? '/var/lib/containerd';
}

async function firstLine(path: string, read = readKernelFile): Promise<string> {
  const text = await read(path).catch(() => '');
  return text.split('\n')[0]?.trim() ?? '';
}
