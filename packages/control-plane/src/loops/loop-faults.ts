import { type AnyObject, type Controller, everyKind } from '@berth/controllers';
import { messageOf, WorkStatus } from '@berth/world';
import type { Leadership } from './leadership.ts';

/** These change without a user, which must not cause another attempt. */
const changingResources: ReadonlySet<string> = new Set([
  everyKind,
  'endpoints',
  'events',
  'leases.coordination.k8s.io',
  'nodes',
  'pods',
]);

/** Reports the keys for which one controller has no plan, in the log and in the server's health. */
export class LoopFaults implements Disposable {
  readonly #controller: Controller;
  readonly #leadership: Leadership;
  readonly #faults = new Map<string, WorkStatus>();

  constructor(controller: Controller, leadership: Leadership) {
    this.#controller = controller;
    this.#leadership = leadership;
  }

  [Symbol.dispose](): void {
    for (const status of this.#faults.values()) status[Symbol.dispose]();
  }

  /** The watched objects that have this key as their own, and queue it. Most keys have exactly one. */
  #objectsOf(key: string): readonly AnyObject[] {
    const { view } = this.#leadership;
    const found = this.#controller.watches.flatMap(({ keys, resource }) => {
      const object = resource === everyKind ? undefined : view.of(resource).get(key);
      return object !== undefined && keys(object, view, resource).includes(key) ? [object] : [];
    });
    return [...new Set(found)];
  }

  /** Like `#objectsOf`. A key that names no object, such as that of all load balancers, has all that queue it. */
  inputsOf(key: string): readonly AnyObject[] {
    const [{ view }, own] = [this.#leadership, this.#objectsOf(key)];
    if (own.length > 0) return own;
    return this.#controller.watches
      .filter(({ resource }) => !changingResources.has(resource))
      .flatMap(({ keys, resource }) =>
        view
          .of(resource)
          .list()
          .filter((object) => !object.metadata.ownerReferences?.length && keys(object, view, resource).includes(key)),
      );
  }

  succeeded(key: string): void {
    this.#faults.get(key)?.succeeded();
    this.#faults.delete(key);
  }

  failed(key: string, error: unknown, isSetAside: boolean): void {
    const [{ emitEvent, log, world }, { name }] = [this.#leadership, this.#controller];
    const status = this.#faults.get(key) ?? new WorkStatus('controller', { world, subject: `${name} ${key}` });
    const before = status.error;
    this.#faults.set(key, status);
    status.failed(error);
    if (status.error === before) return;
    log.error({ loop: name, key, err: error }, 'a controller failed');
    const [about] = isSetAside ? this.#objectsOf(key) : [];
    const message = `The controller does not act on this object: ${messageOf(error)}.`;
    if (about !== undefined) emitEvent(name, { about, type: 'Warning', reason: 'ReconciliationSetAside', message });
  }
}
