import { Gauge, type Registry } from 'prom-client';
import type { AgentOptions } from './agent-options.ts';
import type { IdentityFiles } from './identity/node-identity.ts';
import { generationFile } from './offline/generation-file.ts';
import { OfflineStart, type OfflineStartOptions } from './offline/offline-start.ts';

/** Undefined without `--offline-start`. Rejects if a state that must no longer be used cannot be erased. */
export async function openOfflineStart(
  { dataDir, offlineStartMs: durationMs }: AgentOptions,
  files: Pick<IdentityFiles, 'loadRemoval'>,
  ports: Omit<OfflineStartOptions, 'disk' | 'durationMs'>,
): Promise<OfflineStart | undefined> {
  const disk = generationFile(dataDir);
  if (durationMs === undefined || (await files.loadRemoval()) !== undefined) await disk.erase();
  if (durationMs !== undefined) return await OfflineStart.open({ ...ports, disk, durationMs });
  await ports.checkpoint.retainOnly('offline', new Set());
  return undefined;
}

export function registerOfflineMetrics(registry: Registry, offline: Pick<OfflineStart, 'run'> | undefined): void {
  new Gauge({
    name: 'berth_agent_offline_start',
    help: '1 while the node runs from its saved state, because it booted without a server.',
    registers: [registry],
    collect() {
      this.set(Number(offline?.run !== undefined));
    },
  });
  new Gauge({
    name: 'berth_agent_offline_omitted_pod',
    help: '1 for each pod that the current offline start has left out, with the reason.',
    labelNames: ['namespace', 'pod', 'reason'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { name: pod, namespace, reason } of offline?.run?.omitted ?? [])
        this.set({ namespace, pod, reason }, 1);
    },
  });
}
