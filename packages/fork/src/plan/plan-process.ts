import { fork } from 'node:child_process';
import type { Access } from '@berth/api';
import type { Planner } from '@berth/control-plane';
import { durationText, type PlanRequest, type PlanResult, ScenarioError } from '@berth/scenario';
import { fastImportsFlag, lowerPriority } from '@berth/world';
import type { ForkSource } from '../state/fork-source.ts';
import type { FromWorker, PlanLimits, ToWorker } from './plan-messages.ts';

const defaultPlanLimits: PlanLimits = {
  memoryMib: 2_048,
  cpuMs: 120_000,
  isPerRun: true,
  // A rollback at the default deadline of 10 minutes, and the quiet time after it.
  settleLimitMs: 1_200_000,
};

export interface PlanOptions {
  readonly limits?: Partial<PlanLimits>;
  readonly signal?: AbortSignal;
  /** Runs the plan at a low priority, so that it does not slow down a server or its node's pods. */
  readonly isBackground?: boolean;
  /** Default: every write is allowed. */
  mayWrite?(access: Access): Promise<boolean>;
  onRun?(done: number, total: number): void;
}

/** A worker that is stuck cannot measure its CPU time. It is killed after this multiple of its limit in real time. */
const stuckFactor = 10;

/**
 * Runs a plan in a process of its own, because the heap limit of a thread yields to the flags of its process. Rejects
 * with a `ScenarioError` if the request cannot run or exceeds a limit.
 */
export async function runPlan(
  source: ForkSource,
  request: PlanRequest,
  options: PlanOptions = {},
): Promise<PlanResult> {
  const limits = { ...defaultPlanLimits, ...options.limits };
  const { NODE_COMPILE_CACHE } = process.env;
  const worker = fork(new URL('./plan-worker.ts', import.meta.url), {
    execArgv: [`--max-old-space-size=${limits.memoryMib}`, '--max-semi-space-size=16', fastImportsFlag],
    env: { NODE_COMPILE_CACHE },
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    killSignal: 'SIGKILL',
    ...(options.signal === undefined ? {} : { signal: options.signal }),
  });
  const { promise, reject, resolve } = Promise.withResolvers<PlanResult>();
  const exited = Promise.withResolvers<void>();
  const send = (message: ToWorker): void => void worker.send(message, () => undefined);
  const stuckMs = stuckFactor * limits.cpuMs;
  const stuck = setTimeout(
    () => reject(new ScenarioError(`the plan did not finish within ${durationText(stuckMs)}`)),
    Math.min(stuckMs, 2 ** 31 - 1),
  );
  let errors = '';
  worker.stderr?.on('data', (chunk: Buffer) => {
    errors = (errors + chunk.toString()).slice(0, 4_096);
  });
  worker.on('error', reject);
  worker.on('close', (code, signal) => {
    exited.resolve();
    if (errors.includes('heap out of memory'))
      reject(new ScenarioError(`the plan needs more than ${limits.memoryMib} MiB of memory`));
    else reject(new Error(`the plan's process exited with ${signal ?? `code ${code}`}: ${errors}`));
  });
  worker.on('message', (message: FromWorker) => {
    if (message.kind === 'result') resolve(message.result);
    else if (message.kind === 'error')
      reject(message.isExpected ? new ScenarioError(message.message) : new Error(message.message));
    else if (message.kind === 'access')
      (options.mayWrite?.(message.access) ?? Promise.resolve(true)).then(
        (isAllowed) => send({ kind: 'decision', isAllowed }),
        reject,
      );
    else {
      if (limits.isPerRun) stuck.refresh();
      options.onRun?.(message.done, message.total);
    }
  });
  try {
    lowerPriority(worker.pid, options.isBackground === true ? 10 : 0);
    send({ kind: 'plan', source, request, limits });
    return await promise;
  } finally {
    clearTimeout(stuck);
    if (worker.kill('SIGKILL')) await exited.promise;
  }
}

/** The planner of `POST /berth/v1/plan`. It takes at most half of the machine's available memory. */
export const serverPlanner: Planner = (bytes, request, caller) => {
  const memoryMib = Math.max(
    128,
    Math.min((caller.limits ?? defaultPlanLimits).memoryMib, Math.floor(process.availableMemory() / 2 ** 21)),
  );
  return runPlan({ kind: 'export', bytes }, request, {
    ...caller,
    isBackground: true,
    limits: { ...caller.limits, memoryMib, isPerRun: false },
  });
};
