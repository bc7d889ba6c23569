import type { Resumable } from '@berth/api';
import { type CompilerThread, portsOf } from '../inputs/compiler-ports.ts';
import type { RouteView } from '../inputs/route-inputs.ts';
import { type Step, StepPass } from '../inputs/step-cache.ts';
import { StepSlices } from '../inputs/step-slices.ts';

/** The callers that wait for the compilation in progress, the oldest first. */
const waiting = new WeakMap<CompilerThread, Set<() => void>>();

/** Yields after each slice, and returns the step's result. `passOf` is called for each slice. */
export function* inSlices<T>(passOf: () => StepPass, step: Step<T>, key = ''): Resumable<T> {
  let pass = passOf();
  const slices = pass.ports?.thread && new StepSlices(pass.ports.thread);
  for (; slices !== undefined && !pass.advance(slices, step, key); pass = passOf()) yield;
  return pass.result(step, key);
}

/**
 * Whether the result is known after at most one slice. Otherwise the work continues in later turns, and `onReady` is
 * called at a moment at which the result is current.
 */
export function isStepReady(view: RouteView, step: Step<unknown>, onReady: () => void): boolean {
  const thread = portsOf(view)?.thread;
  const passOf = () => new StepPass(view);
  if (thread === undefined || passOf().has(step)) return true;
  if (waiting.get(thread)?.add(onReady) !== undefined) return false;
  let work = inSlices(passOf, step);
  const callers = new Set([onReady]);
  const advance = (): boolean => {
    try {
      if (work.next().done !== true) return false;
    } catch {
      // The callers get the same error when they read the result, and report it.
      waiting.delete(thread);
    }
    work = inSlices(passOf, step);
    return true;
  };
  if (advance()) return true;
  const turn = (): void => {
    const [first] = advance() ? callers : [];
    if (first !== undefined) callers.delete(first);
    if (callers.size > 0) thread.soon(turn);
    else waiting.delete(thread);
    first?.();
  };
  waiting.set(thread, callers);
  thread.soon(turn);
  return false;
}
