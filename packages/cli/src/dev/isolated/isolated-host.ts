import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { World } from '@berth/world';
import Docker from 'dockerode';
import { waitFor } from '../../machine/waiting.ts';
import type { ClusterPlan, HostPlan } from '../cluster-plan.ts';
import type { CgroupTree } from './cgroup-tree.ts';
import { connectHost, deleteVeth, namespaceOf } from './fabric.ts';

const initScript = fileURLToPath(new URL('host-init.sh', import.meta.url));
const bootTimeoutMs = 60_000;

/** The directories of one host. `run` is emptied on every boot; `disk` persists. */
export interface HostDirectories {
  readonly run: string;
  readonly disk: string;
}

/**
 * Boots a host with its namespaces, cgroup, private /run and, for a node, its Docker Engine. Returns when the engine
 * responds.
 */
export async function bootHost(
  plan: ClusterPlan,
  host: HostPlan,
  directories: HostDirectories,
  cgroups: CgroupTree,
  world: World,
): Promise<void> {
  rmSync(directories.run, { recursive: true, force: true });
  mkdirSync(directories.run, { recursive: true, mode: 0o755 });
  mkdirSync(join(directories.disk, 'docker'), { recursive: true });
  mkdirSync(join(directories.disk, 'etc-docker'), { recursive: true });
  const names = plan.hosts.map((each) => `${each.address} ${each.name}`);
  writeFileSync(join(directories.disk, 'hosts'), `${['127.0.0.1 localhost', ...names].join('\n')}\n`);
  writeFileSync(join(directories.disk, 'resolv.conf'), 'options timeout:1\n');
  cgroups.make(host.name);
  await connectHost(plan, host);
  const pid = startInit(plan, host, directories, cgroups);
  writeFileSync(join(directories.run, 'outer.pid'), String(pid));
  const answers =
    host.role === 'node' ? () => engineAnswers(directories) : async () => existsSync(join(directories.run, 'booted'));
  const awaited = { what: `${host.name} boots`, timeoutMs: bootTimeoutMs };
  await waitFor(world, awaited, async () => {
    if (initPid(directories) === undefined && existsSync(join(directories.run, 'booted')))
      throw new Error('the host stopped during boot');
    return (await answers()) ? true : undefined;
  }).catch((error: unknown) => {
    throw new Error(`${(error as Error).message}\n${logTails(directories)}`, { cause: error });
  });
}

/** False for a host booted by an older version, which shares the machine's `/var/lib`. */
export function hasOwnVarLib({ run }: HostDirectories): boolean {
  return existsSync(join(run, 'lib'));
}

async function engineAnswers(directories: HostDirectories): Promise<boolean> {
  await new Docker({ socketPath: join(directories.run, 'docker.sock') }).ping();
  return true;
}

function logTails(directories: HostDirectories): string {
  return ['init.log', 'dockerd.log']
    .map((name) => join(directories.run, name))
    .filter((file) => existsSync(file))
    .map((file) => readFileSync(file, 'utf8').trimEnd().split('\n').slice(-8).join('\n'))
    .join('\n');
}

/** The script enters its cgroup first, then creates the host's namespaces with `unshare`. */
function startInit(plan: ClusterPlan, host: HostPlan, directories: HostDirectories, cgroups: CgroupTree): number {
  const log = openSync(join(directories.run, 'init.log'), 'a');
  try {
    const enter = cgroups.procsFiles(host.name).map((file) => `echo $$ > ${file}`);
    const init = [
      `exec nsenter --net=/run/netns/${namespaceOf(plan, host.name)} -- unshare --mount --pid --uts --ipc --fork --kill-child`,
      `bash '${initScript}' '${host.name}' '${directories.run}' '${directories.disk}' ${host.role === 'node' ? 'yes' : 'no'} '${cgroups.pathOf(host.name)}'`,
    ].join(' ');
    const child = spawn('bash', ['-c', [...enter, init].join('\n')], { detached: true, stdio: ['ignore', log, log] });
    if (child.pid === undefined) throw new Error(`${host.name}: bash could not be started`);
    child.unref();
    return child.pid;
  } finally {
    closeSync(log);
  }
}

/** The PID of the host's init process as seen from this namespace; undefined if the host is down. */
export function initPid(directories: HostDirectories): number | undefined {
  try {
    const outer = Number(readFileSync(join(directories.run, 'outer.pid'), 'utf8'));
    // The file outlives the host and PIDs are reused, so check that this is not an unrelated process.
    if (!readFileSync(`/proc/${outer}/cmdline`, 'utf8').split('\0').includes(directories.run)) return undefined;
    const [child] = childrenOf(outer);
    return child;
  } catch {
    return undefined;
  }
}

export function childrenOf(pid: number): readonly number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')
    .split(' ')
    .filter((text) => text !== '')
    .map(Number);
}

/** Simulates a power failure: disconnects the network, then kills all processes with one SIGKILL. */
export async function killHost(plan: ClusterPlan, host: HostPlan, directories: HostDirectories): Promise<void> {
  const pid = initPid(directories);
  await deleteVeth(plan, host);
  if (pid !== undefined) process.kill(pid, 'SIGKILL');
}
