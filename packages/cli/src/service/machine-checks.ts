import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  openSync,
  rmSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { delimiter, dirname, join } from 'node:path';
import { isVersionAtLeast } from '@berth/api';
import {
  type AgentOptions,
  cdiRefusal,
  inspectEngine,
  missingControllersRemedy,
  missingControllersText,
} from '@berth/node-agent';
import { type Clock, messageOf } from '@berth/world';
import { iptablesFailure } from '../machine/iptables-support.ts';
import { run } from '../machine/machine-command.ts';
import type { CheckResult } from './preflight.ts';

/** The programs that the agent needs, and their packages. */
const packagesOf = {
  nft: 'nftables',
  ip: 'iproute2',
  conntrack: 'conntrack',
  iptables: 'iptables',
  nsenter: 'util-linux',
  flock: 'util-linux',
} as const;

const installers = [
  ['apt-get', 'apt-get install -y', {}],
  ['dnf', 'dnf install -y', { iproute2: 'iproute', conntrack: 'conntrack-tools', iptables: 'iptables-nft' }],
  ['zypper', 'zypper install', { conntrack: 'conntrack-tools' }],
  ['pacman', 'pacman -S', { conntrack: 'conntrack-tools', iptables: 'iptables-nft' }],
] as const satisfies readonly (readonly [string, string, Readonly<Record<string, string>>])[];

export async function checkPrograms(): Promise<CheckResult> {
  const missing = Object.entries(packagesOf).filter(([program]) => !isOnPath(program));
  const title = 'programs';
  if (missing.length === 0)
    return { title, state: 'passed', detail: `${Object.keys(packagesOf).join(', ')} are installed` };
  const detail = `missing: ${missing.map(([program]) => program).join(', ')}`;
  const [, command, names] = installers.find(([manager]) => isOnPath(manager)) ?? ['', 'install the packages', {}];
  const other: Readonly<Record<string, string>> = names;
  const packages = new Set(missing.map(([, name]) => other[name] ?? name));
  return { title, state: 'failed', detail, remedy: `${command} ${[...packages].join(' ')}` };
}

/** Reports only a failure, because the check is not possible without root. */
export async function checkKernelModules(): Promise<readonly CheckResult[]> {
  const failure = await iptablesFailure();
  return failure === undefined ? [] : [{ title: 'kernel modules', state: 'failed', ...failure }];
}

/** A node without WireGuard reaches only the pods of its own site. */
export async function checkOverlay(): Promise<CheckResult> {
  const title = 'overlay network';
  if (isOnPath('wg')) return { title, state: 'passed', detail: 'wg is installed' };
  const [, command] = installers.find(([manager]) => isOnPath(manager)) ?? ['', 'install the package'];
  const detail = 'wg is missing, so this node cannot reach pods in other sites';
  return { title, state: 'warning', detail, remedy: `${command} wireguard-tools` };
}

/** A node without HAProxy runs pods, but serves no Ingress. */
export async function checkIngressProxy(): Promise<CheckResult> {
  const title = 'ingress proxy';
  if (isOnPath('haproxy')) return { title, state: 'passed', detail: 'haproxy is installed' };
  const [, command] = installers.find(([manager]) => isOnPath(manager)) ?? ['', 'install the package'];
  const detail = 'haproxy is missing, so this node cannot serve Ingresses and Gateways';
  return { title, state: 'warning', detail, remedy: `${command} haproxy` };
}

/** Reports only the lack. Without these tools, a node can neither get a loop file nor grow one. */
export async function checkXfs(): Promise<readonly CheckResult[]> {
  if (isOnPath('mkfs.xfs')) return [];
  const [, command] = installers.find(([manager]) => isOnPath(manager)) ?? ['', 'install the package'];
  const detail = 'mkfs.xfs is missing, so this node cannot create a volume file system';
  return [{ title: 'XFS', state: 'warning', detail, remedy: `${command} xfsprogs` }];
}

/** Also searches the sbin directories, which a user's PATH may lack. */
function isOnPath(program: string): boolean {
  const directories = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/local/sbin', '/usr/sbin', '/sbin'];
  return directories.some((directory) => {
    try {
      accessSync(join(directory, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

const oldestEngine = '20.10';

export async function checkEngine(
  socketPath: string,
  devices: AgentOptions['devices'],
): Promise<CheckResult | readonly CheckResult[]> {
  const title = 'container engine';
  try {
    const engine = await inspectEngine(socketPath);
    const { hindrances, unenforced, version } = engine;
    if (hindrances.length > 0) return { title, state: 'failed', detail: hindrances.join('; ') };
    const detail = `Docker Engine ${version}`;
    if (!isVersionAtLeast(version, oldestEngine))
      return { title, state: 'failed', detail, remedy: `install ${oldestEngine} or newer` };
    const results: CheckResult[] = [{ title, state: 'passed', detail }];
    if (unenforced.length > 0)
      results.push({
        title: 'cgroups',
        state: 'warning',
        detail: missingControllersText(unenforced),
        remedy: missingControllersRemedy,
      });
    const refusal = cdiRefusal(devices, engine);
    if (refusal !== undefined) results.push({ title: 'devices', state: 'failed', ...refusal });
    return results;
  } catch (error) {
    const remedy = isOnPath('dockerd')
      ? 'systemctl enable --now docker'
      : 'install Docker Engine: https://docs.docker.com/engine/install/';
    return { title, state: 'failed', detail: `no engine responds at ${socketPath}: ${messageOf(error)}`, remedy };
  }
}

export interface WantedPort {
  readonly host: string;
  readonly port: number;
  /** The flag that chooses another one. */
  readonly flag: string;
}

export async function checkPorts(ports: readonly WantedPort[]): Promise<readonly CheckResult[]> {
  const taken = (await Promise.all(ports.map(async (wanted) => ((await isFree(wanted)) ? [] : [wanted])))).flat();
  const title = 'ports';
  if (taken.length === 0)
    return [{ title, state: 'passed', detail: `${ports.map(({ port }) => port).join(', ')} are free` }];
  return taken.map(({ flag, port }) => ({
    title,
    state: 'failed',
    detail: `${port} is in use by another program`,
    remedy: `"ss -ltnp sport = :${port}" shows which one; ${flag} chooses another port`,
  }));
}

async function isFree({ host, port }: WantedPort): Promise<boolean> {
  const server = createServer();
  const { promise, resolve } = Promise.withResolvers<boolean>();
  server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code !== 'EADDRINUSE'));
  server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  return await promise;
}

const gibibyte = 1024 ** 3;
const tmpfsMagic = 0x01021994;
const syncsMeasured = 20;
/** A heartbeat is due every 100 ms, and each write waits for an fsync on a majority. */
const slowSyncMs = 25;

/** Checks the free space for a directory that may not exist yet and, with `syncs`, the fsync latency. */
export async function checkDisk(
  directory: string,
  { clock, leastBytes, syncs }: { readonly clock: Clock; readonly leastBytes: number; readonly syncs: boolean },
): Promise<readonly CheckResult[]> {
  const title = 'disk';
  const place = nearestDirectory(directory);
  const { bavail, bsize, type } = statfsSync(place);
  const free = `${(Number(bavail * bsize) / gibibyte).toFixed(1)} GiB free for ${directory}`;
  if (type === tmpfsMagic)
    return [
      {
        title,
        state: 'failed',
        detail: `${directory} is on tmpfs and would be lost at the next reboot`,
        remedy: 'choose a directory on a disk with --data-dir',
      },
    ];
  const space: CheckResult =
    bavail * bsize < leastBytes
      ? {
          title,
          state: 'warning',
          detail: free,
          remedy: `${Math.round(leastBytes / gibibyte)} GiB is the recommended minimum: free up space, or choose another disk with --data-dir`,
        }
      : { title, state: 'passed', detail: free };
  if (!syncs) return [space];
  const syncMs = medianSyncMs(place, clock);
  const speed = `fsync takes ${syncMs.toFixed(1)} ms`;
  return [
    space,
    syncMs > slowSyncMs
      ? {
          title,
          state: 'warning',
          detail: speed,
          remedy: 'every write waits for fsync: use a faster or dedicated disk',
        }
      : { title, state: 'passed', detail: speed },
  ];
}

function nearestDirectory(directory: string): string {
  return existsSync(directory) ? directory : nearestDirectory(dirname(directory));
}

function medianSyncMs(directory: string, clock: Clock): number {
  const path = join(directory, `.berth-sync-${process.pid}`);
  const file = openSync(path, 'w');
  try {
    const block = new Uint8Array(4096);
    const times = Array.from({ length: syncsMeasured }, () => {
      const startMs = clock.monotonicMs();
      writeSync(file, block);
      fdatasyncSync(file);
      return clock.monotonicMs() - startMs;
    });
    return times.sort((a, b) => a - b)[syncsMeasured / 2] ?? 0;
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}

/** Checks time synchronization. Certificates require clocks that agree within five minutes. */
export async function checkClock(): Promise<CheckResult> {
  const title = 'clock';
  const answer = await run('timedatectl', 'show', '--property', 'NTPSynchronized', '--value').catch(() => '');
  if (answer.trim() === 'yes') return { title, state: 'passed', detail: 'synchronized with NTP' };
  const detail = answer === '' ? 'synchronization status is unknown' : 'not synchronized with NTP';
  return { title, state: 'warning', detail, remedy: 'timedatectl set-ntp true, or install chrony' };
}
