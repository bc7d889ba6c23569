import type { Pod } from '@berth/api';
import { behavesAsDocker, isStackPod } from '@berth/api/stack';
import type { World } from '@berth/world';
import type { EventSink } from '../pod-model/pod-ports.ts';
import {
  currentMember,
  isBeingDeleted,
  type PodSituation,
  type SpecifiedContainer,
  specifiedContainers,
} from '../pod-model/pod-situation.ts';
import { ContainerProber, type ProbeReport, type ProbeSample } from './container-prober.ts';
import type { HealthChecker } from './health-check.ts';
import type { ProbeOutcome } from './probe-metrics.ts';
import { probesOf } from './probe-settings.ts';
import type { RestartEvidence } from './restart-guard.ts';

export interface NodeProberOptions {
  readonly world: World;
  readonly checker: HealthChecker;
  readonly evidence?: RestartEvidence | undefined;
  readonly events: EventSink;
  readonly hostIps: () => readonly string[];
  readonly onReport: (uid: string, containerId: string, report: ProbeReport) => void;
  readonly onOutcome: (outcome: ProbeOutcome) => void;
}

/** The probes of all pods of the node. */
export class NodeProber implements Disposable {
  readonly #options: NodeProberOptions;
  /** By pod, then by engine id and start: each run has a prober of its own. */
  readonly #probers = new Map<string, Map<string, ContainerProber>>();

  constructor(options: NodeProberOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const uid of [...this.#probers.keys()]) this.#stopAll(uid);
  }

  /** Starts and stops probers so that just the running containers of the pod are probed. */
  follow(situation: PodSituation): void {
    const { uid, goal } = situation;
    if (goal.kind === 'gone') {
      this.#stopAll(uid);
      return;
    }
    const { pod } = goal;
    const probers = this.#probers.get(uid) ?? new Map<string, ContainerProber>();
    const alive = new Set<string>();
    for (const { spec, role } of specifiedContainers(pod)) {
      const probes = probesOf(spec);
      const member = probes.length === 0 ? undefined : currentMember(situation, spec.name);
      if (member?.state.kind !== 'running') continue;
      // As in Kubernetes, probes start after the postStart hook, which may outlast their failure threshold.
      if (spec.lifecycle?.postStart !== undefined && situation.workerState.runs.get(member.id)?.postStart !== 'done')
        continue;
      const { startedAtMs } = member.state;
      const run = `${member.id} ${startedAtMs}`;
      alive.add(run);
      if (!probers.has(run)) {
        probers.set(run, this.#open(situation, pod, { name: spec.name, role, id: member.id, startedAtMs, probes }));
      }
      if (isBeingDeleted(pod)) probers.get(run)?.terminate();
    }
    for (const [run, prober] of probers) {
      if (alive.has(run)) continue;
      prober[Symbol.dispose]();
      probers.delete(run);
    }
    if (probers.size > 0) this.#probers.set(uid, probers);
    else this.#probers.delete(uid);
  }

  timingsOf(uid: string, containerId: string): readonly ProbeSample[] {
    for (const [run, prober] of this.#probers.get(uid) ?? [])
      if (run.startsWith(`${containerId} `)) return prober.timings;
    return [];
  }

  forget(uid: string): void {
    this.#stopAll(uid);
  }

  #open(situation: PodSituation, pod: Pod, container: ProbedContainer): ContainerProber {
    const { world, checker, events, hostIps, onReport, onOutcome } = this.#options;
    const { uid, sandboxes, workerState } = situation;
    const { name, role, id, startedAtMs, probes } = container;
    const podIp = sandboxes[0]?.identity.podIp ?? '';
    const address = pod.spec.hostNetwork === true ? (hostIps()[0] ?? '127.0.0.1') : podIp;
    const run = workerState.runs.get(id);
    return new ContainerProber({
      target: { pod, container: name, containerId: id, address },
      probes,
      startedAtMs,
      known: { startup: run?.startup, readiness: run?.readiness },
      awaitsStartup: behavesAsDocker(pod.metadata),
      evidence: isStackPod(pod) ? this.#options.evidence : undefined,
      world,
      checker,
      onReport: (report) => onReport(uid, id, report),
      onFailure: (kind, message) => {
        const eventMessage = `${kind[0]?.toUpperCase()}${kind.slice(1)} probe failed: ${message}`;
        events.emit(pod, { type: 'Warning', container: name, role, reason: 'Unhealthy', message: eventMessage });
      },
      onOutcome: (kind, ok, seconds) => onOutcome({ pod, container: name, kind, ok, seconds }),
    });
  }

  #stopAll(uid: string): void {
    for (const prober of this.#probers.get(uid)?.values() ?? []) prober[Symbol.dispose]();
    this.#probers.delete(uid);
  }
}

interface ProbedContainer {
  readonly name: string;
  readonly role: SpecifiedContainer['role'];
  readonly id: string;
  readonly startedAtMs: number;
  readonly probes: ReturnType<typeof probesOf>;
}
