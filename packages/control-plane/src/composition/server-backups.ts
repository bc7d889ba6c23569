import { resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { type Fence, saveSnapshot } from '@berth/store';
import { Gauge } from 'prom-client';
import { BackupContext } from '../backup/backup-context.ts';
import type { RunOnNode } from '../backup/node-tasks.ts';
import { ResticTarget } from '../backup/restic-target.ts';
import { TargetTaskRunner } from '../backup/target-task-runner.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/** Runs on the leader. */
export function startTargetTasks(context: BackupContext, fence: Fence): AsyncDisposable {
  const writer = context.writer(fence);
  return new TargetTaskRunner({ ...context.dependencies, writer, openPort: () => new ResticTarget(context, writer) });
}

/** What the routes and the leader's tasks need for backups. Forks have neither. */
export function openBackups(
  { dataDirectory, log, metrics, world }: ServerContext,
  { cache, group, newest, outbound, registry, store }: ServerState,
  nodes: ServerNodes,
  runOnNode: RunOnNode,
): BackupContext {
  new Gauge({
    name: 'berth_backup_last_success_timestamp_seconds',
    help: 'Unix time at which the last complete backup of a BackupSchedule began; 0 if there is none.',
    labelNames: ['namespace', 'schedule'],
    registers: [metrics],
    collect() {
      this.reset();
      for (const { metadata, status } of cache.of(resources.backupSchedules).list())
        this.set(
          { namespace: metadata.namespace ?? '', schedule: metadata.name },
          (parseTime(status?.lastSuccessfulTime ?? '') ?? 0) / 1_000,
        );
    },
  });
  return new BackupContext({
    cache,
    registry,
    catchUp: newest,
    runOnNode,
    clusterId: store.clusterId,
    epoch: nodes.epoch,
    outbound,
    saveState: group && ((file) => saveSnapshot(group.snapshot('linearizable'), file)),
    dataDir: dataDirectory.dataDir,
    world,
    log,
  });
}
