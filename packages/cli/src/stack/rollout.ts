import type { Dependency, StackService } from '@berth/compose';
import { isPassing } from '../client/api-client.ts';
import type { ManifestObject } from '../client/manifests.ts';
import { appliedBefore } from '../commands/applied-record.ts';
import { type BoardRow, terminalBoard } from '../terminal/board.ts';
import { type ServiceState, serviceState } from './service-state.ts';
import { lastWords } from './stack-logs.ts';
import { applyObject, manifestOf, type StackPlace } from './stack-objects.ts';
import { type LiveService, liveServices } from './stack-view.ts';

export interface RolloutResult {
  readonly ending: 'ready' | 'failed' | 'undone' | 'late';
  /** What the containers have written that made a service fail. */
  readonly failures: readonly { readonly service: string; readonly lastWords: readonly string[] }[];
}

/** In `due` and `taken back` something is to be written, as often as it takes: an answer may get lost. */
type Step = 'waits' | 'due' | 'starts' | 'ready' | 'failed' | 'taken back' | 'undoing' | 'undone' | 'left out';

interface Progress {
  readonly service: StackService;
  step: Step;
  state: ServiceState | undefined;
  /** What was there before, for an update that is taken back. */
  before: ManifestObject | undefined;
  /** Since when it has been ready, by the monotonic clock. */
  readySinceMs: number | undefined;
  words: readonly string[];
}

const pauseMs = 500;
/** A Job that runs for so long is taken for a server. */
const steadyMs = 5_000;

const settled: ReadonlySet<Step> = new Set<Step>(['ready', 'failed', 'undone', 'left out']);
const givenUp: ReadonlySet<Step> = new Set<Step>(['failed', 'taken back', 'undoing', 'undone', 'left out']);

/**
 * Starts every service once what it waits for is so, and follows all of them until they are ready, or one cannot get there. What depends on a failed one is not
 * started. Servers may go and leaders change meanwhile.
 */
export async function rollOut(
  place: StackPlace,
  services: readonly StackService[],
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<RolloutResult> {
  const { clock, timers } = place.world;
  const board = terminalBoard(place.terminal);
  const all = new Map(
    services.map((service): [string, Progress] => [
      service.name,
      { service, step: 'waits', state: undefined, before: undefined, readySinceMs: undefined, words: [] },
    ]),
  );
  const deadline = clock.monotonicMs() + timeoutMs;
  let isLate = false;
  for (;;) {
    const trouble = await advanceAll(place, all);
    const rows = [...all.values()].map((each) => rowOf(each, all));
    board.show(trouble === undefined ? rows : [...rows, { name: 'the cluster', note: trouble, mark: 'going' }]);
    if ([...all.values()].every(({ step }) => settled.has(step))) break;
    isLate = clock.monotonicMs() > deadline;
    if (isLate) break;
    await timers.sleep(pauseMs);
  }
  // Who is late may have said why.
  for (const each of all.values()) {
    const { state, step } = each;
    if (state !== undefined && !settled.has(step)) each.words = await lastWords(place, state);
  }
  board.end();
  const steps = new Set([...all.values()].map(({ step }) => step));
  const ending = isLate ? 'late' : steps.has('failed') ? 'failed' : steps.has('undone') ? 'undone' : 'ready';
  const failures = [...all.values()].map(({ service, words }) => ({ service: service.name, lastWords: words }));
  return { ending, failures };
}

/** Answers what keeps the cluster from telling, when that may pass. */
async function advanceAll(place: StackPlace, all: ReadonlyMap<string, Progress>): Promise<string | undefined> {
  try {
    const live = await liveServices(place);
    for (const each of all.values()) await advance(place, each, all, live);
    return undefined;
  } catch (error) {
    if (!isPassing(error)) throw error;
    return `${error.message}; asked again`;
  }
}

async function advance(
  place: StackPlace,
  each: Progress,
  all: ReadonlyMap<string, Progress>,
  live: ReadonlyMap<string, LiveService>,
): Promise<void> {
  const wanted = manifestOf(each.service.workload);
  const present = live.get(wanted.metadata.name);
  if (each.step === 'waits') {
    const holds = each.service.waitsFor.map((dependency) => holdOf(dependency, all));
    if (holds.includes('never')) each.step = 'left out';
    if (holds.includes('never') || holds.includes('not yet')) return;
    each.before = present === undefined ? undefined : appliedBefore(present.workload);
    each.step = 'due';
  }
  if (each.step === 'due') {
    await applyObject(place, wanted, { dryRun: false });
    each.step = 'starts';
    return;
  }
  if (each.step === 'taken back' && each.before !== undefined) {
    await applyObject(place, each.before, { dryRun: false });
    each.step = 'undoing';
    return;
  }
  if (each.step === 'left out' || present === undefined) return;
  // A failure is what was seen first: restarts go on, and the state with them.
  if (each.step === 'failed' || each.step === 'undone') return;
  const state = serviceState(present.workload, present.pods);
  if (each.step === 'undoing') {
    if (state.phase === 'ready') each.step = 'undone';
    else if (state.phase === 'failed') each.step = 'failed';
    return;
  }
  each.state = state;
  if (state.phase === 'failed') {
    // Asked now: what is taken back is gone soon.
    each.words = await lastWords(place, state);
    each.step = each.service.isUndone && each.before !== undefined ? 'taken back' : 'failed';
  } else if (state.phase === 'ready') {
    const now = place.world.clock.monotonicMs();
    each.readySinceMs ??= now;
    const isSteady = present.workload.kind !== 'Job' || state.isCompleted || now - each.readySinceMs >= steadyMs;
    if (isSteady) each.step = 'ready';
  } else {
    each.readySinceMs = undefined;
    each.step = 'starts';
  }
}

/** Whether a service may start, as far as one of those that it waits for is concerned. */
function holdOf(
  { condition, isRequired, service }: Dependency,
  all: ReadonlyMap<string, Progress>,
): 'no' | 'not yet' | 'never' {
  const other = all.get(service);
  // It shares the pod of another one, which is looked at by that name.
  if (other === undefined) return 'no';
  if (givenUp.has(other.step)) return isRequired ? 'never' : 'no';
  const { state } = other;
  if (other.step === 'waits' || other.step === 'due' || state === undefined) return 'not yet';
  const isSo = {
    service_started: state.isStarted,
    service_healthy: state.phase === 'ready',
    service_completed_successfully: state.isCompleted,
  }[condition];
  return isSo ? 'no' : 'not yet';
}

function rowOf({ service, state, step }: Progress, all: ReadonlyMap<string, Progress>): BoardRow {
  const { name } = service;
  const awaited = service.waitsFor.filter((dependency) => holdOf(dependency, all) !== 'no').map((each) => each.service);
  const note = state?.note ?? 'starts';
  switch (step) {
    case 'waits':
      return { name, note: awaited.length === 0 ? note : `waits for ${awaited.join(', ')}`, mark: 'going' };
    case 'due':
    case 'starts':
      return { name, note, mark: 'going' };
    case 'ready':
      return { name, note, mark: 'done' };
    case 'failed':
      return { name, note, mark: 'failed' };
    case 'taken back':
    case 'undoing':
      return { name, note: `${note}; goes back to what ran before`, mark: 'going' };
    case 'undone':
      return { name, note: `${note}; what ran before runs again`, mark: 'failed' };
    case 'left out':
      return { name, note: `not started: ${awaited.join(', ')} failed`, mark: 'failed' };
  }
}
