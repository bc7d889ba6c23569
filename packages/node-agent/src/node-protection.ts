import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import { lockFile } from './host/file-lock.ts';
import type { Log } from './logging/log.ts';
import type { KubeletInstruments } from './metrics/kubelet-instruments.ts';
import { memoryAvailableBytes } from './node/host-facts.ts';
import { evictionMemoryBytesDefault } from './node/node-watch.ts';
import type { NodeWork } from './node-work.ts';
import { stopPodsInOrder } from './pod/node-shutdown.ts';
import { isMember, isRunningMember } from './pod-model/observed-container.ts';
import { isCopyPod } from './pod-spec/copy-pods.ts';
import { MemoryGuard } from './usage/memory-guard.ts';

/** With the waits after it, this stays below the 90 s after which systemd kills a service. */
const shutdownGraceMsDefault = 60_000;
/** The longest wait for the last reports to be sent. After it, the servers treat the node as lost. */
const reportWaitMs = 2_000;

export interface ProtectionContext {
  readonly work: NodeWork;
  readonly world: World;
  readonly log: Log;
}

/** Starts the eviction of pods under memory pressure, unless it is disabled. */
export function openMemoryGuard(
  options: AgentOptions,
  { log, work, world }: ProtectionContext,
  { evictions }: Pick<KubeletInstruments, 'evictions'>,
): Disposable | undefined {
  const { evictionMemoryBytes: thresholdBytes = evictionMemoryBytesDefault } = options;
  if (thresholdBytes === 0) return undefined;
  const { config, containers, podManager, usage, watch } = work;
  return new MemoryGuard({
    thresholdBytes,
    availableBytes: memoryAvailableBytes,
    pods: () => podManager.reported(),
    async usedBytes(uid) {
      const running = containers.ofPod(uid).filter(isMember).filter(isRunningMember);
      const readings = await Promise.all(running.map(({ id, state }) => usage.groups.container(id, state.pid)));
      return readings.reduce((sum, reading) => sum + (reading?.memoryBytes ?? 0), 0);
    },
    isRunning: (uid) => podManager.isRunning(uid),
    isCopy: (pod) => isCopyPod(pod, config),
    evict(uid, message) {
      const pod = podManager.find(uid)?.pod;
      // The condition would keep the new pods of production away from the node.
      if (pod === undefined || !isCopyPod(pod, config)) watch.evictedForMemory();
      evictions.inc({ eviction_signal: 'memory.available' });
      podManager.evict(uid, message);
    },
    lock: () => lockEvictions(options.dataDir),
    world,
    log,
  });
}

/** The lock is beside the data directory, which is the place that the nodes of a local cluster share. */
export async function lockEvictions(dataDir: string): Promise<Disposable | undefined> {
  const path = join(dirname(dataDir), '.berth-eviction.lock');
  const lock = await lockFile(path);
  if (lock === undefined) return undefined;
  const held = new DisposableStack();
  held.use(lock);
  held.defer(() => rmSync(path, { force: true }));
  return held;
}

/** Reports that the host shuts down, stops the pods and sends their last statuses. */
export async function shutDownNode(options: AgentOptions, { log, work, world }: ProtectionContext): Promise<void> {
  const { shutdownGraceMs: budgetMs = shutdownGraceMsDefault } = options;
  if (budgetMs === 0) return;
  log.info({ budgetMs }, 'the host is shutting down; stopping the pods');
  work.watch.shutsDown();
  await stopPodsInOrder({ podManager: work.podManager, budgetMs, world, log });
  const endMs = world.clock.monotonicMs() + reportWaitMs;
  do await world.timers.sleep(250);
  while (work.reports.depth > 0 && world.clock.monotonicMs() < endMs);
}
