import { lastApplied, type Pod } from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { hasPendingRestart, requestedRestartCount, restartRequestAnnotation, restartsInPlace } from '@berth/api/stack';
import { found, type ManifestObject } from '@berth/client';
import type { Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { type PodProblem, podProblem } from '../cluster/pod-problem.ts';
import { serviceState } from '../cluster/service-state.ts';
import { applyObject, removeObject, targetOfObject } from '../cluster/stack-objects.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { restartPods } from './stack-writes.ts';

const pollIntervalMs = 250;

export interface RestartOptions {
  /** When the waiting ends, in milliseconds since the Unix epoch. */
  readonly deadlineMs: number;
  /** Whether the last replica is awaited too. */
  readonly wait: boolean;
  /** Default: all containers of the pods. */
  readonly containers?: ReadonlySet<string> | undefined;
}

/** A replica that has not become ready. The replicas after it were not restarted. */
export interface RestartFailure extends Pick<PodProblem, 'failingContainer'> {
  readonly outcome: 'failed' | 'timedOut';
  readonly message: string;
}

/** If this is false, a restart replaces the pods: their nodes cannot restart them, or the revision is not settled. */
export function canRestartInPlace({ allPods, autoscaler, pods, workload }: LiveService): boolean {
  const { isRolledBack, phase } = serviceState(workload, pods, autoscaler);
  if (workload.kind === 'Job' || isRolledBack || phase === 'failed') return false;
  const active = allPods.filter(isActive);
  const isRestartable = (pod: Pod): boolean =>
    pods.includes(pod) && restartsInPlace(pod) && pod.status?.phase === 'Running' && pod.status.reason === undefined;
  return active.length > 0 && active.every(isRestartable);
}

/** Replaces a service's pods at the pace of an update, or runs its Job again. It does not wait. */
export async function replacePods(context: DeployContext, workload: Workload): Promise<void> {
  if (workload.kind !== 'Job') return await restartPods(context, workload);
  const applied = lastApplied(workload) as ManifestObject | undefined;
  if (applied === undefined)
    throw new Error(`the Job ${workload.metadata.name} has lost its record of the last deploy: deploy the stack again`);
  await removeObject(context, targetOfObject(applied, context.namespace));
  await applyObject(context, applied, { dryRun: false });
}

/** Restarts replicas one at a time. Those that are not ready come first, so that the others serve meanwhile. */
export async function restartInPlace(
  context: DeployContext,
  { pods, workload }: Pick<LiveService, 'pods' | 'workload'>,
  { containers, deadlineMs, wait }: RestartOptions,
): Promise<RestartFailure | undefined> {
  const replicas = pods.filter(isActive).sort((one, other) => Number(isPodReady(one)) - Number(isPodReady(other)));
  // Without a health check, a replica is ready before its program listens.
  const steadyMs =
    workload.kind === 'Job' || workload.kind === 'CronJob' ? 0 : 1_000 * (workload.spec.minReadySeconds ?? 0);
  for (const [index, { metadata }] of replicas.entries()) {
    const path = `/api/v1/namespaces/${context.namespace}/pods/${metadata.name}`;
    const pod = await found<Pod>(context.client, path);
    if (pod === undefined) continue;
    const body = { metadata: { annotations: { [restartRequestAnnotation]: restartRequest(pod, containers) } } };
    await context.client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
    context.terminal.line(`pod/${metadata.name} restarting`);
    const isLast = index === replicas.length - 1;
    if (isLast && !wait) break;
    const failure = await awaitReplica(context, path, { deadlineMs, steadyMs: isLast ? 0 : steadyMs });
    if (failure !== undefined) return failure;
  }
  return undefined;
}

/** Keeps the requests for other containers, which their node may not have seen yet. */
function restartRequest(pod: Pod, containers: RestartOptions['containers']): string {
  return (pod.status?.containerStatuses ?? [])
    .map(({ name, restartCount }) => {
      const isChosen = containers?.has(name) ?? true;
      return `${name}=${isChosen ? restartCount + 1 : requestedRestartCount(pod, name)}`;
    })
    .join(',');
}

async function awaitReplica(
  { client, world }: DeployContext,
  path: string,
  { deadlineMs, steadyMs }: { readonly deadlineMs: number; readonly steadyMs: number },
): Promise<RestartFailure | undefined> {
  for (let readyMs = 0; ; await world.timers.sleep(pollIntervalMs)) {
    const pod = await found<Pod>(client, path);
    // Its replacement starts anew.
    if (pod === undefined || !isActive(pod)) return undefined;
    const isRestarted = !hasPendingRestart(pod);
    const isReady = isRestarted && isPodReady(pod);
    if (isReady && readyMs >= steadyMs) return undefined;
    readyMs = isReady ? readyMs + pollIntervalMs : 0;
    const { isPermanent = false, note, ...failingContainer } = (isRestarted && podProblem(pod)) || {};
    if (!isPermanent && world.clock.wallMs() < deadlineMs) continue;
    const state = isRestarted ? 'is not ready after its restart' : 'has not restarted yet';
    const message = `pod ${pod.metadata.name} ${state}${note === undefined ? '' : `: ${note}`}`;
    return { outcome: isPermanent ? 'failed' : 'timedOut', message, ...failingContainer };
  }
}

function isActive({ metadata, status }: Pod): boolean {
  return metadata.deletionTimestamp === undefined && status?.phase !== 'Failed';
}
