import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { raisedPriority, type World } from '@berth/world';

const defaultRoot = '/sys/fs/cgroup';
/** The largest CPU weight of cgroup v2. */
const cpuWeightMax = 10_000;
const legacyControllers = ['memory', 'cpu', 'cpuacct', 'cpuset', 'freezer', 'pids'];

/**
 * The cgroups of the isolated hosts, one subtree each, for cgroup v1 and v2. A host's processes are in `sys` and its
 * containers under `pods`, so freezing the subtree freezes both.
 */
export interface CgroupTree {
  /** The path of a host's subtree, for `dockerd --cgroup-parent`. */
  pathOf(host: string): string;
  make(host: string): void;
  /** Files to which a process writes its pid to enter the host's `sys` group. */
  procsFiles(host: string): readonly string[];
  /** Does nothing for a host without a subtree. */
  freeze(host: string, frozen: boolean): void;
  /** The PIDs of all processes in the subtree, as seen from this PID namespace. */
  processes(host: string): readonly number[];
  /** Throws when a process is left in it. */
  remove(): void;
}

export function cgroupTree(tree: string, root: string = defaultRoot): CgroupTree {
  return existsSync(join(root, 'cgroup.controllers')) ? unifiedTree(root, tree) : legacyTree(root, tree);
}

function legacyTree(root: string, tree: string): CgroupTree {
  const controllers = legacyControllers.filter((name) => existsSync(join(root, name, 'cgroup.procs')));
  const group = (controller: string, ...path: readonly string[]): string => join(root, controller, tree, ...path);
  return {
    pathOf: (host) => `/${tree}/${host}`,
    make(host) {
      for (const controller of controllers) {
        for (const path of [[], [host], [host, 'sys']]) {
          mkdirSync(group(controller, ...path), { recursive: true });
          if (controller === 'cpuset') inheritCpuset(group(controller, ...path));
        }
      }
      if (controllers.includes('cpu')) weigh(group('cpu'), host);
    },
    procsFiles: (host) => controllers.map((controller) => join(group(controller, host, 'sys'), 'cgroup.procs')),
    freeze(host, frozen) {
      writeIfThere(join(group('freezer', host), 'freezer.state'), frozen ? 'FROZEN' : 'THAWED');
    },
    processes: (host) => processesBelow(group('pids', host)),
    remove() {
      // Engines create cgroups in every hierarchy, including those that we do not use.
      for (const hierarchy of readdirSync(root)) removeBelow(group(hierarchy));
    },
  };
}

function unifiedTree(root: string, tree: string): CgroupTree {
  const group = (...path: readonly string[]): string => join(root, tree, ...path);
  return {
    pathOf: (host) => `/${tree}/${host}`,
    make(host) {
      mkdirSync(group(host, 'sys'), { recursive: true });
      for (const parent of [root, group(), group(host)]) delegateControllers(parent);
      weigh(group(), host);
    },
    procsFiles: (host) => [join(group(host, 'sys'), 'cgroup.procs')],
    freeze(host, frozen) {
      writeIfThere(join(group(host), 'cgroup.freeze'), frozen ? '1' : '0');
    },
    processes: (host) => processesBelow(group(host)),
    remove() {
      removeBelow(group());
    },
  };
}

/**
 * Gives each host the CPU weight of a server or agent against the rest of the machine. By default, all hosts together
 * would get only the weight of one ordinary thread. A host's pods weigh as much as `sys`, because that also holds the
 * engine and the backup programs, which must not starve them.
 */
function weigh(path: string, host: string): void {
  mkdirSync(join(path, host, 'pods'), { recursive: true });
  const hosts = readdirSync(path, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  for (const [group, count] of [
    [path, hosts.length],
    [join(path, host, 'sys'), 1],
    [join(path, host, 'pods'), 1],
  ] as const) {
    const weight = Math.min(cpuWeightMax, raisedPriority.cpuWeight * count);
    writeIfThere(join(group, 'cpu.weight'), String(weight));
    writeIfThere(join(group, 'cpu.shares'), String(Math.round((weight * 1024) / 100)));
  }
}

/** A new cpuset cgroup rejects processes until it has CPUs and memory nodes. */
function inheritCpuset(path: string): void {
  for (const file of ['cpuset.cpus', 'cpuset.mems']) {
    if (readFileSync(join(path, file), 'utf8').trim() === '')
      writeFileSync(join(path, file), readFileSync(join(path, '..', file), 'utf8'));
  }
}

function writeIfThere(file: string, text: string): void {
  if (existsSync(file)) writeFileSync(file, text);
}

function delegateControllers(parent: string): void {
  const available = readFileSync(join(parent, 'cgroup.controllers'), 'utf8').trim().split(' ');
  const wanted = available.filter((name) => ['cpu', 'memory', 'pids', 'cpuset', 'io'].includes(name));
  writeFileSync(join(parent, 'cgroup.subtree_control'), wanted.map((name) => `+${name}`).join(' '));
}

function directoriesBelow(path: string): readonly string[] {
  if (!existsSync(path)) return [];
  const children = readdirSync(path, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return [...children.flatMap((child) => directoriesBelow(join(path, child.name))), path];
}

function processesBelow(path: string): readonly number[] {
  return directoriesBelow(path).flatMap((directory) =>
    readFileSync(join(directory, 'cgroup.procs'), 'utf8')
      .split('\n')
      .filter((line) => line !== '')
      .map(Number),
  );
}

/** Children first; a group that still holds a dying process stays and is reported. */
function removeBelow(path: string): void {
  for (const directory of directoriesBelow(path)) rmdirSync(directory);
}

const emptyTimeoutMs = 10_000;

/** Waits until the last process of every host has exited. */
export async function untilEmpty(cgroups: CgroupTree, hosts: readonly string[], world: World): Promise<void> {
  const deadline = world.clock.monotonicMs() + emptyTimeoutMs;
  while (hosts.some((host) => cgroups.processes(host).length > 0)) {
    if (world.clock.monotonicMs() > deadline) throw new Error(`processes of ${hosts.join(', ')} did not exit`);
    await world.timers.sleep(20);
  }
}
