import { fileSystemSection, volumeFileSystemOf } from '@berth/api';
import { defaultTimings } from '@berth/controllers';
import type { Fence } from '@berth/store';
import { CertificateManager } from '../acme/certificate-manager.ts';
import type { BackupContext } from '../backup/backup-context.ts';
import { imageBackupReader } from '../backup/backup-images.ts';
import { keepUpLogs } from '../backup/log-upkeep.ts';
import { apiServerAddresses } from '../cluster/server-list.ts';
import { ImageCopier } from '../images/image-copier.ts';
import { CrashRecord } from '../loops/crash-record.ts';
import { whileLeader } from '../loops/while-leader.ts';
import { startNotifications } from '../notifications/notification-loop.ts';
import { receiverClient } from '../notifications/receiver-client.ts';
import { PlacementQuestions } from '../scheduling/placement-questions.ts';
import { RebalanceLoop } from '../scheduling/rebalance-loop.ts';
import { reclaimSnapshots } from '../stacks/snapshot-expiry.ts';
import { startUpgradeLoop } from '../upgrade/upgrade-loop.ts';
import type { UpgradeContext } from '../upgrade/upgrade-routes.ts';
import { startCoreLoops } from './core-loops.ts';
import { startTargetTasks } from './server-backups.ts';
import type { ServerContext } from './server-context.ts';
import { startDrills } from './server-drills.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';
import { afterTrial } from './trial-hold.ts';

/**
 * After an outage of all servers, such as a reboot of the only one, the first leader extends its grace period by this
 * factor. Disconnected agents try each server for up to 8 s and then back off for up to 4 s.
 */
const outageGraceFactor = 3;

interface Operations {
  readonly backups: BackupContext;
  readonly upgrades: UpgradeContext;
}

type LeaderTask = (fence: Fence) => AsyncDisposable;

/** The leader's work besides the controllers and the scheduler. Each task starts again in every term. */
function leaderTasks(
  { log, options, world }: ServerContext,
  { cache, events, outbound, podFailures, registry, store }: ServerState,
  { feeds: { reports }, monitor, usage }: ServerNodes,
  { backups, upgrades: { machines, record } }: Operations,
): readonly LeaderTask[] {
  const shared = { cache, outbound, registry, world, log, recordEvent: events.record };
  const { rebalanceEveryMs: everyMs, schedulers } = options;
  const health = {
    monitor,
    traffic: () => usage.traffic.rows(),
    failures: () => usage.traffic.failures(),
    upgradeState: () => record.state('local'),
  };
  const tasks: LeaderTask[] = [
    (fence) => afterTrial(cache, () => new CertificateManager({ ...shared, reports, fence })),
    (fence) => reclaimSnapshots({ ...shared, reports }, fence),
    (fence) => startTargetTasks(backups, fence),
    () => keepUpLogs(backups, reports),
    (fence) => new ImageCopier({ ...shared, reports, readBackup: imageBackupReader(backups), fence }),
    (fence) =>
      afterTrial(cache, () =>
        startNotifications({ ...shared, ...health, store, call: receiverClient(world.timers), fence }),
      ),
    (fence) => startUpgradeLoop({ ...shared, store, reports, machines, fence }),
  ];
  if (everyMs === undefined) return tasks;
  const questions = new PlacementQuestions({ cache, schedulers, timers: world.timers, podFailures });
  return [...tasks, (fence) => new RebalanceLoop({ ...shared, everyMs, questions, fence })];
}

/**
 * Runs the leader's work on a real server. Forks never call this, so tasks that use the network or the disk start here.
 * The controllers restart when the CA bundle changes, because it is published in every namespace.
 */
export function startLeaderLoops(
  context: ServerContext,
  state: ServerState,
  nodes: ServerNodes,
  operations: Operations,
): AsyncDisposable {
  const { options, trust, world } = context;
  const { newLeaderGraceMs = defaultTimings.newLeaderGraceMs } = options.timings;
  const agentsExpectedFromMs = world.clock.monotonicMs() + (outageGraceFactor - 1) * newLeaderGraceMs;
  const crashes = new CrashRecord(options.dataDir);
  const start = (): AsyncDisposable =>
    startCoreLoops(state, {
      sessions: nodes.directory,
      apiServers: apiServerAddresses(state.store, state.self, state.group?.members),
      usage: nodes.usage,
      server: { name: state.self.name, problems: () => nodes.monitor.ownProblems() },
      hasReflinks: (nodeName) =>
        volumeFileSystemOf(nodes.feeds.reports.get(fileSystemSection, nodeName)?.report)?.hasReflinks,
      schedulers: options.schedulers,
      timings: options.timings,
      retention: options.retention,
      engine: 'on-demand',
      agentsExpectedFromMs,
      crashes,
    });
  const tasks = new AsyncDisposableStack();
  tasks.use(startDrills(state, nodes));
  let loops = start();
  for (const task of leaderTasks(context, state, nodes, operations)) tasks.use(whileLeader(state.store, task));
  let last = trust.trusted;
  const following = trust.onChange(async () => {
    if (trust.trusted === last) return;
    last = trust.trusted;
    await loops[Symbol.asyncDispose]();
    loops = start();
  });
  return {
    async [Symbol.asyncDispose]() {
      following[Symbol.dispose]();
      await tasks.disposeAsync();
      await loops[Symbol.asyncDispose]();
      crashes[Symbol.dispose]();
    },
  };
}
