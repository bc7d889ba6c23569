import { fork } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { agentV1 } from '@berth/wire';
import type { Reach } from '../network/endpoint-choice.ts';
import type { DockerClient } from './docker-names.ts';

/** What the temporary server answers from. It does not follow later changes. */
export interface DnsState {
  readonly address: string;
  readonly port: number;
  readonly clusterDomain: string;
  readonly nodeIp: string;
  readonly table: Pick<agentV1.NetworkTable, 'dns' | 'routes' | 'services'>;
  readonly reach: Reach;
  readonly dockerClients: readonly DockerClient[];
  /** The prefix of the host's files. */
  readonly filePrefix: string;
}

const program = fileURLToPath(new URL('./temporary-server-program.ts', import.meta.url));
/** A process that takes longer to listen is killed. */
const startTimeoutMs = 15_000;

/** The server runs while this file exists, so the removal of the node's runtime directory stops it too. */
const markerIn = (runtimeDir: string): string => join(runtimeDir, 'temporary-dns-server');

/** Starts a process that outlives the agent, and answers at the same address. Resolves when it listens. */
export async function startTemporaryDnsServer(runtimeDir: string, state: DnsState): Promise<void> {
  writeFileSync(markerIn(runtimeDir), '');
  const child = fork(program, [markerIn(runtimeDir)], {
    detached: true,
    execArgv: ['--max-semi-space-size=1'],
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  using _timer = setTimeout(() => child.kill('SIGKILL'), startTimeoutMs);
  await new Promise((resolve, reject) => {
    child.once('message', resolve).on('error', reject).send(state);
    child.once('exit', (code, signal) => reject(new Error(`the temporary DNS server exited with ${code ?? signal}`)));
  });
  child.disconnect();
  child.unref();
}

/** Also true if the server has reached its time limit since. */
export function hasTemporaryDnsServer(runtimeDir: string): boolean {
  return existsSync(markerIn(runtimeDir));
}

export function stopTemporaryDnsServer(runtimeDir: string): void {
  rmSync(markerIn(runtimeDir), { force: true });
}
