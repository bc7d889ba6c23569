import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RunningCommand, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { median } from '../store/row.ts';
import type { BenchPod } from './bench-pod.ts';

/** The same operation through the cluster and directly through the engine. */
interface Pair {
  readonly what: string;
  readonly cluster: () => Promise<unknown>;
  readonly engine: () => Promise<unknown>;
}

const port = 8080;
/** Serves /tmp, where the measurements put their files. */
export const servingProgram: readonly string[] = ['httpd', '-f', '-p', String(port), '-h', '/tmp'];

export interface ThroughputOptions {
  readonly megabytes: number;
  readonly repetitions: number;
  readonly log: (line: string) => void;
}

/** Measures the throughput into and out of a pod, alternating between the cluster and the container engine. */
export async function measureThroughput(pod: BenchPod, options: ThroughputOptions): Promise<void> {
  const { megabytes, repetitions, log } = options;
  const directory = mkdtempSync(join(tmpdir(), 'berth-bench-streams-'));
  await using forward = new RunningCommand('kubectl', ['port-forward', pod.name, `:${port}`]);
  try {
    const file = join(directory, 'file');
    await run('sh', ['-c', `head -c ${megabytes}000000 /dev/urandom > ${file}`]);
    const localPort = await until({
      what: 'kubectl port-forward listens',
      withinMs: 30_000,
      poll: () => Number(/127\.0\.0\.1:(\d+)/.exec(forward.stdout)?.[1]),
      condition: (found) => found > 0,
    });
    log('| what | cluster MB/s | engine MB/s | ratio |\n| --- | --- | --- | --- |');
    for (const pair of [...commandPairs(pod, file), forwardPair(pod, localPort)]) {
      const speeds = { cluster: [] as number[], engine: [] as number[] };
      for (let turn = 0; turn < repetitions; turn++)
        for (const side of ['cluster', 'engine'] as const) {
          const startedMs = performance.now();
          await pair[side]();
          speeds[side].push((megabytes * 1000) / (performance.now() - startedMs));
        }
      const [ours, theirs] = [median(speeds.cluster), median(speeds.engine)];
      log(`| ${pair.what} | ${ours.toFixed(0)} | ${theirs.toFixed(0)} | ${(ours / theirs).toFixed(2)} |`);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function commandPairs({ containerId, name }: BenchPod, file: string): readonly Pair[] {
  const typed = (command: string) => () => run('sh', ['-c', command]);
  return [
    {
      what: 'a command reads',
      cluster: typed(`kubectl exec -i ${name} -- sh -c 'cat > /tmp/in' < ${file}`),
      engine: typed(`docker exec -i ${containerId} sh -c 'cat > /tmp/in' < ${file}`),
    },
    {
      what: 'a command writes',
      cluster: typed(`kubectl exec ${name} -- cat /tmp/in > ${file}.out`),
      engine: typed(`docker exec ${containerId} cat /tmp/in > ${file}.out`),
    },
    {
      what: 'cp into the pod',
      cluster: typed(`kubectl cp ${file} ${name}:/tmp/copy`),
      engine: typed(`docker cp -q ${file} ${containerId}:/tmp/copy`),
    },
    {
      what: 'cp out of the pod',
      cluster: typed(`kubectl cp ${name}:/tmp/copy ${file}.copy`),
      engine: typed(`docker cp -q ${containerId}:/tmp/copy ${file}.copy`),
    },
  ];
}

/** Compares port-forward with a direct connection to the container. */
function forwardPair({ address }: BenchPod, localPort: number): Pair {
  return {
    what: 'port-forward: a page is read',
    cluster: () => readPage('127.0.0.1', localPort),
    engine: () => readPage(address, port),
  };
}

/** Downloads the file that the first row has left in the pod. */
async function readPage(host: string, at: number): Promise<void> {
  const socket = connect({ host, port: at });
  socket.write('GET /in HTTP/1.0\r\n\r\n');
  let head = '';
  for await (const bytes of socket as AsyncIterable<Buffer>) if (head === '') head = bytes.toString('latin1', 0, 15);
  if (!/^HTTP\/1\.\d 200/.test(head)) throw new Error(`unexpected response from the pod: ${head}`);
}
