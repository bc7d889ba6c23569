import { formatTime, resources } from '@berth/api';
import { expect } from 'vitest';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { node, readyStatus, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import type { Controller } from '../../src/controller.ts';
import { disruptionBudgetController } from '../../src/disruption/disruption-budget-controller.ts';
import { garbageCollector } from '../../src/garbage-collector/garbage-collector.ts';
import { nodeLifecycleController } from '../../src/node-lifecycle/node-lifecycle-controller.ts';
import { podGarbageCollector } from '../../src/pod-garbage-collector.ts';

export const nodeNames: readonly string[] = ['n1', 'n2', 'n3'];

/** A seeded random number generator. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = Math.imul(seed + 1, 2_654_435_761) >>> 0;
  }

  /** A number from 0 to `sides` - 1. */
  roll(sides: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * sides);
  }

  pick<T>(from: readonly [T, ...T[]]): T {
    return from[this.roll(from.length)] ?? from[0];
  }
}

/** Called for each pod that a loop deletes, with the other active pods. */
export type OnDeletion = (pod: Loose, others: readonly Loose[]) => void;

/** In `stormy` mode, pods fail and nodes are lost or tainted. */
export type ChaosMode = 'calm' | 'stormy';

/** Workloads and their loops under random edits, failures and node losses. The scheduler and agents are simulated. */
export class ChaosCluster {
  readonly cluster: FakeCluster = new FakeCluster();
  readonly mode: ChaosMode;
  longestWaitMs = 20_000;
  readonly #random: Random;
  readonly #controllers: readonly Controller[];
  readonly #lost = new Set<string>();
  readonly #loops: Loops;
  #isLoopAtWork = false;

  constructor(random: Random, mode: ChaosMode, controllers: readonly Controller[], onDeletion: OnDeletion) {
    this.mode = mode;
    this.#random = random;
    this.cluster.now = { ...this.cluster.now, observingSinceMonotonicMs: -60_000 };
    this.#controllers = [
      nodeLifecycleController(settings),
      podGarbageCollector(settings),
      garbageCollector,
      ...controllers,
    ];
    this.#loops = new Loops(this.cluster, this.#controllers);
    for (const name of nodeNames) {
      this.cluster.create('nodes', node(name));
      this.cluster.connect(name);
    }
    this.cluster.onChange((resource, before, after) => {
      if (resource !== 'pods' || before === undefined || !this.#isLoopAtWork) return;
      const isNew = before.metadata.deletionTimestamp === undefined;
      if (isNew && after?.metadata.deletionTimestamp !== undefined) onDeletion(before as Loose, this.pods);
    });
  }

  /** The pods that are neither finished nor terminating. */
  get pods(): readonly Loose[] {
    return this.cluster
      .all('pods')
      .filter(({ metadata, status }) => metadata.deletionTimestamp === undefined && !isFinished(status?.phase));
  }

  /** Performs one random step. */
  randomStep(): void {
    const { cluster } = this;
    const happens = this.#random.roll(this.mode === 'calm' ? 10 : 14);
    const name = this.#random.pick(['n1', 'n2', 'n3']);
    if (happens === 0) this.#evict();
    if (happens < 5) this.#work(1 + this.#random.roll(6));
    else if (happens < 9) this.#simulateAgents(1 + this.#random.roll(3));
    else if (happens === 9) this.#wait(this.#random.pick([1_000, 3_000, this.longestWaitMs]));
    else if (happens === 12) this.#failPod();
    else if (happens === 13) this.#taint(name);
    else if (this.#lost.size > 0) this.#return();
    else {
      this.#lost.add(name);
      cluster.disconnect(name);
    }
  }

  /** The leader stops after the first write of a plan. The next leader's loops know only what is stored. */
  restartLoops(): void {
    this.#loops.step(this.#random.roll(this.#loops.waiting), 1);
    this.#loops.restart();
  }

  /** Reconnects all nodes and runs everything until nothing changes. */
  rest(): void {
    this.#return();
    for (let rounds = 0; rounds < 200; rounds++) {
      const before = this.#revision();
      this.#work(Number.POSITIVE_INFINITY);
      this.#simulateAgents(Number.POSITIVE_INFINITY);
      this.#wait(20_000);
      this.#work(Number.POSITIVE_INFINITY);
      if (this.#revision() === before && !this.#loops.hasTimers) return;
    }
    throw new Error('the cluster does not converge');
  }

  resyncWrites(): readonly string[] {
    return this.#loops.resyncWrites();
  }

  #revision(): string {
    const versions = this.cluster.resources.flatMap((resource) =>
      this.cluster.all(resource).map(({ metadata }) => Number(metadata.resourceVersion)),
    );
    return `${versions.length} ${Math.max(...versions)}`;
  }

  #work(steps: number): void {
    this.#isLoopAtWork = true;
    for (let step = 0; step < steps && this.#loops.waiting > 0; step++) {
      if (step > 5_000) throw new Error('the loops do not converge');
      this.#loops.step(this.#random.roll(this.#loops.waiting));
    }
    this.#isLoopAtWork = false;
  }

  #wait(ms: number): void {
    this.cluster.advance(ms);
    this.#loops.wakeDue();
    for (const controller of this.#controllers) {
      const keys = nodeNames.flatMap((name) => controller.nodeSessionKeys?.(name) ?? []);
      this.#loops.wakeAll(controller, ...keys);
    }
  }

  /**
   * Simulates the scheduler and agents: deleted pods terminate, unscheduled pods get a node, and scheduled pods become
   * ready.
   */
  #simulateAgents(moves: number): void {
    const { cluster } = this;
    const free = nodeNames.filter((name) => !this.#lost.has(name));
    for (const { metadata, spec, status } of cluster.all('pods').slice(0, moves === 1 ? 1 : undefined)) {
      if (this.#lost.has(spec.nodeName ?? '') || (Number.isFinite(moves) && this.#random.roll(3) === 0)) continue;
      const key = `default/${metadata.name}`;
      const place = targetOf(spec) ?? free[this.#random.roll(free.length)];
      if (metadata.deletionTimestamp !== undefined) cluster.finishDeletion(key);
      else if (spec.nodeName === undefined) {
        if (!this.#lost.has(place ?? ''))
          cluster.edit('pods', key, (pod) => ({ spec: { ...pod.spec, nodeName: place } }));
      } else if (!isFinished(status?.phase) && !isReady(status))
        cluster.editStatus('pods', key, readyStatus(formatTime(cluster.now.wallMs)));
      else if (status?.phase === 'Running' && metadata.labels?.['app'] === 'job') this.#end(key, 'Succeeded');
    }
  }

  /** Evicts as many pods as the budget allows, as a drain does. */
  #evict(): void {
    const { cluster } = this;
    cluster.apply(disruptionBudgetController.reconcile(cluster, 'default/web', cluster.now));
    const allowed = cluster.of(resources.podDisruptionBudgets).get('default/web')?.status?.disruptionsAllowed ?? 0;
    this.#isLoopAtWork = true;
    for (const { metadata } of this.pods.filter(({ status }) => isReady(status)).slice(0, allowed))
      cluster.delete('pods', `default/${metadata.name}`);
    this.#isLoopAtWork = false;
  }

  /** Taints a node for as long as pods tolerate it. No pod may be left on the node afterwards. */
  #taint(name: string): void {
    const { cluster } = this;
    const taint = { key: 'repair', effect: 'NoExecute', timeAdded: formatTime(cluster.now.wallMs) };
    cluster.edit('nodes', name, ({ spec }) => ({ spec: { taints: [...(spec.taints ?? []), taint] } }));
    this.#wait(3_000);
    this.#work(Number.POSITIVE_INFINITY);
    expect(this.pods.filter(({ spec }) => spec.nodeName === name)).toEqual([]);
    cluster.edit('nodes', name, ({ spec }) => ({
      spec: { taints: spec.taints?.filter(({ key }) => key !== taint.key) },
    }));
  }

  #failPod(): void {
    const running = this.pods.filter(({ spec, status }) => isReady(status) && !this.#lost.has(spec.nodeName ?? ''));
    const pod = running[this.#random.roll(Math.max(1, running.length))];
    if (pod === undefined) return;
    const key = `default/${pod.metadata.name}`;
    if (this.#random.roll(2) === 0) this.#end(key, 'Failed');
    else
      this.cluster.editStatus('pods', key, {
        conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: formatTime(this.cluster.now.wallMs) }],
      });
  }

  #end(key: string, phase: 'Succeeded' | 'Failed'): void {
    const finishedAt = formatTime(this.cluster.now.wallMs);
    const terminated = { exitCode: phase === 'Failed' ? 1 : 0, finishedAt };
    this.cluster.editStatus('pods', key, {
      phase,
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: finishedAt }],
      containerStatuses: [{ name: 'c', state: { terminated } }],
    });
  }

  /** Reconnects the lost nodes, whose agents then report the status of their pods. */
  #return(): void {
    const { cluster } = this;
    for (const name of this.#lost) {
      cluster.connect(name);
      for (const { metadata, spec, status } of cluster.all('pods'))
        if (spec.nodeName === name && !isFinished(status?.phase))
          cluster.editStatus('pods', `default/${metadata.name}`, {
            ...readyStatus(formatTime(cluster.now.wallMs)),
            reason: undefined,
          });
    }
    this.#lost.clear();
  }
}

function isFinished(phase: string | undefined): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}

export function isReady(status: Loose['status']): boolean {
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
}

/** Where the pod of a DaemonSet has to go. */
function targetOf({ affinity }: Loose['spec']): string | undefined {
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  return terms?.[0]?.matchFields?.[0]?.values?.[0];
}
