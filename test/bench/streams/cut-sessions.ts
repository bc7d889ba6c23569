import { request } from 'node:https';
import type { Duplex } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { type Dice, dice } from '@berth/testing';
import { SpdyConnection } from '@berth/wire';
import { type ClusterAccess, findKubeconfig, loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { root, run } from '../../system/support/command.ts';
import type { BenchPod } from './bench-pod.ts';
import { type HeldResources, heldResourcesOf } from './held-resources.ts';

/** Writes a line twice a second, and serves HTTP on port 8080. */
export const talkingProgram: readonly string[] = [
  'sh',
  '-c',
  'mkdir -p /tmp/www; echo page > /tmp/www/index.html; httpd -p 8080 -h /tmp/www; while :; do echo line; sleep 0.5; done',
];

const waveMax = 40;
/**
 * The maximum lifetime of a session. For one in four it includes the setup, so most of those are cut before they are
 * established.
 */
const lifeMsMax = 2_000;
const openingMsMax = 20_000;
/** The time allowed for cleanup after the last cut. */
const settlingMs = 60_000;

interface Session {
  readonly path: string;
  readonly protocol?: 'websocket' | 'SPDY/3.1';
  /** The input that the client sends once the session is established. */
  readonly input?: string;
  /** The client does not read, which causes backpressure. */
  readonly isStuck?: boolean;
}

function execPath(command: string, streams = 'stdin=true&stdout=true&stderr=true'): string {
  const words = ['sh', '-c', command].map((word) => `command=${encodeURIComponent(word)}`);
  return `exec?${streams}&${words.join('&')}`;
}

const page = 'GET / HTTP/1.0\r\n\r\n';

/** Typical streaming sessions with a pod. */
const sessions: Readonly<Record<string, Session>> = {
  'exec that waits for input': { path: execPath('cat'), protocol: 'websocket', input: 'line\n' },
  'exec that prints': { path: execPath('while :; do echo line; sleep 0.2; done'), protocol: 'websocket' },
  'exec whose output is not read': { path: execPath('cat /dev/zero'), protocol: 'websocket', isStuck: true },
  'exec that ends': { path: execPath('exec that exits'), protocol: 'websocket' },
  'exec in a terminal': { path: execPath('sh', 'stdin=true&stdout=true&tty=true'), protocol: 'websocket' },
  'exec by SPDY': { path: execPath('cat'), protocol: 'SPDY/3.1', input: 'line\n' },
  attach: { path: 'attach?stdout=true&stderr=true', protocol: 'websocket' },
  'port-forward': { path: 'portforward?ports=8080', protocol: 'websocket', input: page },
  'port-forward without a request': { path: 'portforward?ports=8080', protocol: 'websocket' },
  'followed logs': { path: 'log?follow=true' },
};

export interface Cuts {
  readonly count: number;
  readonly seed: number;
  readonly rounds: number;
  readonly log: (line: string) => void;
}

/** Opens sessions, cuts them at random times, and reports the remaining resources after each round. */
export async function cutSessions(pod: BenchPod, { count, rounds, log, seed }: Cuts): Promise<void> {
  const throwDice = dice(seed);
  const access = loadKubeconfig(findKubeconfig(undefined, ''));
  const processes = await processesOfCluster();
  log(`seed ${seed}; sessions: ${Object.keys(sessions).join(', ')}\n`);
  log('| sessions | established | process | heap MB | resident MB | files | children | waits for |');
  log('| --- | --- | --- | --- | --- | --- | --- | --- |');
  const report = async (cut: number, established: number): Promise<void> => {
    for (const { name, pid } of processes) log(row([cut, established, name], await heldResourcesOf(pid)));
    const inside = await run('docker', ['top', pod.containerId, '-eo', 'pid,args']);
    log(`| ${cut} | ${established} | container | | | | ${inside.trim().split('\n').length - 1} | |`);
  };
  await report(0, 0);
  let established = 0;
  for (let round = 1; round <= rounds; round++) {
    for (let left = count; left > 0; left -= waveMax) {
      const wave = Array.from({ length: Math.min(left, waveMax) }, () => openAndCut(access, pod, throwDice));
      established += (await Promise.all(wave)).filter(Boolean).length;
      // The engine starts the execs of one container sequentially, including abandoned ones.
      await run('docker', ['exec', pod.containerId, 'echo'], { timeoutMs: 600_000 });
    }
    await pause(settlingMs);
    await report(round * count, established);
  }
}

/** Returns whether the session was established before it was cut. */
async function openAndCut(access: ClusterAccess, pod: BenchPod, throwDice: Dice): Promise<boolean> {
  const kinds = Object.values(sessions);
  const session = kinds[throwDice(kinds.length)] as Session;
  const lifeMs = throwDice(lifeMsMax);
  const { ca, clientCertificate: cert, clientKey: key, server } = access;
  const call = request(`${server}/api/v1/namespaces/default/pods/${pod.name}/${session.path}`, {
    agent: false,
    headers: headersOf(session),
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
  });
  const opened = Promise.withResolvers<boolean>();
  call.on('error', () => opened.resolve(false));
  call.once('response', (answer) => {
    opened.resolve(answer.statusCode === 200);
    answer.on('error', () => undefined).resume();
  });
  call.once('upgrade', (_answer, socket) => {
    opened.resolve(true);
    socket.on('error', () => undefined);
    useSession(session, socket);
  });
  call.end();
  if (throwDice(4) > 0) await Promise.race([opened.promise, pause(openingMsMax)]);
  await pause(lifeMs);
  const closed = new Promise((resolve) => call.once('close', resolve));
  call.socket?.destroy();
  call.destroy();
  if (!call.closed) await closed;
  opened.resolve(false);
  return await opened.promise;
}

function headersOf({ protocol }: Session): Readonly<Record<string, string>> {
  const connection = { connection: 'Upgrade', upgrade: protocol ?? '' };
  if (protocol === undefined) return {};
  if (protocol === 'SPDY/3.1') return { ...connection, 'x-stream-protocol-version': 'v4.channel.k8s.io' };
  return {
    ...connection,
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    'sec-websocket-protocol': 'v4.channel.k8s.io',
  };
}

function useSession({ input = '', isStuck = false, protocol }: Session, socket: Duplex): void {
  if (protocol === 'SPDY/3.1') {
    const connection = new SpdyConnection(socket);
    for (const streamtype of ['error', 'stdin', 'stdout', 'stderr']) {
      const stream = connection.open({ streamtype }).resume();
      if (streamtype === 'stdin') stream.write(input);
    }
    return;
  }
  // One frame for channel 0, masked with zeros.
  if (input !== '') socket.write(Buffer.from([0x82, 0x80 + input.length + 1, 0, 0, 0, 0, 0, ...Buffer.from(input)]));
  if (!isStuck) socket.resume();
}

function row(begin: readonly (string | number)[], remains: HeldResources): string {
  const { children, files, heapMb, residentMb, resources } = remains;
  const waits = Object.entries(resources).map(([what, count]) => `${count} ${what}`);
  return `| ${[...begin, heapMb.toFixed(1), residentMb.toFixed(0), files, children, waits.join(', ')].join(' | ')} |`;
}

async function processesOfCluster(): Promise<readonly { readonly name: string; readonly pid: number }[]> {
  const table = await run(`${root}berth`, ['dev', 'status'], { env: { NO_COLOR: '1' } });
  return [...table.matchAll(/^(\S+) .*running \((\d+)\)/gm)].map(([, name = '', pid]) => ({ name, pid: Number(pid) }));
}
