import { type LifecycleHandler, type Pod, type ProbeHandler, secondsToMs } from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import type { World } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import { isUnreachable, messageOf } from '../engine/engine-error.ts';
import type { CommandResolver } from '../pod-spec/private-commands.ts';
import { checkGrpc } from './grpc-check.ts';
import { checkHttp } from './http-check.ts';
import { portNumber } from './probe-settings.ts';
import { checkTcp } from './tcp-check.ts';

/** Kubernetes' limit for the output of an exec probe. */
const outputBytesMax = 10 * 1024;
const lingeringMessage = 'an earlier run of the command has timed out, and has processes that cannot be ended safely';

export type HealthResult =
  | { readonly ok: true }
  | {
      readonly ok: false;
      readonly message: string;
      /** The request itself succeeded, but the response indicates failure. */
      readonly responded?: true;
      /** The engine did not respond or the container was suspended, so the result says nothing about the container. */
      readonly isInconclusive?: true;
    };

/** The target of a probe or hook. */
export interface CheckTarget {
  readonly pod: Pod;
  readonly container: string;
  readonly containerId: string;
  /** The pod's address, or the machine's for a pod with the machine's network. */
  readonly address: string;
}

/** Runs a probe or hook handler once. Never rejects: errors become a failed result. */
export interface HealthChecker {
  check(handler: ProbeHandler | LifecycleHandler, target: CheckTarget, timeoutMs: number): Promise<HealthResult>;
}

/** Masks the output of checks and hooks, before any message shortens it. */
export function maskingChecker(checker: HealthChecker, mask: (pod: Pod, text: string) => string): HealthChecker {
  return {
    async check(handler, target, timeoutMs) {
      const result = await checker.check(handler, target, timeoutMs);
      return result.ok ? result : { ...result, message: mask(target.pod, result.message) };
    },
  };
}

/** A command whose values are not known yet does not run, which says nothing about the container. */
export function resolvingChecker(checker: HealthChecker, resolve: CommandResolver): HealthChecker {
  return {
    check(handler, target, timeoutMs) {
      try {
        const command = handler.exec?.command && resolve(target.pod, target.container, handler.exec.command);
        return checker.check(command ? { exec: { command } } : handler, target, timeoutMs);
      } catch (error) {
        return Promise.resolve({ ok: false, message: messageOf(error), isInconclusive: true });
      }
    },
  };
}

export class HostHealthChecker implements HealthChecker {
  readonly #engine: Pick<Engine, 'exec'>;
  readonly #world: World;
  /** The commands that have timed out and still have processes, each with its container. */
  readonly #lingering = new Set<{ readonly key: string }>();

  constructor(engine: Pick<Engine, 'exec'>, world: World) {
    this.#engine = engine;
    this.#world = world;
  }

  async check(handler: ProbeHandler & LifecycleHandler, target: CheckTarget, timeoutMs: number): Promise<HealthResult> {
    try {
      return await this.#run(handler, target, timeoutMs);
    } catch (error) {
      return { ok: false, message: messageOf(error), ...(isUnreachable(error) && { isInconclusive: true }) };
    }
  }

  #run(handler: ProbeHandler & LifecycleHandler, target: CheckTarget, timeoutMs: number): Promise<HealthResult> {
    const { exec, httpGet, tcpSocket, grpc, sleep } = handler;
    const port = (wanted: number | string) => {
      const found = portNumber(target.pod, target.container, wanted);
      if (found === undefined) throw new Error(`couldn't find port: ${wanted}`);
      return found;
    };
    if (exec !== undefined) return this.#exec(exec.command ?? [], target, timeoutMs);
    if (httpGet !== undefined) {
      return checkHttp({ ...httpGet, host: httpGet.host || target.address, port: port(httpGet.port) }, timeoutMs);
    }
    if (tcpSocket !== undefined) return checkTcp(tcpSocket.host || target.address, port(tcpSocket.port), timeoutMs);
    if (grpc !== undefined) return checkGrpc(target.address, grpc.port, grpc.service ?? '', timeoutMs);
    if (sleep !== undefined) return this.#world.timers.sleep(secondsToMs(sleep.seconds)).then(() => ({ ok: true }));
    return Promise.resolve({ ok: false, message: 'missing probe handler' });
  }

  async #exec(command: readonly string[], { containerId, pod }: CheckTarget, timeoutMs: number): Promise<HealthResult> {
    const entry = { key: JSON.stringify([containerId, command]) };
    if (this.#lingering.values().some(({ key }) => key === entry.key)) return { ok: false, message: lingeringMessage };
    const result = await this.#engine.exec(containerId, { command, timeoutMs, outputBytesMax });
    if (result.kind === 'timed-out') {
      if (result.ended !== undefined) this.#lingering.add(entry);
      void result.ended?.then(() => this.#lingering.delete(entry));
      // The command of a stack may have a substituted password.
      const isStack = pod.metadata.labels?.[stackLabel] !== undefined;
      const quoted = isStack ? '' : `: ${JSON.stringify(command.join(' '))} timed out`;
      return { ok: false, message: `command timed out${quoted} after ${timeoutMs / 1000}s` };
    }
    return result.exitCode === 0 ? { ok: true } : { ok: false, message: result.output };
  }
}
