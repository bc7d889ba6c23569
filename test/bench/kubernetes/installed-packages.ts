import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '@berth/testing';
import { loadKubeconfig } from '../../../packages/cli/src/client/kubeconfig.ts';
import { LoadClient } from './load-client.ts';
import { childrenCpuMs, usageOf } from './process-usage.ts';
import { pause, until } from './waiting.ts';
import type { Report } from './workloads.ts';

/** CPU time is counted in steps of 10 ms, so one value is the mean of several commands. */
const commandRuns = 5;
/** Each thread writes its compile cache 10 s after its start. */
const warmUpMs = 12_000;
/** Each package uses its own compile cache. */
const { NODE_COMPILE_CACHE: _, ...env } = process.env;

export interface InstalledPackage {
  /** The directory with the launcher. */
  readonly directory: string;
  readonly report: Report;
}

/** One data directory, on which a server of the package can be started several times. */
async function openSite({ directory }: InstalledPackage) {
  const home = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  const dataDir = join(home, 'server');
  const kubeconfig = join(dataDir, 'admin.kubeconfig');
  const [api = 0, gateway, peer] = await freePorts(3);
  const args = ['server', `--data-dir=${dataDir}`, '--advertise-address=127.0.0.1', `--listen=127.0.0.1:${api}`];
  args.push(`--gateway-listen=127.0.0.1:${gateway}`, `--peer-listen=127.0.0.1:${peer}`);
  async function answers(): Promise<boolean> {
    const socket = connect(api, '127.0.0.1');
    try {
      // A refused connection costs the machine less than a client with its certificates.
      await once(socket, 'connect');
      const { ca, clientCertificate: cert, clientKey: key, server } = loadKubeconfig(kubeconfig);
      using client = new LoadClient(server, { ca, cert, key });
      await client.get('/api/v1/nodes');
      return true;
    } catch {
      return false;
    } finally {
      socket.destroy();
    }
  }
  async function start(row: string, report?: Report) {
    await using starting = new AsyncDisposableStack();
    const beginMs = performance.now();
    const child = spawn(join(directory, 'berth'), args, { env, stdio: 'ignore' });
    const exited = once(child, 'exit');
    starting.defer(async () => void (child.kill() && (await exited)));
    await once(child, 'spawn');
    await until(() => {
      if (child.exitCode !== null) throw new Error(`the server of ${directory} exited with code ${child.exitCode}`);
      return answers();
    });
    const usage = usageOf([child.pid]);
    report?.(`${row}, elapsed ms`, performance.now() - beginMs);
    report?.(`${row}, CPU ms`, usage.cpuMs());
    return Object.assign(starting.move(), usage);
  }
  async function getNodes(report?: Report): Promise<void> {
    const [beforeMs, beginMs] = [childrenCpuMs(), performance.now()];
    for (let run = 0; run < commandRuns; run++)
      await promisify(execFile)(join(directory, 'berth'), ['--kubeconfig', kubeconfig, 'get', 'nodes'], { env });
    report?.('berth get nodes, elapsed ms', (performance.now() - beginMs) / commandRuns);
    report?.('berth get nodes, CPU ms', (childrenCpuMs() - beforeMs) / commandRuns);
  }
  return { start, getNodes, [Symbol.dispose]: () => rmSync(home, { recursive: true, force: true }) };
}

/** Measures the packages in alternating order, after a run that fills their compile caches. */
export async function measurePackages(
  packages: readonly InstalledPackage[],
  { rounds, restMs }: { readonly rounds: number; readonly restMs: number },
): Promise<void> {
  const whileIdle = (ms: number, row?: string) =>
    Promise.all(
      packages.map(async (each) => {
        using site = await openSite(each);
        await using server = await site.start('');
        await site.getNodes();
        await pause(ms);
        if (row !== undefined) each.report(row, server.memoryMb());
      }),
    );
  await whileIdle(warmUpMs);
  for (let round = 0; round < rounds; round++)
    for (const each of round % 2 === 0 ? packages : packages.toReversed()) {
      using site = await openSite(each);
      await (await site.start('new server to first answer', each.report)).disposeAsync();
      await using _server = await site.start('restarted server to first answer', each.report);
      // The server's controllers start after its first answer.
      await pause(1_000);
      await site.getNodes(each.report);
    }
  await whileIdle(restMs, 'idle server, MB');
}
