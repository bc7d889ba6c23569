/** Which changes a listener gets. It costs nothing for the others. */
export interface ChangeFilter {
  /** Default: all, also those that are served later. */
  readonly resources?: readonly string[] | undefined;
  /** Only while an object of one of these resources exists. A feature names the kinds that use it. */
  readonly whileAny?: readonly string[] | undefined;
}

interface Subscription<Change> extends ChangeFilter {
  readonly listener: (change: Change) => void;
}

let calls = 0;

/** How often the object caches of this process have called a listener. */
export function listenerCallCount(): number {
  return calls;
}

/** Dispatches changes by resource, in the order of subscription. */
export class ChangeListeners<Change extends { readonly resource: string }> {
  readonly #all = new Set<Subscription<Change>>();
  readonly #byResource = new Map<string, readonly Subscription<Change>[]>();
  readonly #hasObjects: (resource: string) => boolean;

  constructor(hasObjects: (resource: string) => boolean) {
    this.#hasObjects = hasObjects;
  }

  add(listener: (change: Change) => void, { resources, whileAny }: ChangeFilter = {}): Disposable {
    const subscription = { listener, resources, whileAny };
    this.#all.add(subscription);
    this.refresh();
    return { [Symbol.dispose]: () => void (this.#all.delete(subscription) && this.refresh()) };
  }

  /** Must be called when a resource gets its first object or loses its last. */
  refresh(): void {
    this.#byResource.clear();
  }

  /** A listener that throws is a bug: the other listeners are still notified, then the process crashes. */
  notify(change: Change): void {
    for (const subscription of this.#byResource.get(change.resource) ?? this.#select(change.resource)) {
      if (!this.#all.has(subscription)) continue;
      calls += 1;
      try {
        subscription.listener(change);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  #select(resource: string): readonly Subscription<Change>[] {
    const selected = [...this.#all].filter(
      ({ resources, whileAny }) =>
        (resources?.includes(resource) ?? true) && (whileAny?.some(this.#hasObjects) ?? true),
    );
    this.#byResource.set(resource, selected);
    return selected;
  }
}
