import { deepEqual, restartAnnotationKey } from '@berth/api';
import { type StackService, templateOf, type Workload } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import type { ReleaseRequest } from './release-request.ts';
import { isStartedBy } from './safe-reverts.ts';

const commandsOf = (workload: Workload): unknown =>
  templateOf(workload).spec?.containers.map(({ args = [], command = [] }) => [command, args]);

/** Nothing tells a worker from a script that has not ended yet. After this time, the service counts as a worker. */
const scriptWatchMs = 30_000;

/** Whether exit code 0 completes the service. */
function canComplete(workload: Workload): boolean {
  const { annotations = {} } = templateOf(workload).metadata ?? {};
  return workload.kind === 'Job' || restartAnnotationKey(workload.metadata.name ?? '') in annotations;
}

/**
 * How long a release that starts the service waits for its end: without limit, for a while, or not at all. What it did
 * in the deployed release is better evidence than the file: a worker may have `restart: "no"`, and a script no `restart`.
 */
export function endWaitMs(request: ReleaseRequest, service: StackService): number | undefined {
  const { isServer, mayBeScript, mayBeServer, runsOnce, workload } = service;
  if (isServer || mayBeServer || !canComplete(workload) || !isStartedBy(request, service)) return undefined;
  const before = request.plan.live.get(workload.metadata.name ?? '');
  const state = before && before.pods.length > 0 ? serviceState(before.workload, before.pods) : undefined;
  if (before === undefined || state?.phase !== 'ready') {
    if (runsOnce) return Infinity;
    return mayBeScript ? scriptWatchMs : undefined;
  }
  const isSame = before.workload.kind === workload.kind && deepEqual(commandsOf(before.workload), commandsOf(workload));
  return state.isCompleted || (runsOnce && !isSame) ? Infinity : undefined;
}
