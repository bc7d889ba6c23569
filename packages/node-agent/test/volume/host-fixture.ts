import { mkdir, readdir, readFile, readlink, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { Pod } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { onTestFinished } from 'vitest';
import type { HostSourcePorts } from '../../src/backup/host-sources.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';

export interface TemporaryHost {
  readonly root: string;
  readonly ports: HostSourcePorts;
  /** `mounts` has the type of each mount point. */
  readonly state: { pods: Pod[]; mounts: Record<string, string> };
  write(path: string, text: string): Promise<void>;
  /** `PATH=TEXT` for each file below a directory, and `PATH->TARGET` for each link. */
  files(directory?: string): Promise<readonly string[]>;
}

export async function temporaryHost(): Promise<TemporaryHost> {
  const temporary = await temporaryDirectory('host');
  onTestFinished(async () => await temporary[Symbol.asyncDispose]());
  const root = temporary.path;
  const state = { pods: [] as Pod[], mounts: {} as Record<string, string> };
  const write = async (path: string, text: string): Promise<void> => {
    await mkdir(dirname(root + path), { recursive: true });
    await writeFile(root + path, text);
  };
  await write('/agent/volumes/marker', '');
  const ports: HostSourcePorts = {
    directories: new PodDirectories({ root, dataDir: '/agent', runtimeDir: '/agent' }),
    runningPods: () => state.pods.map((pod) => ({ pod })),
    mounts: async () =>
      Object.entries(state.mounts).map(([point, type]) => ({ point, type, source: '', device: '', options: '' })),
  };
  const files = async (directory = '/srv'): Promise<readonly string[]> => {
    const entries = await readdir(root + directory, { recursive: true, withFileTypes: true });
    const lines = entries.map(async (entry) => {
      const path = join(entry.parentPath, entry.name);
      const name = relative(root + directory, path).replace(/(?<=before-restore)-\w{8}/, '');
      if (entry.isSymbolicLink()) return `${name}->${await readlink(path)}`;
      return entry.isFile() ? `${name}=${await readFile(path, 'utf8')}` : [];
    });
    return (await Promise.all(lines)).flat().toSorted();
  };
  return { files, ports, root, state, write };
}

export function podMounting(path: string, readOnly = false): Pod {
  const spec = {
    containers: [{ name: 'c', volumeMounts: [{ name: 'v', mountPath: '/v', readOnly }] }],
    volumes: [{ name: 'v', hostPath: { path } }],
  };
  return { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'shop', name: 'db' }, spec };
}
