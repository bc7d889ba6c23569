import { scriptPods } from '@berth/api';
import { type Controller, everyKind, type Plan } from '../../../packages/controllers/src/controller.ts';
import { Conflict, type FakeCluster, Refusal } from './fake-cluster.ts';

/** A key that waits for its controller. */
interface WorkItem {
  readonly controller: Controller;
  readonly key: string;
}

const stepsMax = 10_000;

/** Every key that a full resync would enqueue for a controller. */
function keysOf({ initialKeys = [], watches }: Controller, cluster: FakeCluster): ReadonlySet<string> {
  const woken = watches.flatMap((watch) =>
    (watch.resource === everyKind ? cluster.resources : [watch.resource]).flatMap((resource) =>
      cluster.all(resource).flatMap((object) => watch.keys(object, cluster, resource)),
    ),
  );
  return new Set([...initialKeys, ...woken]);
}

/** Controllers over a fake cluster, one reconciliation at a time, in an order that the test may choose. */
export class Loops {
  readonly #cluster: FakeCluster;
  readonly #controllers: readonly Controller[];
  #waiting: WorkItem[] = [];
  /** Requeues that controllers have requested, with their due time on the wall clock. */
  readonly #later = new Map<Controller, Map<string, number>>();

  constructor(cluster: FakeCluster, controllers: readonly Controller[]) {
    this.#cluster = cluster;
    this.#controllers = controllers;
    cluster.onChange((resource, before, after) => {
      for (const controller of controllers)
        for (const watch of controller.watches)
          if (
            [resource, everyKind].includes(watch.resource) &&
            (watch.whileAny?.some((used) => used === scriptPods || cluster.of(used).list().length > 0) ?? true)
          )
            for (const object of [before, after])
              if (object !== undefined)
                for (const key of watch.keys(object, cluster, resource, object === after ? before : after))
                  this.#wake({ controller, key });
    });
    for (const controller of controllers)
      for (const key of controller.initialKeys ?? []) this.#wake({ controller, key });
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  wakeAll(controller: Controller, ...keys: readonly string[]): void {
    for (const key of keys) this.#wake({ controller, key });
  }

  get hasTimers(): boolean {
    return this.#later.values().some(({ size }) => size > 0);
  }

  /** Drops the queue and timers, and enqueues all stored objects. */
  restart(): void {
    this.#waiting = [];
    this.#later.clear();
    for (const controller of this.#controllers) this.wakeAll(controller, ...keysOf(controller, this.#cluster));
  }

  /** Reconciles the key at `index` of the queue. Its plan is interrupted after `writesMax` writes. */
  step(index = 0, writesMax?: number): void {
    const [item] = this.#waiting.splice(index % this.#waiting.length, 1);
    if (item === undefined) return;
    try {
      const plan = item.controller.reconcile(this.#cluster, item.key, this.#cluster.now);
      this.#remember(item, plan);
      this.#cluster.apply({ writes: plan.writes.slice(0, writesMax) });
    } catch (error) {
      if (error instanceof Refusal) this.#report(item, error);
      else if (error instanceof Conflict) this.#wake(item);
      else throw error;
    }
  }

  /** The key is retried after a second. */
  #report(item: WorkItem, { rejection }: Refusal): void {
    const cluster = this.#cluster;
    this.#remember(item, { writes: [], requeueAfterMs: 1_000 });
    cluster.apply(item.controller.rejected?.(cluster, item.key, cluster.now, rejection) ?? { writes: [] });
  }

  /** Enqueues the keys whose requeue time has come. */
  wakeDue(): void {
    const { wallMs } = this.#cluster.now;
    for (const [controller, keys] of this.#later)
      for (const [key, atMs] of keys) if (atMs <= wallMs) this.#wake({ controller, key });
  }

  /** Reconciles until the queue is empty. */
  settle(): void {
    for (let steps = 0; this.#waiting.length > 0; steps += 1) {
      if (steps > stepsMax)
        throw new Error(`still busy after ${stepsMax} turns: ${JSON.stringify(this.#waiting[0]?.key)}`);
      this.step();
    }
  }

  /** The writes that a full resync would still make. After `settle`, any write means that a watch missed a change. */
  resyncWrites(): readonly string[] {
    return this.#controllers.flatMap((controller) =>
      [...keysOf(controller, this.#cluster)].flatMap((key) =>
        controller
          .reconcile(this.#cluster, key, this.#cluster.now)
          .writes.map((write) => `${controller.name} of ${key}: ${JSON.stringify(write)}`),
      ),
    );
  }

  #remember({ controller, key }: WorkItem, { requeueAfterMs }: Plan): void {
    const keys = this.#later.get(controller) ?? new Map<string, number>();
    this.#later.set(controller, keys);
    if (requeueAfterMs === undefined) keys.delete(key);
    else keys.set(key, this.#cluster.now.wallMs + requeueAfterMs);
  }

  #wake(item: WorkItem): void {
    const known = this.#waiting.some(({ controller, key }) => controller === item.controller && key === item.key);
    if (!known) this.#waiting.push(item);
  }
}

/** Runs once, applies the plan, and makes sure that a second run has nothing to do. */
export function runTwice(cluster: FakeCluster, controller: Controller, key: string): Plan {
  const plan = controller.reconcile(cluster, key, cluster.now);
  cluster.apply(plan);
  const second = controller.reconcile(cluster, key, cluster.now);
  if (second.writes.length > 0) throw new Error(`the second plan is not empty: ${JSON.stringify(second.writes)}`);
  return plan;
}
