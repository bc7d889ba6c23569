import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { World } from '@berth/world';
import { berthProgram } from '../../installation.ts';
import { type LaunchedProcess, launch, processOf } from '../../machine/launched-process.ts';
import { waitFor } from '../../machine/waiting.ts';
import type { ClusterPlan, HostPlan } from '../cluster-plan.ts';
import type { DevDirectory } from '../cluster-state.ts';
import type { Fleet, RouterSettings } from '../fleet.ts';
import { inLimitedParallel } from '../limited-parallel.ts';
import { footprintOf, runDirectoryOwner } from '../machine-footprint.ts';
import { cgroupTree, untilEmpty } from './cgroup-tree.ts';
import {
  applyLinkRules,
  disconnectHost,
  inFabric,
  type LinkState,
  makeFabric,
  removeFabric,
  routePods,
} from './fabric.ts';
import { bootHost, childrenOf, type HostDirectories, hasOwnVarLib, initPid, killHost } from './isolated-host.ts';
import { startWan, stopWan, wanPids } from './wan.ts';

const bootsAtATime = 3;

/** The state that persists between commands: pod CIDRs, and link and router settings. */
interface FabricState {
  readonly podCidrs: Readonly<Record<string, string>>;
  readonly links: readonly LinkState[];
  readonly router?: RouterSettings;
}

const wanGroup = 'wan';
const defaultRouter: RouterSettings = { routesPods: true, natDataCenters: [] };

/** Each host has its own namespaces, Docker Engine and disk. Data centers are bridges connected by a router. */
export function isolatedFleet(plan: ClusterPlan, directory: DevDirectory, world: World): Fleet {
  const { controlGroup, diskDirectory: diskRoot, runDirectory: runRoot } = footprintOf(plan);
  const cgroups = cgroupTree(controlGroup);
  const directoriesOf = (host: HostPlan): HostDirectories => ({
    run: join(runRoot, host.name),
    disk: join(diskRoot, host.name),
  });
  const stateFile = join(runRoot, 'fabric.json');
  const readFabric = (): FabricState =>
    existsSync(stateFile) ? (JSON.parse(readFileSync(stateFile, 'utf8')) as FabricState) : { podCidrs: {}, links: [] };
  const applyFabric = async (state: FabricState): Promise<void> => {
    writeFileSync(stateFile, JSON.stringify(state));
    const { router = defaultRouter } = state;
    await routePods(plan, state.podCidrs, router);
    await applyLinkRules(plan, networksOf(plan, state), state.links, router);
    const links = state.links.filter((link) => link.latencyMs > 0);
    if (links.length === 0) return stopWan(plan, runRoot, world);
    const sites = [...networksOf(plan, state)].map(([dataCenter, networks]) => ({ dataCenter, networks }));
    await startWan(plan, runRoot, directory.logOf('wan'), { sites, links }, world);
    // With less CPU weight than a host, the links would stall whenever the hosts are busy.
    cgroups.make(wanGroup);
    for (const file of cgroups.procsFiles(wanGroup))
      for (const pid of wanPids(runRoot)) writeFileSync(file, String(pid));
  };
  const killProcesses = async (host: HostPlan): Promise<void> => {
    await killHost(plan, host, directoriesOf(host));
    // Processes that entered from outside, and hosts whose directory is gone, can be found only by cgroup.
    for (const pid of cgroups.processes(host.name)) killQuietly(pid);
    // A frozen process dies only when it is thawed.
    cgroups.freeze(host.name, false);
  };
  return {
    claim: async () => claimRunDirectory(runRoot, directory.path),
    async prepare(steps) {
      await steps.run(`${plan.dataCenters} data centers, a router between them`, async () => {
        await makeFabric(plan);
        await applyFabric(readFabric());
      });
      await steps.run(`${plan.hosts.length} hosts, each in its own namespaces`, async (progress) => {
        let up = 0;
        await inLimitedParallel(bootsAtATime, plan.hosts, async (host) => {
          if (initPid(directoriesOf(host)) === undefined)
            await bootHost(plan, host, directoriesOf(host), cgroups, world);
          progress(`${++up} up`);
        });
      });
    },
    launch: (host, args) =>
      launchOn(
        { host, init: initPid(directoriesOf(host)), procsFiles: cgroups.procsFiles(host.name), directory, world },
        args,
      ),
    engineSocket: () => '/run/host/docker.sock',
    kubeletDir: (host) => (hasOwnVarLib(directoriesOf(host)) ? '/var/lib/kubelet' : undefined),
    engines: () =>
      plan.hosts.filter((host) => host.role === 'node').map((host) => join(directoriesOf(host).run, 'docker.sock')),
    async kill(host) {
      await killProcesses(host);
      await untilEmpty(cgroups, [host.name], world);
      await disconnectHost(plan, host);
    },
    async boot(host) {
      if (initPid(directoriesOf(host)) === undefined) await bootHost(plan, host, directoriesOf(host), cgroups, world);
    },
    freeze: async (host) => cgroups.freeze(host.name, true),
    thaw: async (host) => cgroups.freeze(host.name, false),
    async link(from, to, quality) {
      const state = readFabric();
      const others = state.links.filter((link) => [link.from, link.to].some((end) => end !== from && end !== to));
      await applyFabric({ ...state, links: [...others, { from, to, ...quality }] });
    },
    async router(change) {
      const state = readFabric();
      const router = { ...defaultRouter, ...state.router, ...change };
      await applyFabric({ ...state, router });
      // Known connections would keep their old translation.
      if (change.natDataCenters !== undefined) await inFabric(plan, 'conntrack', '--flush');
    },
    nodesKnown: (podCidrs) => applyFabric({ ...readFabric(), podCidrs }),
    async remove(options) {
      await stopWan(plan, runRoot, world);
      for (const host of plan.hosts) await killProcesses(host);
      for (const pid of cgroups.processes(wanGroup)) killQuietly(pid);
      await untilEmpty(cgroups, [...plan.hosts.map((host) => host.name), wanGroup], world);
      cgroups.remove();
      await removeFabric(plan);
      rmSync(runRoot, { recursive: true, force: true });
      if (!options.keepData) rmSync(diskRoot, { recursive: true, force: true });
    },
  };
}

function networksOf(plan: ClusterPlan, state: FabricState): ReadonlyMap<number, readonly string[]> {
  const networks = new Map<number, string[]>();
  for (let site = 1; site <= plan.dataCenters; site++) networks.set(site, [`${plan.network}.${site}.0/24`]);
  for (const host of plan.hosts) {
    const podCidr = state.podCidrs[host.name];
    if (podCidr !== undefined) networks.get(host.dataCenter)?.push(podCidr);
  }
  return networks;
}

/** Records the owning cluster in the runtime directory. */
function claimRunDirectory(runDirectory: string, owner: string): void {
  const present = runDirectoryOwner(runDirectory);
  if (present !== undefined && present !== owner) {
    throw new Error(
      `the isolated local cluster in ${present} already uses ${runDirectory}: remove it first (BERTH_DEV_DIR=${present} berth dev down)`,
    );
  }
  mkdirSync(runDirectory, { recursive: true, mode: 0o755 });
  writeFileSync(join(runDirectory, 'owner'), owner);
}

interface HostLaunch {
  readonly host: HostPlan;
  /** The host's first process; undefined when it is down. */
  readonly init: number | undefined;
  /** Files to which a process writes its pid to enter the host's control group. */
  readonly procsFiles: readonly string[];
  readonly directory: DevDirectory;
  readonly world: World;
}

/** Enters the cgroups listed before `--`, then execs the command after it. */
const enterGroups = 'while [ "$1" != -- ]; do echo $$ > "$1"; shift; done; shift; exec "$@"';

/** Starts the process in the host's cgroup and namespaces. The returned PID is as seen from this namespace. */
async function launchOn(
  { procsFiles, directory, host, init, world }: HostLaunch,
  args: readonly string[],
): Promise<LaunchedProcess> {
  if (init === undefined) throw new Error(`${host.name} is down: start it with \`berth dev start ${host.name}\``);
  const logFile = directory.logOf(host.name);
  const namespaces = ['--target', String(init), '--net', '--mount', '--pid', '--uts', '--ipc'];
  const entering = launch({
    program: 'bash',
    args: ['-c', enterGroups, 'enter', ...procsFiles, '--', 'nsenter', ...namespaces, '--', berthProgram, ...args],
    logFile,
  });
  const awaited = {
    what: `${host.name} starts its process`,
    timeoutMs: 10_000,
    processes: [{ launched: entering, logFile }],
  };
  return waitFor(world, awaited, async () => {
    const [child] = childrenOf(entering.pid);
    return child === undefined ? undefined : processOf(child);
  });
}

function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
