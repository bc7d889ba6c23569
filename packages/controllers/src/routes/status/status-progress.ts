import type { Write } from '../../controller.ts';
import type { Compilation } from '../table/route-compiler.ts';
import type { StatusContext } from './gateway-status.ts';
import { dependencyKeys, dependentsOf, type RouteObject } from './route-needs.ts';

/** For each namespace, the newest first. Their writes queue the key again for the others. */
const objectsPerPlan = 100;

/**
 * Remembers which compiled objects were found with a correct status, so that a change of one route does not judge the
 * others again. A new instance plans the same writes, with more work.
 */
export class StatusProgress {
  /** The value has the omission and the DNS refusals of a route, which can change while it stays the same value. */
  readonly #correct = new WeakMap<RouteObject, string>();
  /** The addresses that those statuses were made from, by `gateway`. */
  readonly #reaches = new Map<string | undefined, string>();
  /** The last compilation in which all statuses were correct. */
  #complete: Compilation['namespaces'] | undefined;

  writes(
    context: StatusContext,
    writesOf: (context: StatusContext, object: RouteObject) => readonly Write[],
  ): readonly Write[] {
    const { dnsRefusals, namespaces, omissions } = context.compilation;
    this.#forgetChangedAddresses(context);
    const reachOf: StatusContext['reachOf'] = (gateway) => {
      const reach = context.reachOf(gateway);
      if (!this.#reaches.has(gateway)) this.#reaches.set(gateway, JSON.stringify(reach));
      return reach;
    };
    const judge = (object: RouteObject): readonly Write[] => {
      const outcome = 'route' in object ? [omissions.get(object), dnsRefusals.get(object)].join() : '';
      if (this.#correct.get(object) === outcome) return [];
      const own = writesOf({ ...context, reachOf }, object);
      if (own.length === 0) this.#correct.set(object, outcome);
      return own;
    };
    const writes = namespaces
      .changedKeys(this.#complete)
      .flatMap((namespace) => namespaces.get(namespace) ?? [])
      .flatMap(({ reports, routes }) =>
        [...reports, ...routes]
          .reverse()
          .values()
          .map(judge)
          .filter(({ length }) => length > 0)
          .take(objectsPerPlan)
          .toArray()
          .reverse()
          .flat(),
      );
    if (writes.length === 0) this.#complete = namespaces;
    return writes;
  }

  #forgetChangedAddresses({ compilation, reachOf }: StatusContext): void {
    for (const [gateway, text] of this.#reaches) {
      if (JSON.stringify(reachOf(gateway)) === text) continue;
      for (const object of dependentsOf(compilation, dependencyKeys.addresses(gateway))) this.#correct.delete(object);
      this.#reaches.delete(gateway);
      this.#complete = undefined;
    }
  }
}
