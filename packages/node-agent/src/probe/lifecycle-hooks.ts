import type { LifecycleHandler } from '@berth/api';
import type { World } from '@berth/world';
import type { HookRunner, HookTarget } from '../pod-model/pod-ports.ts';
import type { CheckTarget, HealthChecker, HealthResult } from './health-check.ts';

/** Node's TLS errors for a server that speaks plain HTTP. */
const plainServer = /wrong version number|packet length too long|EPROTO/;

/**
 * Runs postStart and preStop hooks, with the same handlers as probes. A hook is a notification, so any response
 * succeeds.
 */
export class LifecycleHooks implements HookRunner {
  readonly #checker: HealthChecker;
  readonly #world: World;
  readonly #hostIps: () => readonly string[];

  constructor(options: {
    readonly checker: HealthChecker;
    readonly world: World;
    readonly hostIps: () => readonly string[];
  }) {
    this.#checker = options.checker;
    this.#world = options.world;
    this.#hostIps = options.hostIps;
  }

  async run(handler: LifecycleHandler, hookTarget: HookTarget, timeoutMs: number): Promise<void> {
    const { pod, container, containerId, podIp } = hookTarget;
    const address = pod.spec.hostNetwork === true ? (this.#hostIps()[0] ?? '127.0.0.1') : podIp;
    const limit = Promise.withResolvers<HealthResult>();
    using _timer = this.#world.timers.after(timeoutMs, () => {
      limit.resolve({ ok: false, message: `did not finish within ${timeoutMs / 1000}s` });
    });
    const target = { pod, container, containerId, address };
    const verdict = await Promise.race([this.#ask(handler, target, timeoutMs), limit.promise]);
    if (!verdict.ok && verdict.responded !== true) throw new Error(verdict.message);
  }

  /** HTTPS against a plain server is tried again as HTTP, as in Kubernetes. */
  async #ask(handler: LifecycleHandler, target: CheckTarget, timeoutMs: number): Promise<HealthResult> {
    const verdict = await this.#checker.check(handler, target, timeoutMs);
    const { httpGet } = handler;
    if (verdict.ok || httpGet?.scheme !== 'HTTPS' || !plainServer.test(verdict.message)) return verdict;
    return this.#checker.check({ httpGet: { ...httpGet, scheme: 'HTTP' } }, target, timeoutMs);
  }
}
