import { readFileSync } from 'node:fs';
import { raisePriority, realWorld, writeFileAtomicallySync } from '@berth/world';
import type { Command } from 'commander';
import { loadKubeconfig } from '../client/kubeconfig.ts';
import type { WanDelays } from '../dev/isolated/wan-emulator.ts';
import { wholeNumber } from './flag-values.ts';

interface ApiProxyFlags {
  readonly address: string;
  readonly port: number;
  readonly admin: string;
  readonly kubeconfig: string;
  readonly name: string;
  readonly portFile: string;
  readonly server: readonly string[];
}

/** Hidden commands that only other commands and scripts run. */
export function addInternals(dev: Command): void {
  // Runs the local API proxy.
  dev
    .command('front-door', { hidden: true })
    .option('--address <address>', '', '127.0.0.1')
    .requiredOption('--port <port>', '', wholeNumber)
    .requiredOption('--admin <file>')
    .requiredOption('--kubeconfig <file>')
    .requiredOption('--name <cluster>')
    .requiredOption('--port-file <file>')
    .requiredOption('--server <host:port...>')
    .action(async (flags: ApiProxyFlags) => {
      const { startApiProxy } = await import('../dev/api-proxy.ts');
      const { followKubeconfig } = await import('../dev/kubeconfig-copy.ts');
      const ca = loadKubeconfig(flags.admin).ca ?? '';
      const proxy = await startApiProxy({
        address: flags.address,
        port: flags.port,
        servers: flags.server,
        ca,
        world: realWorld,
      });
      followKubeconfig({
        from: flags.admin,
        to: flags.kubeconfig,
        name: flags.name,
        server: `https://${flags.address}:${proxy.port}`,
        world: realWorld,
        onChange: proxy.trust,
      });
      writeFileAtomicallySync(flags.portFile, String(proxy.port), { mode: 0o666 });
    });
  dev
    .command('wan-emulator', { hidden: true })
    .requiredOption('--config <file>')
    .requiredOption('--port-file <file>')
    .action(async (flags: { config: string; portFile: string }) => {
      // Heartbeats between data centers pass through this process.
      raisePriority();
      const { openWanEmulator } = await import('../dev/isolated/wan-emulator.ts');
      const read = (): WanDelays => JSON.parse(readFileSync(flags.config, 'utf8')) as WanDelays;
      const emulator = await openWanEmulator(realWorld, read());
      process.on('SIGHUP', () => emulator.replace(read()));
      writeFileAtomicallySync(flags.portFile, String(emulator.port), { mode: 0o666 });
    });
  dev
    .command('as-root <program> [arguments...]', { hidden: true })
    .description('run a local program as root')
    .passThroughOptions()
    .action(async (program: string, args: readonly string[]) => {
      const { runAsRoot } = await import('../dev/elevation/run-as-root.ts');
      process.exitCode = await runAsRoot({ program, args });
    });
}
