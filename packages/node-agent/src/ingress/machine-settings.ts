import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { parseBuild } from '@berth/proxy';
import { messageOf } from '@berth/world';
import { restrictedSources } from '../network/destination-rules.ts';
import type { HaproxyOptions, HaproxyProcess } from './haproxy-process.ts';
import type { MachineSettings } from './plan-job.ts';
import type { ProxyNetwork } from './proxy-network.ts';

/** HAProxy's threads wait for each other by spinning, which wastes much CPU time when pods compete for the CPUs. */
const cpusPerThread = 4;
const threadsMax = 8;
/** Further connections wait in the kernel's queue. */
const connectionsMax = 20_000;
/** The user `nobody`. */
const workerUid = 65_534;
/** Relative to the workers' root directory. */
export const passwordSocket = '/pw';
export const noticeSocket = '/hr';
const caBundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
];

export interface MachineOptions extends HaproxyOptions {
  readonly clusterDomain: string;
  /** Decides the number of threads. Default: those that the agent may use. */
  readonly cpus?: number | undefined;
}

/** Inspects the machine and its HAProxy. */
export async function machineSettings(
  { clusterDomain, commands, cpus = availableParallelism() }: MachineOptions,
  haproxy: HaproxyProcess,
  { listenAddress, ipv6ListenAddress, nameServer, restrict }: ProxyNetwork,
): Promise<MachineSettings> {
  const output = await commands.run('haproxy', ['-vv']).catch((cause: unknown) => {
    if (!messageOf(cause).includes('ENOENT')) throw cause;
    const advice = '`apt-get install haproxy` or `dnf install haproxy`';
    throw new Error(`the ingress proxy needs the program haproxy: install it with ${advice}`, { cause });
  });
  const [, filesMax = 2 ** 20] = /^Max open files +\S+ +(\d+)/m.exec(await readFile('/proc/self/limits', 'utf8')) ?? [];
  const { socketPath, emptyDirectory } = haproxy;
  const build = parseBuild(output);
  const isConfined = process.getuid?.() === 0;
  const root = isConfined ? '' : emptyDirectory;

  return {
    ...build,
    ...(isConfined && { confinement: { uid: workerUid, emptyDirectory } }),
    passwordSocket: root + passwordSocket,
    ...(build.hasLua && { holding: { noticeSocket: root + noticeSocket } }),
    keepsIdleConnections: await haproxy.accepts('option idle-close-on-response'),
    threads: Math.min(Math.ceil(cpus / cpusPerThread), threadsMax),
    // Each connection needs two file descriptors.
    connectionsMax: Math.min(connectionsMax, Math.floor(Number(filesMax) * 0.45)),
    systemCaFile: caBundles.find((path) => existsSync(path)),
    socketPath,
    listenAddress,
    ipv6ListenAddress,
    nameServer,
    ...(restrict && { restrictedSources }),
    clusterDomain,
  };
}
