import { agentParts } from '@berth/node-agent';
import { warmUpMs } from '../hosts/node-engine.ts';
import type { NodeHost } from '../hosts/node-host.ts';
import type { FaultHistory } from './fault-history.ts';
import { claimKeyOf } from './placement.ts';
import {
  conditionOf,
  isActive,
  isDeleting,
  isFinished,
  isReady,
  type StoredPod,
  type StoredState,
} from './stored-state.ts';
import type { Fail } from './violation.ts';

type Container = agentParts.ContainerRecord;
type Identity = NonNullable<ReturnType<typeof agentParts.parseIdentity>>;

/** The grace period of the simulated pods, less the rounding of stored times to whole seconds. */
const graceMs = 1_000;
/** The time in which a node without faults reports a failing probe or an exit. */
const reportMs = 4_000;

/** From its second restart on, a container waits at least this long. */
const backoffMs = 10_000;

interface PodRecord {
  /** Its last stored state. */
  pod: StoredPod;
  deletedMs?: number;
  /** When each container was first started, by name. */
  readonly startedMs: Map<string, number>;
  /** The IDs of all its containers that were started. */
  readonly containerIds: Set<string>;
  /** When each container was last started, by name. */
  readonly restartedMs: Map<string, number>;
  /** Whether its agent has had it, and has dropped it since. */
  assignment?: 'held' | 'dropped';
  /** Since when it has been ready without a serving container. */
  wronglyReadyMs?: number | undefined;
}

export interface ContainerCheckPorts {
  readonly state: StoredState;
  readonly faults: FaultHistory;
  readonly fail: Fail;
  /** The UIDs of the pods that were deleted by force, or while their node was lost. */
  readonly abandoned: ReadonlySet<string>;
  /** The UIDs of the pods that their agent has evicted for a failover. */
  readonly fenced: ReadonlySet<string>;
  nodes(): readonly NodeHost[];
  nowMs(): number;
}

/** The invariants about what agents do with containers and Secrets, and what they report. */
export class ContainerChecks {
  readonly #ports: ContainerCheckPorts;
  /** Every pod that was ever bound, by UID. */
  readonly #pods = new Map<string, PodRecord>();

  constructor(ports: ContainerCheckPorts) {
    this.#ports = ports;
  }

  podChanged(pod: StoredPod): void {
    if (pod.spec.nodeName === undefined) return;
    const { fail, faults, nowMs } = this.#ports;
    const { name, uid } = pod.metadata;
    const record: PodRecord = this.#pods.get(uid) ?? {
      pod,
      startedMs: new Map(),
      restartedMs: new Map(),
      containerIds: new Set(),
    };
    const before = record.pod;
    record.pod = pod;
    this.#pods.set(uid, record);
    if (isDeleting(pod)) record.deletedMs ??= nowMs();
    for (const { name: container, restartCount } of before.status?.containerStatuses ?? []) {
      const count = pod.status?.containerStatuses?.find((status) => status.name === container)?.restartCount ?? 0;
      if (count < restartCount) fail(12, `the restart count of pod ${name} fell from ${restartCount} to ${count}`);
    }
    for (const { containerID, state } of pod.status?.containerStatuses ?? [])
      if (state?.running !== undefined && !record.containerIds.has(containerID?.split('//')[1] ?? ''))
        fail(12, `pod ${name} reports the container ${containerID}, which is not one of its own`);
    const [was, is] = [before, pod].map((each) => conditionOf(each, 'ContainersReady')?.status);
    const mayFail =
      pod.spec.restartPolicy === 'Never' ||
      this.#ports.fenced.has(uid) ||
      faults.hasOccurred('fail-probe', 'kill-container', 'crash-loop', 'power-loss', 'engine-down', 'skew');
    if (was === 'True' && is !== 'True' && isActive(pod) && !mayFail)
      fail(8, `pod ${name} became unready, although neither a container nor a probe has failed`);
    if (!isReady(pod) || isReady(before)) return;
    const unstarted = pod.spec.containers.find((container) => !record.startedMs.has(container.name));
    if (unstarted !== undefined) fail(12, `pod ${name} became ready before its container ${unstarted.name} started`);
    const isEarly = nowMs() - (record.startedMs.get('main') ?? 0) < warmUpMs - 1;
    if (hasProbe(pod) && isEarly && faults.isQuiet([pod.spec.nodeName]))
      fail(12, `pod ${name} became ready before its probe could pass`);
  }

  started(node: string, container: Container): void {
    const { fail, faults, nodes, nowMs } = this.#ports;
    const identity = agentParts.parseIdentity(container.labels);
    const record = this.#pods.get(identity?.uid ?? '');
    if (identity === undefined || record?.pod.spec.nodeName !== node) {
      fail(12, `${node} started ${container.name}, whose pod is not bound to it`);
      return;
    }
    const { containerIds, pod, restartedMs, startedMs } = record;
    containerIds.add(container.id);
    for (const other of nodes().flatMap(({ engine }) => engine.containers)) {
      const rival =
        other.state.kind === 'running' && other !== container ? agentParts.parseIdentity(other.labels) : undefined;
      if (rival !== undefined) this.#checkRival(identity, pod, rival);
    }
    const isOffline = nodes().some(({ host, running }) => host.name === node && running?.offline?.isOffline);
    if (isOffline) this.#checkOfflineStart(identity, record);
    if (identity.role === 'sandbox') return;
    if (identity.role === 'container') {
      if (pod.spec.initContainers?.some(({ name }) => !startedMs.has(name)))
        fail(5, `${node} started ${container.name} before the init container of its pod`);
      if (pod.spec.restartPolicy === 'Never' && startedMs.has(identity.container))
        fail(8, `${node} started ${container.name} again in spite of the restart policy Never`);
      if (isFinished(pod) && !isDeleting(pod)) fail(7, `${node} started ${container.name}, whose pod has finished`);
      const sinceMs = nowMs() - (restartedMs.get(identity.container) ?? Number.NEGATIVE_INFINITY);
      const mayBeEarly =
        this.#ports.fenced.has(identity.uid) || faults.hasOccurred('power-loss', 'skew', 'engine-down');
      if (identity.attempt > 1 && sinceMs < backoffMs && !mayBeEarly)
        fail(10, `${node} started ${container.name} ${Math.round(sinceMs)} ms after its last restart`);
      restartedMs.set(identity.container, nowMs());
    }
    if (!startedMs.has(identity.container)) startedMs.set(identity.container, nowMs());
  }

  stopping(node: string, container: Container, { isKilled }: { readonly isKilled: boolean }): void {
    const { fail, faults, nodes, nowMs, state } = this.#ports;
    const identity = agentParts.parseIdentity(container.labels);
    const pod = identity?.role === 'container' ? state.podWithUid(identity.uid) : undefined;
    if (pod === undefined || this.#ports.fenced.has(pod.metadata.uid)) return;
    if (isActive(pod)) fail(8, `${node} stopped ${container.name}, although its pod should run`);
    if (this.#ports.abandoned.has(pod.metadata.uid)) return;
    const sinceMs = nowMs() - (this.#pods.get(pod.metadata.uid)?.deletedMs ?? Number.NEGATIVE_INFINITY);
    if (sinceMs >= graceMs || !faults.isQuiet([node], ['transfer-leadership'])) return;
    if (isKilled) fail(8, `${node} killed ${container.name} ${Math.round(sinceMs)} ms into its grace period`);
    const sender = nodes().find(
      ({ host, running }) =>
        faults.isQuiet([host.name]) &&
        running?.network.table?.services.some(({ ports }) =>
          ports.some(({ endpoints }) => endpoints.some(({ ip, ready }) => ready && ip === pod.status?.podIP)),
        ),
    );
    if (sender !== undefined) fail(12, `${node} stopped ${container.name} while ${sender.host.name} sent it traffic`);
  }

  configReceived(node: string, key: string): void {
    if (!key.startsWith('Secret/')) return;
    const usesSecret = ({ pod: { metadata, spec } }: PodRecord): boolean =>
      spec.nodeName === node &&
      (spec.volumes ?? []).some(({ secret }) => key === `Secret/${metadata.namespace}/${secret?.secretName}`);
    if (!this.#pods.values().some(usesSecret)) this.#ports.fail(9, `${node} got ${key}, which none of its pods uses`);
  }

  /** Call periodically. */
  checkReadiness(): void {
    const { fail, faults, nodes, nowMs, state } = this.#ports;
    for (const pod of state.pods) {
      const { name, uid } = pod.metadata;
      const record = this.#pods.get(uid);
      const node = nodes().find(({ host }) => host.name === pod.spec.nodeName);
      if (record === undefined || node === undefined) continue;
      const serves = ({ id, name, state }: Container): boolean =>
        state.kind === 'running' &&
        name.startsWith('berth_main_') &&
        name.includes(uid) &&
        !(hasProbe(pod) && node.engine.failingProbes.has(id));
      const isWrong =
        isReady(pod) && isActive(pod) && faults.isQuiet([node.host.name]) && !node.engine.containers.some(serves);
      record.wronglyReadyMs = isWrong ? (record.wronglyReadyMs ?? nowMs()) : undefined;
      if (nowMs() - (record.wronglyReadyMs ?? nowMs()) > reportMs)
        fail(12, `pod ${name} is still ready ${reportMs / 1000} s after its container or probe has failed`);
    }
  }

  /** Call periodically. An agent never returns to an older state, whichever server it connects to. */
  checkAssignments(): void {
    const { fail, faults, nodes, state } = this.#ports;
    for (const { checkpoint, host } of nodes()) {
      const held = new Set(checkpoint.keysOf('pods'));
      for (const [uid, record] of this.#pods) {
        if (record.pod.spec.nodeName !== host.name) continue;
        if (held.has(uid) && record.assignment === 'dropped')
          fail(12, `${host.name} has got the removed pod ${record.pod.metadata.name} again`);
        if (held.has(uid)) record.assignment = 'held';
        else if (
          record.assignment === 'held' &&
          !faults.hasOccurred('power-loss') &&
          state.podWithUid(uid) === undefined
        )
          record.assignment = 'dropped';
      }
    }
  }

  /** Other nodes still send traffic to the addresses that the servers know. */
  #checkOfflineStart(identity: Identity, { pod }: PodRecord): void {
    const { abandoned, fail, state } = this.#ports;
    const { name, uid } = pod.metadata;
    if (state.podWithUid(uid) === undefined && !abandoned.has(uid))
      fail(22, `pod ${name} started from the disk, although its node had reported its removal`);
    if (pod.spec.restartPolicy !== 'Always') fail(22, `pod ${name} of a Job started from the disk`);
    if (identity.role !== 'sandbox') return;
    const { podIp } = identity;
    if ((pod.status?.podIP ?? podIp) !== podIp)
      fail(22, `pod ${name} started from the disk with the address ${podIp} instead of ${pod.status?.podIP}`);
    const owner = state.pods.find(
      (other) => other.metadata.uid !== uid && isActive(other) && other.status?.podIP === podIp,
    );
    if (owner !== undefined) fail(22, `pod ${name} started from the disk with the address of ${owner.metadata.name}`);
  }

  #checkRival(identity: Identity, pod: StoredPod, rival: Identity): void {
    const { abandoned, fail } = this.#ports;
    if (rival.role === 'sandbox' && identity.role === 'sandbox' && rival.podIp === identity.podIp)
      fail(4, `the pods ${rival.pod} and ${identity.pod} both have the address ${rival.podIp}`);
    if (rival.role === 'sandbox' || identity.role === 'sandbox') return;
    if (rival.uid === identity.uid) {
      if (rival.container === identity.container)
        fail(5, `container ${rival.container} of pod ${rival.pod} runs twice`);
      else if (rival.role !== identity.role) fail(5, `pod ${rival.pod} runs its init container beside another one`);
      return;
    }
    const rivalPod = this.#pods.get(rival.uid)?.pod;
    const claim = claimKeyOf(pod);
    if (claim !== undefined && rivalPod !== undefined && claimKeyOf(rivalPod) === claim)
      fail(5, `the pods ${rival.pod} and ${identity.pod} both write to claim ${claim}`);
    if (rival.pod === identity.pod && !abandoned.has(rival.uid) && !abandoned.has(identity.uid))
      fail(5, `pod ${identity.pod} runs twice`);
  }
}

function hasProbe({ spec }: StoredPod): boolean {
  return spec.containers[0]?.readinessProbe !== undefined;
}
