import { constants } from 'node:os';
import { awaitsAttachAnnotation, clientSeenAnnotation, isFinalPhase, type Pod, startDependencies } from '@berth/api';
import { found } from '@berth/client';
import { copyRunOf, isIdle } from '@berth/compose';
import { beginRemoval, createOneOff, liveServices, podProblem, resolveService, startServices } from '@berth/stack';
import { ApiFailure } from '../client/api-client.ts';
import { podPath } from '../client/pod-choice.ts';
import { type PodCommand, startPodCommand } from '../client/pod-command.ts';
import { connectStreams } from '../client/pod-streams.ts';
import type { StackContext } from './stack-context.ts';
import { type ProcessFlags, processSettings } from './stack-exec.ts';

export interface RunFlags extends ProcessFlags {
  readonly entrypoint?: string;
  readonly deps: boolean;
}

const pollIntervalMs = 200;
/** The command fails if its dependencies, or its own container, have not started after this time. */
const startLimitMs = 300_000;
/** The reason for a longer wait is printed. */
const quietMs = 5_000;
const heartbeatMs = 60_000;

/** `berth stack run`: returns the command's exit code. Standard output has only what the command prints. */
export async function runInService(
  given: StackContext,
  name: string,
  command: readonly string[],
  flags: RunFlags,
): Promise<number> {
  const { terminal, world } = given;
  const context = { ...given, client: given.client.withRetries(world) };
  const { tty, variables } = processSettings(flags);
  const all = await liveServices(context, [], { includesIdle: true });
  const service = resolveService(context, all, name);
  if (copyRunOf(service.live.workload) === 'prepare')
    throw new Error(
      `${name} has "run: prepare" in x-berth-copy, and would change the real data. Only previews and refills run it`,
    );
  const needed = startDependencies(service.template).flatMap((each) =>
    all.has(each.name) && !each.isOptional ? each.name : [],
  );
  const idle = needed.filter((each) => isIdle(all.get(each)?.workload ?? { metadata: {} }));
  if (flags.deps && idle.length > 0)
    throw new Error(
      `${name} depends on ${idle.join(', ')}, whose profile is not enabled. Deploy with --profile to start the profile's services, or pass --no-deps`,
    );
  if (flags.deps && needed.length > 0) {
    const progress = { line: terminal.error, error: terminal.error };
    await startServices({ ...context, terminal: progress }, needed, { timeoutMs: startLimitMs, wait: true });
  }
  // A repeated request could run the command twice.
  const created = await createOneOff(given, service, {
    ...flags,
    command,
    variables,
    attached: flags.detach ? undefined : { tty },
  });
  await using pod = new OneOffPod(context, created);
  return await Promise.race([pod.interrupted, flags.detach ? pod.detach() : pod.attach({ tty })]);
}

/** Disposing deletes the pod, unless it was detached. */
class OneOffPod implements AsyncDisposable {
  /** Resolves to the exit code for a signal. */
  readonly interrupted: Promise<number>;
  readonly #context: StackContext;
  readonly #name: string;
  readonly #path: string;
  readonly #parts = new DisposableStack();
  #isDetached = false;

  constructor(context: StackContext, { metadata: { name = '' } }: Pod) {
    this.#context = context;
    this.#name = name;
    this.#path = podPath(context.namespace, name);
    this.interrupted = new Promise((resolve) => {
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
        const listener = (): void => resolve(128 + constants.signals[signal]);
        process.on(signal, listener);
        this.#parts.defer(() => void process.off(signal, listener));
      }
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { client, terminal } = this.#context;
    this.#parts.dispose();
    if (this.#isDetached) return;
    await beginRemoval(client, this.#path).catch((error: Error) =>
      terminal.error(`Warning: the pod ${this.#name} was not deleted: ${error.message}`),
    );
  }

  async detach(): Promise<number> {
    const failure = await this.#startFailure();
    this.#isDetached = failure === undefined;
    if (this.#isDetached) this.#context.terminal.line(this.#name);
    return failure ?? 0;
  }

  /** Attaches before the container starts, as `docker run` does, so that no output is lost. */
  async attach({ tty }: { readonly tty: boolean }): Promise<number> {
    const { clock, timers } = this.#context.world;
    const createdMs = clock.monotonicMs();
    const heartbeat = () =>
      this.#annotate({ [clientSeenAnnotation]: String(Math.round((clock.monotonicMs() - createdMs) / 1_000)) });
    this.#parts.use(timers.every(heartbeatMs, () => void heartbeat().catch(() => undefined)));
    const running = await this.#until('was not created', (pod) => this.#tryAttach(pod, { tty }));
    this.#parts.defer(running.close);
    await this.#annotate({ [awaitsAttachAnnotation]: null });
    const streams = connectStreams(running, { stdin: true, tty }).then(
      () => undefined,
      (error: Error) => error,
    );
    const failure = await this.#startFailure();
    if (failure !== undefined) return failure;
    // The terminal of a container has no size before it runs.
    if (tty) running.resize(process.stdout);
    const cause = await streams;
    if (cause !== undefined)
      throw new Error(`the output is incomplete, and the command is being stopped: ${cause.message}`, { cause });
    return await this.#until('has closed its output, but has not exited', (pod) => stateOf(pod)?.terminated?.exitCode);
  }

  /** The node refuses until it has created the container. */
  async #tryAttach({ spec }: Pod, { tty }: { readonly tty: boolean }): Promise<PodCommand | undefined> {
    const { client, namespace } = this.#context;
    if (!spec.nodeName) return undefined;
    return await startPodCommand(client, { namespace, pod: this.#name, stdin: true, tty }).catch((error: unknown) => {
      if (error instanceof ApiFailure && error.code === 400) return undefined;
      throw error;
    });
  }

  /** Waits for the start. Returns the exit code if the engine could not run the program. */
  async #startFailure(): Promise<number | undefined> {
    const { terminated } = await this.#until('has not started', (pod) =>
      stateOf(pod)?.waiting ? undefined : stateOf(pod),
    );
    if (terminated?.reason !== 'StartError') return undefined;
    this.#context.terminal.error(`berth: ${terminated.message}`);
    return 1;
  }

  async #until<T>(failure: string, read: (pod: Pod) => T | undefined | Promise<T | undefined>): Promise<T> {
    const { client, terminal, world } = this.#context;
    const beganMs = world.clock.monotonicMs();
    for (let printed: string | undefined; ; await world.timers.sleep(pollIntervalMs)) {
      const pod = this.#parts.disposed ? undefined : await found<Pod>(client, this.#path);
      if (pod === undefined) throw new Error(`the pod ${this.#name} was deleted, so the command's result is unknown`);
      const result = await read(pod);
      if (result !== undefined) return result;
      const { isPermanent, note = pod.status?.message } = podProblem(pod) ?? {};
      const waitedMs = world.clock.monotonicMs() - beganMs;
      if (isPermanent || isFinalPhase(pod.status?.phase) || waitedMs > startLimitMs)
        throw new Error(`the container ${failure}${note === undefined ? '' : `: ${note}`}`);
      if (note === undefined || note === printed || waitedMs < quietMs) continue;
      terminal.error(`${this.#name}: ${note}`);
      printed = note;
    }
  }

  async #annotate(annotations: Readonly<Record<string, string | null>>): Promise<void> {
    const body = { metadata: { annotations } };
    await this.#context.client.json({
      method: 'PATCH',
      path: this.#path,
      contentType: 'application/merge-patch+json',
      body,
    });
  }
}

function stateOf({ status }: Pod) {
  return status?.containerStatuses?.[0]?.state;
}
