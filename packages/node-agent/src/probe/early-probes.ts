// A request may be waiting for a pod, so further probes run between those of its schedule. Their failures are ignored.

import { routedPort, stackLabel } from '@berth/api/stack';
import type { World } from '@berth/world';
import type { CheckTarget, HealthChecker } from './health-check.ts';
import type { ProbeSettings } from './probe-settings.ts';

/** A command costs more than a connection. */
const limits = { forMs: 30_000, pauseMsMin: 50, commandPauseMsMin: 250, pauseMsMax: 500 };
/** A container may declare a range of ports. */
const portsMax = 4;
const connectTimeoutMs = 250;

/** A quarter of the container's age, within the limits. Undefined after its first 30 s. */
export function earlyPauseMs(ageMs: number, { isCommand }: { readonly isCommand: boolean }): number | undefined {
  const { commandPauseMsMin, forMs, pauseMsMax, pauseMsMin } = limits;
  if (ageMs < 0 || ageMs >= forMs) return undefined;
  return Math.ceil(Math.min(Math.max(ageMs / 4, isCommand ? commandPauseMsMin : pauseMsMin), pauseMsMax));
}

interface Options {
  readonly target: CheckTarget;
  readonly startedAtMs: number;
  readonly checker: HealthChecker;
  readonly world: World;
}

/**
 * The early startup probes of a stack's container. A command runs early only once a port has accepted a connection:
 * the images of PostgreSQL and MySQL first start a temporary server without a port, which passes their usual checks.
 */
export class EarlyStartup {
  readonly #options: Options;
  /** When the next probe of the schedule is due, on the monotonic clock. */
  #dueMs = Number.NEGATIVE_INFINITY;
  #hasOpenPort = false;

  constructor(options: Options) {
    this.#options = options;
  }

  isEarly(nowMs: number): boolean {
    return nowMs < this.#dueMs;
  }

  /** It connects successfully only once, because MySQL blocks a host after many connections without a handshake. */
  async mayPass({ probe }: ProbeSettings): Promise<boolean> {
    const { checker, target } = this.#options;
    if (probe.exec === undefined) return true;
    for (const port of this.#ports())
      this.#hasOpenPort ||= (await checker.check({ tcpSocket: { port } }, target, connectTimeoutMs)).ok;
    return this.#hasOpenPort;
  }

  /** The time from `beganMs` to the next probe. A probe of the schedule gives the time to the next of those. */
  pauseMs({ probe }: ProbeSettings, beganMs: number, scheduledMs?: number): number {
    const { startedAtMs, target, world } = this.#options;
    const isStack = target.pod.metadata.labels?.[stackLabel] !== undefined;
    if (scheduledMs !== undefined) {
      if (!isStack || (probe.exec !== undefined && this.#ports().length === 0)) return scheduledMs;
      this.#dueMs = beganMs + scheduledMs;
    }
    const earlyMs = earlyPauseMs(world.clock.wallMs() - startedAtMs, { isCommand: this.#hasOpenPort });
    return Math.min(this.#dueMs - beganMs, earlyMs ?? Infinity);
  }

  #ports(): readonly number[] {
    const { container, pod } = this.#options.target;
    const routed = routedPort(pod, container);
    if (routed !== undefined) return [routed];
    const { ports = [] } = pod.spec.containers.find(({ name }) => name === container) ?? {};
    return ports
      .flatMap(({ containerPort, protocol = 'TCP' }) => (protocol === 'TCP' ? containerPort : []))
      .slice(0, portsMax);
  }
}
