import type { ProxyPlan } from '@berth/proxy';
import { messageOf, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { HaproxyProcess } from './haproxy-process.ts';

/**
 * The last pod of a Service whose requests are held has this long to finish its open requests. Then the proxy closes
 * them, because an endless stream would keep the pod from stopping. The new pod has the rest of the held requests' wait.
 */
const openRequestSecondsMax = 20;

interface KnownPods {
  /** The beginnings of the names of their servers, which are the same in every backend and worker. */
  readonly prefixes: readonly string[];
  /** When the Service lost them. */
  readonly removedMs?: number;
}

/** Follows the pods of the Services whose requests are held. It does not know those removed before the agent started. */
export class ReplacedPods {
  /** By Service port. */
  #known = new Map<string, KnownPods>();
  #plan: Pick<ProxyPlan, 'backends' | 'holding'> | undefined;

  /** Call it with each plan that the proxy serves. */
  observe(plan: Pick<ProxyPlan, 'backends' | 'holding'> | undefined, nowMs: number): void {
    if (plan === undefined || plan === this.#plan) return;
    const known = new Map<string, KnownPods>();
    for (const backend of plan.holding.keys()) {
      const planned = plan.backends.get(backend);
      if (planned?.service === undefined) continue;
      const key = `${planned.service.namespace}/${planned.service.name}/${planned.service.port}`;
      const servers = [...planned.servers.values()];
      const prefixes = servers.map(({ address, pod, port }) => `${pod}_${address}_${port}`);
      const before = this.#known.get(key);
      if (prefixes.length > 0) known.set(key, { prefixes });
      else if (before !== undefined) known.set(key, { removedMs: nowMs, ...before });
    }
    [this.#known, this.#plan] = [known, plan];
  }

  /** Closes the requests of the pods whose time is over. Never rejects: the end of the grace period closes them too. */
  async closeOverdue(
    haproxy: HaproxyProcess,
    { log, world }: { readonly log: Log; readonly world: World },
  ): Promise<void> {
    const nowMs = world.clock.monotonicMs();
    const prefixes: string[] = [];
    for (const [key, pods] of this.#known) {
      if (pods.removedMs === undefined || nowMs - pods.removedMs < openRequestSecondsMax * 1_000) continue;
      prefixes.push(...pods.prefixes);
      this.#known.delete(key);
    }
    if (prefixes.length === 0) return;
    const isOverdue = (server: string) => prefixes.some((prefix) => `${server}_`.startsWith(`${prefix}_`));
    await haproxy
      .closeRequests(isOverdue)
      .catch((error: unknown) => log.warn({ error: messageOf(error) }, 'cannot close the requests of a replaced pod'));
  }
}
