import { formatTime, type Pod, type Stored, waitsForWorkloads } from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Now, View, Write } from '../controller.ts';
import { dependenciesReady } from '../order/pod-dependency.ts';
import { disconnection } from '../pod-disconnection.ts';
import { type CopyLimits, copyState } from './copy-trouble.ts';

/** The condition of a workload whose rollout is not at its end. */
export const waiting = 'Waiting';

export interface Wait {
  readonly reason: string;
  /** What is waited for. */
  readonly what: string;
}

export interface WorkloadCondition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

/** How a wait may end. */
export const outlooks = {
  undone: '; the rollback to the last good revision goes on',
  overdue: '; the deadline has passed, it goes on trying',
  endless: '; there is no deadline',
} as const;

export function deadlineOutlook(inMs: number, { mayBeUndone }: { readonly mayBeUndone: boolean }, now: Now): string {
  if (inMs <= 0) return outlooks.overdue;
  const then = mayBeUndone ? 'is undone if its copies are to blame' : 'counts as failed';
  return `; if nothing moves until ${formatTime(now.wallMs + inMs)}, the rollout ${then}`;
}

/** Without figures: they change with every probe, and each change would be a write. */
export const waitForProbes: Wait = {
  reason: 'ProbeLatency',
  what: 'for more probes: new copies answer much later than old ones, and are undone if that lasts',
};

export function waitForProof(count: number): Wait {
  return { reason: 'CopiesProving', what: `for ${copies(count, 'new')} to stay ready for long enough` };
}

export function waitForAdmission(refusal: string | undefined): Wait {
  return { reason: 'PodsRefused', what: `for pods that may be made: ${refusal}` };
}

/** Undefined while the nodes of all these pods are there. */
export function waitForLostNode(pods: readonly Stored<Pod>[]): Wait | undefined {
  const lost = pods.find((pod) => disconnection(pod) !== undefined);
  if (lost === undefined) return undefined;
  return { reason: 'NodeLost', what: `for node ${lost.spec.nodeName}, which was lost with ${lost.metadata.name}` };
}

/** Names the copy that is worst off. */
export function waitForReadiness(unready: readonly Stored<Pod>[], limits: CopyLimits, view: View, now: Now): Wait {
  const states = unready.map((pod) => copyState(pod, limits, view, now));
  const trouble = states.find(({ kind }) => kind === 'troubled') ?? states.find(({ kind }) => kind === 'doubtful');
  const what = `for ${copies(unready.length, 'new')} to become ready`;
  if (trouble?.kind === 'troubled' || trouble?.kind === 'doubtful') {
    const { detail, signal } = trouble.trouble;
    return { reason: signal === 'NeverReady' ? 'CopiesStarting' : signal, what: `${what} (${detail})` };
  }
  const dependent = unready.find((pod) => waitsForWorkloads(pod));
  const missing = findCondition(dependent?.status?.conditions, dependenciesReady)?.message;
  if (missing !== undefined)
    return { reason: 'Dependencies', what: `${what} (${dependent?.metadata.name}: ${missing})` };
  const refused = unready.filter(fitsNowhere).length;
  return refused === 0
    ? { reason: 'CopiesStarting', what }
    : {
        reason: 'NoNode',
        what: `for a node for ${copies(refused, 'new')}: \`berth explain\` tells what is in the way`,
      };
}

export function fitsNowhere({ status }: Pod): boolean {
  return findCondition(status?.conditions, 'PodScheduled')?.reason === 'Unschedulable';
}

/** A wait lasts as long as its reason does. */
export function waitCondition(
  { reason, what }: Wait,
  outlook: string,
  conditions: readonly WorkloadCondition[],
  now: Now,
): Required<WorkloadCondition> & { readonly type: typeof waiting; readonly status: 'True' } {
  const before = findCondition(conditions, waiting);
  const since = (before?.reason === reason ? before.lastTransitionTime : undefined) ?? formatTime(now.wallMs);
  return {
    type: waiting,
    status: 'True',
    reason,
    message: `${what}, since ${since}${outlook}`,
    lastTransitionTime: since,
  };
}

/** `kubectl describe` shows no messages of conditions. What every rollout waits for `inPassing` is not told. */
export function waitEvents(
  about: AnyObject & { readonly status?: { readonly conditions?: readonly WorkloadCondition[] } },
  conditions: readonly WorkloadCondition[],
  inPassing: ReadonlySet<string>,
): readonly Write[] {
  const wait = findCondition(conditions, waiting);
  const before = findCondition(about.status?.conditions, waiting);
  if (wait?.reason === undefined || inPassing.has(wait.reason) || wait.reason === before?.reason) return [];
  const message = `The rollout waits ${wait.message}`;
  return [{ kind: 'event', about, type: 'Normal', reason: 'RolloutWaiting', message }];
}

export function copies(count: number, age: 'new' | 'old'): string {
  return `${count} ${age} ${count === 1 ? 'copy' : 'copies'}`;
}
