export { unfinishedSuffix, writeFileAtomically, writeFileAtomicallySync } from './atomic-file.ts';
export { CertificateTrust, certificatesIn, type TrustSettings } from './certificate-trust.ts';
export { ProcessError, runProcess } from './child-process.ts';
export type { Clock, ThreadControl } from './clock.ts';
export { scheduleCompileCacheFlush } from './compile-cache.ts';
export { countedTimers } from './counted-timers.ts';
export { EventQueue } from './event-queue.ts';
export { jitteredDelayMs } from './jitter.ts';
export { readKeyPair } from './key-pair-reader.ts';
export { KeyedMutex } from './keyed-mutex.ts';
export { allowDistantHosts, machineAddresses } from './machine-addresses.ts';
export { releaseMemoryAfterBursts } from './memory-release.ts';
export { messageOf } from './message-of.ts';
export {
  fastImportsFlag,
  isBundled,
  keepBundleOpen,
  onDemand,
  speedUpImports,
  workerOnDemand,
} from './module-loading.ts';
export { collectProcessMetrics } from './process-metrics.ts';
export { lowerPriority, normalPriority, raiseDaemonPriority, raisedPriority, raisePriority } from './raise-priority.ts';
export type { Random } from './random.ts';
export { realWorld, timerMsMax } from './real-world.ts';
export { RetryLoop } from './retry-loop.ts';
export { hashText, SeededRandom } from './seeded-random.ts';
export { shaCrypt } from './sha-crypt.ts';
export { onSharedTick } from './shared-tick.ts';
export { responseTimeout, StallDetector } from './stall-detector.ts';
export { realThread, runInTurns } from './thread-control.ts';
export type { Timers } from './timers.ts';
export { connectTls } from './tls-connection.ts';
export { timersOver, VirtualWorld } from './virtual-world.ts';
export { failureText, KeyedWorkStatus, type WorkOptions, WorkStatus } from './work-status.ts';
export type { WorkName } from './work-table.ts';
export { type World, withFailureRegistry } from './world.ts';
