import { formatTime, resources } from '@berth/api';
import { expect } from 'vitest';
import type { Controller } from '../src/controller.ts';
import { disruptionBudgetController } from '../src/disruption/disruption-budget-controller.ts';
import { garbageCollector } from '../src/garbage-collector/garbage-collector.ts';
import { nodeLifecycleController } from '../src/node-lifecycle/node-lifecycle-controller.ts';
import { podGarbageCollector } from '../src/pod-garbage-collector.ts';
import { FakeCluster, type Loose } from './fake-cluster.ts';
import { node, readyStatus, settings } from './fixtures.ts';
import { Loops } from './loops.ts';

export const nodeNames: readonly string[] = ['n1', 'n2', 'n3'];

/** Numbers by chance, the same for the same seed. */
export class Dice {
  #state: number;

  constructor(seed: number) {
    this.#state = Math.imul(seed + 1, 2_654_435_761) >>> 0;
  }

  /** From 0, below `sides`. */
  roll(sides: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * sides);
  }

  pick<T>(from: readonly [T, ...T[]]): T {
    return from[this.roll(from.length)] ?? from[0];
  }
}

/** Told of each pod that a loop deletes, with the pods that are there besides it. */
export type OnDeletion = (pod: Loose, others: readonly Loose[]) => void;

/** In a storm pods fail, and nodes are lost or tainted. */
export type Weather = 'calm' | 'stormy';

/** Workloads and their loops among edits, failures and losses; scheduler and agents are played. */
export class TroubledCluster {
  readonly cluster: FakeCluster = new FakeCluster();
  readonly weather: Weather;
  longestWaitMs = 20_000;
  readonly #dice: Dice;
  readonly #controllers: readonly Controller[];
  readonly #lost = new Set<string>();
  readonly #loops: Loops;
  #isLoopAtWork = false;

  constructor(dice: Dice, weather: Weather, controllers: readonly Controller[], onDeletion: OnDeletion) {
    this.weather = weather;
    this.#dice = dice;
    this.cluster.now = { ...this.cluster.now, hearingSinceMonotonicMs: -60_000 };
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

  /** Neither finished nor on their way out. */
  get pods(): readonly Loose[] {
    return this.cluster
      .all('pods')
      .filter(({ metadata, status }) => metadata.deletionTimestamp === undefined && !isOver(status?.phase));
  }

  /** Something that happens to every cluster. */
  befall(): void {
    const { cluster } = this;
    const happens = this.#dice.roll(this.weather === 'calm' ? 10 : 14);
    const name = this.#dice.pick(['n1', 'n2', 'n3']);
    if (happens === 0) this.#evict();
    if (happens < 5) this.#work(1 + this.#dice.roll(6));
    else if (happens < 9) this.#playAgents(1 + this.#dice.roll(3));
    else if (happens === 9) this.#wait(this.#dice.pick([1_000, 3_000, this.longestWaitMs]));
    else if (happens === 12) this.#failPod();
    else if (happens === 13) this.#taint(name);
    else if (this.#lost.size > 0) this.#return();
    else {
      this.#lost.add(name);
      cluster.disconnect(name);
    }
  }

  /** The leader ends after the first write of a plan; the loops of the next know nothing but what is stored. */
  restartLoops(): void {
    this.#loops.step(this.#dice.roll(this.#loops.waiting), 1);
    this.#loops.restart();
  }

  /** All nodes are back, and everybody does his part until nothing moves. */
  rest(): void {
    this.#return();
    for (let rounds = 0; rounds < 200; rounds++) {
      const before = this.#revision();
      this.#work(Number.POSITIVE_INFINITY);
      this.#playAgents(Number.POSITIVE_INFINITY);
      this.#wait(20_000);
      this.#work(Number.POSITIVE_INFINITY);
      if (this.#revision() === before && !this.#loops.hasTimers) return;
    }
    throw new Error('the cluster does not come to rest');
  }

  leftUndone(): readonly string[] {
    return this.#loops.leftUndone();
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
      if (step > 5_000) throw new Error('the loops do not come to rest');
      this.#loops.step(this.#dice.roll(this.#loops.waiting));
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

  /** Scheduler and agents: what is deleted ends, what has no node gets one, what has one becomes ready. */
  #playAgents(moves: number): void {
    const { cluster } = this;
    const free = nodeNames.filter((name) => !this.#lost.has(name));
    for (const { metadata, spec, status } of cluster.all('pods').slice(0, moves === 1 ? 1 : undefined)) {
      if (this.#lost.has(spec.nodeName ?? '') || (Number.isFinite(moves) && this.#dice.roll(3) === 0)) continue;
      const key = `default/${metadata.name}`;
      const place = targetOf(spec) ?? free[this.#dice.roll(free.length)];
      if (metadata.deletionTimestamp !== undefined) cluster.finishDeletion(key);
      else if (spec.nodeName === undefined) {
        if (!this.#lost.has(place ?? ''))
          cluster.edit('pods', key, (pod) => ({ spec: { ...pod.spec, nodeName: place } }));
      } else if (!isOver(status?.phase) && !isReady(status))
        cluster.editStatus('pods', key, readyStatus(formatTime(cluster.now.wallMs)));
      else if (status?.phase === 'Running' && metadata.labels?.['app'] === 'job') this.#end(key, 'Succeeded');
    }
  }

  /** As a drain does: as many as the budget says. */
  #evict(): void {
    const { cluster } = this;
    cluster.apply(disruptionBudgetController.reconcile(cluster, 'default/web', cluster.now));
    const allowed = cluster.of(resources.podDisruptionBudgets).get('default/web')?.status?.disruptionsAllowed ?? 0;
    this.#isLoopAtWork = true;
    for (const { metadata } of this.pods.filter(({ status }) => isReady(status)).slice(0, allowed))
      cluster.delete('pods', `default/${metadata.name}`);
    this.#isLoopAtWork = false;
  }

  /** For as long as pods tolerate it: then none is left on the node. */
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
    const pod = running[this.#dice.roll(Math.max(1, running.length))];
    if (pod === undefined) return;
    const key = `default/${pod.metadata.name}`;
    if (this.#dice.roll(2) === 0) this.#end(key, 'Failed');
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

  /** Nodes come back, and their agents tell how their pods are. */
  #return(): void {
    const { cluster } = this;
    for (const name of this.#lost) {
      cluster.connect(name);
      for (const { metadata, spec, status } of cluster.all('pods'))
        if (spec.nodeName === name && !isOver(status?.phase))
          cluster.editStatus('pods', `default/${metadata.name}`, {
            ...readyStatus(formatTime(cluster.now.wallMs)),
            reason: undefined,
          });
    }
    this.#lost.clear();
  }
}

function isOver(phase: string | undefined): boolean {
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
