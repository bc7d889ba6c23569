import type { Pod, PodStatus } from '@berth/api';
import type { World } from '@berth/world';
import type { AgentInstruments } from './metrics/agent-metrics.ts';
import type { NodeFacts } from './node/node-status.ts';
import { PodManager } from './pod/pod-manager.ts';
import type { EventSink, PodPorts } from './pod-model/pod-ports.ts';
import { maskedStatus, type OutputMask } from './pod-spec/output-masking.ts';
import { databaseTraces } from './probe/database-traces.ts';
import { DatabaseWatch } from './probe/database-watch.ts';
import type { HealthChecker } from './probe/health-check.ts';
import { NodeProber } from './probe/node-prober.ts';
import type { RestartEvidence } from './probe/restart-guard.ts';
import type { RetainedLogs } from './retained-logs/retained-logs.ts';
import { EventReports } from './session/event-reports.ts';
import type { ReportQueue } from './session/report-queue.ts';
import { StatusReports } from './session/status-reports.ts';

export interface PodRuntimePorts {
  readonly facts: Pick<NodeFacts, 'addresses' | 'allocatable'>;
  readonly reports: ReportQueue;
  readonly checker: HealthChecker;
  /** Absent where containers have no real processes. */
  readonly evidence?: RestartEvidence;
  /** Applied to termination messages. */
  readonly mask?: OutputMask;
  readonly metrics: AgentInstruments;
  readonly world: World;
  /** Called on every change of a pod's status. */
  readonly onStatus?: (pod: Pod, status: PodStatus) => void;
  readonly retainedLogs?: Pick<RetainedLogs, 'describe' | 'forget'>;
  /** Creates the ports of the pod workers. */
  podPorts(runtime: { readonly events: EventSink; podOf(uid: string): Pod | undefined }): PodPorts;
}

export interface PodRuntime extends Disposable {
  readonly podManager: PodManager;
  readonly prober: NodeProber;
}

/**
 * Runs pods: their workers, probes and status reports. The agent and the cluster simulation both run this composition,
 * so it reaches the machine only through its ports.
 */
export function openPodRuntime(options: PodRuntimePorts): PodRuntime {
  const { checker, evidence, facts, mask, metrics, reports, world } = options;
  const hostIps = () => facts.addresses;
  const events = new EventReports(reports);
  const statuses = new StatusReports({
    reports,
    world,
    onStarted(seconds) {
      metrics.podStartSeconds.observe(seconds);
      metrics.kubeletPodStartSeconds.observe(seconds);
    },
  });
  const prober = new NodeProber({
    world,
    checker,
    evidence,
    events,
    hostIps,
    onReport: (uid, containerId, report) => podManager.probed(uid, containerId, report),
    onOutcome(result) {
      metrics.probes.inc({ kind: result.kind, outcome: result.ok ? 'success' : 'failure' });
      metrics.probesOfPods.record(result);
    },
  });
  const databases =
    evidence &&
    new DatabaseWatch({
      find: evidence.findDatabases,
      onFound: (uid, containerId, found) => podManager.foundDatabases(uid, containerId, found),
      rivalsOf: (containerId) => podManager.rivalsOf(containerId),
      world,
    });
  const ports = options.podPorts({ events, podOf: (uid) => podManager.find(uid)?.pod });
  const view = evidence && { serversOf: evidence.findDatabases, tracesOf: databaseTraces };
  const podManager: PodManager = new PodManager({
    ports: { ...ports, databases: view },
    hostIps,
    allocatable: facts.allocatable,
    onStatus: (pod, status) => {
      statuses.status(pod, mask === undefined ? status : maskedStatus(pod, status, mask));
      options.onStatus?.(pod, status);
      options.retainedLogs?.describe(pod);
    },
    onStartStep: (seconds) => metrics.podStepSeconds.observe({ operation_type: 'create' }, seconds),
    onGone: (uid, pod) => {
      prober.forget(uid);
      options.retainedLogs?.forget(uid);
      metrics.probesOfPods.forget(uid);
      statuses.gone(uid, pod);
    },
    onPass(situation) {
      prober.follow(situation);
      databases?.follow(situation);
    },
  });
  ports.containers.subscribe({
    onChange: (uid) => podManager.containersChanged(uid),
    onHealth(isHealthy) {
      if (isHealthy) podManager.retryAll();
    },
  });
  return {
    podManager,
    prober,
    [Symbol.dispose]() {
      prober[Symbol.dispose]();
      databases?.[Symbol.dispose]();
      podManager[Symbol.dispose]();
    },
  };
}
