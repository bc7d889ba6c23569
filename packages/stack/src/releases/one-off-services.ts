// Which services run to their end. Deploys, updates and all copies decide by these functions.
import { completionsAnnotation, deepEqual, restartAnnotationKey } from '@berth/api';
import { type StackService, templateOf, type Workload } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { isAwaited } from '../records/release-content.ts';
import type { Release } from '../records/release-records.ts';
import type { ReleaseRequest } from './release-request.ts';
import { isStartedBy } from './safe-reverts.ts';

/** Only its run can tell a script from a worker or a server if the file and the deployed release do not. */
export type Lifetime = 'ends' | 'probablyEnds' | 'mayEnd' | 'lasts';

const commandsOf = (workload: Workload): unknown =>
  templateOf(workload).spec?.containers.map(({ args = [], command = [] }) => [command, args]);

/** Nothing tells a worker from a script that has not ended yet. After this time, a deploy takes it for a worker. */
export const scriptWatchMs = 30_000;

/** Whether exit code 0 completes the service. */
function canComplete(workload: Workload): boolean {
  const { annotations = {} } = templateOf(workload).metadata ?? {};
  return workload.kind === 'Job' || restartAnnotationKey(workload.metadata.name ?? '') in annotations;
}

interface PastRun {
  /** All workloads of its release. */
  readonly workloads: readonly Workload[];
  readonly release: Pick<Release, 'oneOff'> | undefined;
  /** What the cluster or a backup has of the service. */
  readonly stored: Pick<LiveService, 'pods' | 'workload'> | undefined;
}

/** Whether a deployed service has run to its end, or has to. Its data has the result, so it must not run on it again. */
export function isOneOff(workload: Workload, { release, stored, workloads }: PastRun): boolean {
  if (release?.oneOff.includes(workload.metadata.name ?? '') || isAwaited(workload, workloads)) return true;
  if (stored === undefined) return false;
  const { isCompleted, phase } = serviceState(stored.workload, stored.pods);
  if (stored.workload.kind === 'Job')
    return isCompleted || phase === 'failed' || stored.workload.spec.parallelism === 0;
  return (
    isCompleted || (stored.pods.length === 0 && completionsAnnotation in (stored.workload.metadata.annotations ?? {}))
  );
}

/**
 * What a service does when a release starts it. What it did in the deployed release is better evidence than the file: a
 * worker may have `restart: "no"`, and a script no `restart`.
 */
export function lifetimeOf({ plan }: ReleaseRequest, service: StackService): Lifetime {
  const { isServer, mayBeScript, mayBeServer, runsOnce, workload } = service;
  const workloads = plan.services.map((each) => each.workload);
  if (isAwaited(workload, workloads)) return 'ends';
  if (isServer || !canComplete(workload)) return 'lasts';
  const before = plan.live.get(workload.metadata.name ?? '');
  const state = before && before.pods.length > 0 ? serviceState(before.workload, before.pods) : undefined;
  if (before === undefined || state?.phase !== 'ready')
    return runsOnce ? 'ends' : mayBeScript ? 'probablyEnds' : 'mayEnd';
  // A server can exit with code 0 too.
  if (state.isCompleted) return mayBeServer ? 'probablyEnds' : 'ends';
  const isSame = before.workload.kind === workload.kind && deepEqual(commandsOf(before.workload), commandsOf(workload));
  return runsOnce && !isSame ? 'ends' : 'lasts';
}

/** How long a deploy waits for the end of a service that it starts: without limit, for a while, or not at all. */
export function endWaitMs(request: ReleaseRequest, service: StackService): number | undefined {
  if (!isStartedBy(request, service)) return undefined;
  const lifetime = lifetimeOf(request, service);
  if (lifetime === 'ends') return Infinity;
  return lifetime === 'probablyEnds' && !service.mayBeServer ? scriptWatchMs : undefined;
}
