import { inspect } from 'node:util';
import { type Node, resources } from '@berth/api';
import type { agentParts } from '@berth/node-agent';
import type { ObjectChange } from '@berth/registry';
import {
  prefixRange,
  type Revision,
  type Store,
  type StoreEvent,
  type TxnRequest,
  type TxnResponse,
} from '@berth/store';
import type { VirtualWorld } from '@berth/world';
import { TraceHash } from '../../world/trace-hash.ts';
import type { Cluster } from '../hosts/cluster.ts';
import type { HostObserver } from '../hosts/environment.ts';
import type { Settings } from '../scenario/scenario.ts';
import { ContainerChecks } from './container-checks.ts';
import { FaultHistory } from './fault-history.ts';
import { ObjectChecks } from './object-checks.ts';
import { StoreChecks } from './store-checks.ts';
import { conditionOf, type StoredPod, StoredState } from './stored-state.ts';
import { type Fail, spansRecoveries, type Violation } from './violation.ts';

const sampleMs = 250;

/** Watches a run from outside, checks the invariants that must always hold, and keeps the first violation. */
export class Observer implements HostObserver {
  readonly state: StoredState = new StoredState();
  readonly faults: FaultHistory;
  readonly objects: ObjectChecks;
  readonly hash: TraceHash = new TraceHash();
  /** The UIDs of the pods that their agent has evicted for a failover. */
  readonly fencedPods: Set<string> = new Set();
  readonly #virtual: VirtualWorld;
  #store: StoreChecks;
  readonly #listeners = new Set<(changes: readonly ObjectChange[]) => void>();
  readonly #containers: ContainerChecks;
  /** Lines are rendered at the end, when the causes of the writes are known. */
  readonly #trace: { readonly atMs: number; readonly line: () => string }[] | undefined;
  #cluster: Cluster | undefined;
  #termBeforeOutage: string | undefined;
  /** The virtual time of the first step. */
  startMs = 0;
  /** The number of recoveries and restores of the cluster that have begun. */
  recoveries = 0;
  /** The user has begun to prepare them. */
  isRecovering = false;
  #followedRecoveries = 0;
  violation: Violation | undefined;

  constructor(virtual: VirtualWorld, settings: Settings, { traces }: { readonly traces: boolean }) {
    this.#virtual = virtual;
    this.#trace = traces ? [] : undefined;
    const nowMs = (): number => virtual.nowMs;
    this.faults = new FaultHistory(nowMs);
    const { fail, faults, state } = this;
    this.objects = new ObjectChecks(state, settings, faults, fail, nowMs);
    const nodes = () => this.#cluster?.nodes ?? [];
    this.#containers = new ContainerChecks({
      state,
      faults,
      fail,
      nowMs,
      nodes,
      abandoned: this.objects.abandoned,
      fenced: this.fencedPods,
    });
    this.#store = new StoreChecks(this.state, this.fail, (...commit) => this.#committed(...commit));
  }

  readonly fail: Fail = (invariant, message) => {
    if (this.isRecovering && !spansRecoveries(invariant)) return;
    this.violation ??= { invariant, message, atMs: Math.round(this.#virtual.nowMs - this.startMs) };
  };

  get trace(): readonly string[] {
    return (this.#trace ?? []).map(
      ({ atMs, line }) => `${((atMs - this.startMs) / 1000).toFixed(3).padStart(8)} ${line()}`,
    );
  }

  note(line: () => string): void {
    this.#trace?.push({ atMs: this.#virtual.nowMs, line });
  }

  /** The listener is called for each transaction, with its changes of objects other than events. */
  onCommit(listener: (changes: readonly ObjectChange[]) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Starts the periodic checks. */
  watch(cluster: Cluster): void {
    this.#cluster = cluster;
    this.#virtual.timers.every(sampleMs, () => {
      this.#store.checkAcknowledged();
      for (const { host, isAbandoned, running } of cluster.servers) {
        if (running === undefined || isAbandoned) continue;
        this.#store.checkCache(host.name, running.core.cache);
        this.#store.checkResumption(host.name, running.store);
      }
      this.#containers.checkReadiness();
      this.#containers.checkAssignments();
      this.#noteOutage(cluster);
    });
  }

  storeOpened(server: string, store: Store): void {
    if (this.#followedRecoveries === this.recoveries) {
      this.#store.follow(server, store);
      return;
    }
    this.#followedRecoveries = this.recoveries;
    this.#store = new StoreChecks(this.state, this.fail, (...commit) => this.#committed(...commit));
    void store.range({ ...prefixRange('/'), consistency: { kind: 'local' } }).then(({ kvs, revision }) => {
      this.state.replace(kvs, revision);
      this.#store.follow(server, store);
    });
  }

  proposed(request: TxnRequest): void {
    this.#store.proposed(request);
  }

  rejected(request: TxnRequest): void {
    this.#store.rejected(request);
  }

  acknowledged(request: TxnRequest, response: TxnResponse): void {
    this.#store.acknowledged(request, response);
  }

  containerStarted(node: string, container: agentParts.ContainerRecord): void {
    this.hash.add(this.#virtual.nowMs * 1000);
    this.note(() => `${node} starts ${container.name}`);
    this.#containers.started(node, container);
  }

  containerStopping(node: string, container: agentParts.ContainerRecord, how: { readonly isKilled: boolean }): void {
    this.note(() => `${node} ${how.isKilled ? 'kills' : 'stops'} ${container.name}`);
    this.#containers.stopping(node, container, how);
  }

  configReceived(node: string, key: string): void {
    this.#containers.configReceived(node, key);
  }

  crashed(host: string, error: unknown): void {
    this.fail(10, `${host} crashed: ${error instanceof Error ? error.stack : String(error)}`);
  }

  logged(host: string, level: 'info' | 'warn' | 'error', fields: object, message: string): void {
    const details = (): string =>
      JSON.stringify(fields, (_key, value: unknown) => (value instanceof Error ? value.message : value));
    this.note(() => `${host} ${level}: ${message} ${details()}`);
    // The product logs the errors that it expects as warnings, and never expects an error of the language itself.
    const bug = Object.values(fields).find((value) => value instanceof TypeError || value instanceof RangeError);
    // Faults and other operations can fail a backup, which is an error for the administrator.
    if ((level === 'error' && message !== 'a backup has finished') || bug !== undefined)
      this.fail(10, `${host} logged "${message}": ${bug === undefined ? details() : inspect(bug)}`);
  }

  /** Only a leader that has declared all nodes lost, and has run without a break since, knows of an outage. */
  #noteOutage({ leader, nodes }: Cluster): void {
    const { objects, state } = this;
    const leadership = leader?.process?.isPaused === false ? leader.running?.store.status().leadership : undefined;
    const term = leadership?.kind === 'leader' ? leadership.fence.token : undefined;
    const connected = nodes.filter(({ running }) => running?.session.connected);
    const isLost = (node: Node): boolean => conditionOf(node, 'Ready')?.status === 'Unknown';
    if (!state.of(resources.nodes).list().every(isLost)) this.#termBeforeOutage ??= term;
    else if (term !== undefined && term === this.#termBeforeOutage && connected.length === 0)
      objects.outage = { untilMs: this.#virtual.nowMs, returned: new Set() };
    if (term !== this.#termBeforeOutage) {
      this.#termBeforeOutage = undefined;
      objects.outage = undefined;
    }
    for (const { host } of connected) objects.outage?.returned.add(host.name);
  }

  #committed(events: readonly StoreEvent[], revision: Revision, checksum: number): void {
    this.hash.add(checksum);
    this.hash.add(this.#virtual.nowMs * 1000);
    const changes = this.state.apply(events, revision);
    if (this.#cluster !== undefined && changes.some(({ resource }) => resource === resources.nodes.resource))
      this.#noteOutage(this.#cluster);
    for (const change of changes) {
      const pod =
        change.resource === resources.pods.resource ? (change.after as unknown as StoredPod | undefined) : undefined;
      if (pod !== undefined) this.#containers.podChanged(pod);
      this.note(
        () =>
          `revision ${revision} ${describeChange(change)} (${this.#store.causes.get(revision) ?? 'not acknowledged'})`,
      );
      this.objects.check(change);
    }
    for (const listener of this.#listeners) listener(changes);
  }
}

export function describeChange({ after, before, key, resource }: ObjectChange): string {
  if (after === undefined) return `removes ${resource} ${key}`;
  const { metadata, spec, status } = after as unknown as StoredPod & { readonly spec?: { readonly replicas?: number } };
  const facts = [
    spec?.nodeName,
    spec?.replicas === undefined ? undefined : `replicas=${spec.replicas}`,
    status?.phase,
    status?.reason,
    conditionOf({ ...(status && { status }) }, 'Ready')?.status.replace(/^/, 'Ready='),
    metadata.deletionTimestamp && 'terminating',
  ];
  return [before === undefined ? 'creates' : 'updates', resource, key, ...facts].filter(Boolean).join(' ');
}
