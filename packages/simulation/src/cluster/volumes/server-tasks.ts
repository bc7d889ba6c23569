import type { Backup } from '@berth/api/backup';
import {
  type BackupContext,
  type Core,
  ObjectWriter,
  recordVolumeTasks,
  TargetTaskRunner,
  taskWithCredentials,
  whileLeader,
} from '@berth/control-plane';
import { expectedVolumes, type TargetResult, type TargetTask } from '@berth/controllers';
import type { SimProcess } from '../machine/host.ts';
import { applyRetention } from './model-retention.ts';
import { copyDelay, type VolumeWorld } from './volume-world.ts';

/** The modelled target gives every source this signature. */
export const signature = 'simulated';

const requester = { user: 'system:berth:backup', groups: ['system:masters'] };

/** The part of the context that the checks of tasks and the writer use. The rest needs restic and a disk. */
function contextOf(core: Core): BackupContext {
  const target = { nodeAccess: () => ({}), signature: () => signature };
  return { dependencies: { ...core, catchUp: core.newest }, open: () => target } as unknown as BackupContext;
}

/** Rejects unless the product would give the node the credentials for this task. */
export function checkTask(core: Core, node: string, id: string): Promise<unknown> {
  return taskWithCredentials(contextOf(core), node, id);
}

/** Records the reports of the nodes' tasks, and runs the leader's tasks of backups against the modelled target. */
export function startServerTasks(
  volumes: VolumeWorld,
  process: SimProcess,
  core: Core,
  reports: Parameters<typeof recordVolumeTasks>[1],
): void {
  const { dependencies } = contextOf(core);
  volumes.servers.set(process.host.name, { process, core });
  recordVolumeTasks(core, reports);
  whileLeader(core.store, (fence) => {
    const writer = new ObjectWriter(dependencies, { requester, cause: 'controller:backup', fence });
    return new TargetTaskRunner({
      ...dependencies,
      writer,
      openPort: () => ({
        async run(backup, task, signal) {
          await copyDelay(process, signal);
          if (task.kind === 'expire') await applyRetention(volumes, contextOf(core), writer, backup);
          return targetResult(core, backup, task);
        },
        [Symbol.asyncDispose]: async () => undefined,
      }),
    });
  });
}

function targetResult(
  { cache }: Core,
  { metadata: { namespace = '' }, status }: Backup,
  { kind }: TargetTask,
): TargetResult {
  if (kind === 'open') return { volumes: expectedVolumes(cache, namespace) };
  if (kind !== 'store') return {};
  const copied = (status?.volumes ?? []).filter(({ state }) => state === 'Copied');
  return { stored: `${copied.length} volumes`, volumes: copied.map((each) => ({ ...each, state: 'Stored' })) };
}
