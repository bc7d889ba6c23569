import {
  isFinalPhase,
  isStopped,
  resources,
  startDependencies,
  stoppedAnnotation,
  stoppedByRestore,
  waitsForWorkloads,
} from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { hasAutoRollback, workloadMarksPatch } from '@berth/api/rollout';
import { pathOf } from '@berth/client/basics';
import type { Workload } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { podProblem } from '../cluster/pod-problem.ts';
import { runResult } from '../cluster/schedule-state.ts';
import { serviceState } from '../cluster/service-state.ts';
import { beginRemoval, resourceOf } from '../cluster/stack-objects.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { patchWorkload } from '../releases/stack-writes.ts';
import { missingStack, resolveService, servingTemplate } from './service-lookup.ts';

const pollIntervalMs = 250;
/** A longer wait names its cause. */
const silentWaitMs = 15_000;

type Services = ReadonlyMap<string, LiveService>;

/**
 * Stops the named services, or all, and waits until their pods are gone. A service stops after those that depend on it.
 * No pod template changes, so the revision that serves stays the same.
 */
export async function stopServices(
  context: DeployContext,
  names: readonly string[],
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<void> {
  const deadlineMs = context.world.clock.wallMs() + timeoutMs;
  const all = await liveServices(context);
  const chosen = chosenNames(context, all, names);
  for (let left = withDependencies(all, chosen).filter((name) => chosen.includes(name)); left.length > 0;) {
    const needed = left.flatMap((name, index) =>
      withDependencies(all, [name]).filter((each) => left.slice(0, index).includes(each)),
    );
    const live = await liveServices(context);
    const turn = left.filter((name) => !needed.includes(name)).flatMap((name) => live.get(name) ?? []);
    const stopping = turn.filter(({ workload }) => !hasFinished(workload));
    for (const service of stopping) await stop(context, service);
    await awaitEach(context, stopping.map(nameOf), { deadlineMs, state: 'stopped', obstacleOf: remainingPod });
    left = left.filter((name) => needed.includes(name));
  }
}

/** Without automatic rollback, only its running pods make an earlier revision the one that serves. */
function losesServingRevision({ pods, serving, workload }: LiveService): boolean {
  if (workload.kind === 'CronJob' || hasAutoRollback(workload) || pods.every(waitsForWorkloads)) return false;
  return serving?.pods.some((pod) => !pods.includes(pod)) === true;
}

async function stop(context: DeployContext, service: LiveService): Promise<void> {
  const { client, namespace, terminal } = context;
  const { workload } = service;
  if (losesServingRevision(service))
    terminal.error(
      `Warning: the update of ${nameOf(service)} has not finished, and a start runs only the new version; \`berth stack rollback\` starts the earlier one`,
    );
  const annotations = { ...workloadMarksPatch({ isSleeping: false }), [stoppedAnnotation]: String(sizeOf(workload)) };
  if (!isStopped(workload))
    await patchWorkload(context, workload, '', { metadata: { annotations }, spec: sizedSpec(workload, 0) });
  if (workload.kind !== 'CronJob') return;
  // A run may have begun just before the patch.
  const { runs = [] } = (await liveServices(context)).get(workload.metadata.name ?? '') ?? {};
  for (const { metadata } of runs.filter((each) => runResult(each) === 'running'))
    await beginRemoval(client, pathOf(resourceOf(resources.jobs), namespace, metadata.name), {
      propagationPolicy: 'Background',
    });
}

/**
 * Starts the named services, or all, and their dependencies, if they are stopped. The controllers keep the start order.
 * Unless `wait` is false, it rejects if one of them does not become ready.
 */
export async function startServices(
  context: DeployContext,
  names: readonly string[],
  { timeoutMs, wait }: { readonly timeoutMs: number; readonly wait: boolean },
): Promise<void> {
  const all = await liveServices(context);
  const chosen = withDependencies(all, chosenNames(context, all, names)).flatMap((name) => all.get(name) ?? []);
  const started: string[] = [];
  for (const service of chosen.filter(({ workload }) => !hasFinished(workload))) {
    const { autoscaler, workload } = service;
    const name = nameOf(service);
    const mark = isStopped(workload) ? workload.metadata.annotations?.[stoppedAnnotation] : undefined;
    if (mark === stoppedByRestore) {
      const message = `${name} stays stopped, because it is newer than the restored data; \`berth stack deploy\` starts it`;
      if (names.length > 0) throw new Error(message);
      context.terminal.error(`Warning: ${message}`);
      continue;
    }
    // It may still be starting after an earlier command.
    if (mark !== undefined || (!service.allPods.some(isPodReady) && unreadiness(service) !== undefined))
      started.push(name);
    if (mark === undefined) continue;
    const isSleeping = mark === '0' && autoscaler?.spec.minReplicas === 0;
    const annotations = { ...workloadMarksPatch({ isSleeping }), [stoppedAnnotation]: null };
    await patchWorkload(context, workload, '', { metadata: { annotations }, spec: sizedSpec(workload, Number(mark)) });
    context.terminal.line(`${name} starting`);
  }
  const deadlineMs = context.world.clock.wallMs() + timeoutMs;
  if (wait) await awaitEach(context, started, { deadlineMs, state: 'ready', obstacleOf: unreadiness });
}

function chosenNames(context: DeployContext, all: Services, names: readonly string[]): readonly string[] {
  if (all.size === 0) throw missingStack(context);
  if (names.length === 0) return [...all.keys()];
  const services = names.map((name) => resolveService(context, all, name));
  const containers = services.map(({ container }) => container.name);
  const member = services.find(({ live }) => !containers.includes(nameOf(live)));
  if (member !== undefined)
    throw new Error(
      `${member.container.name} shares the network of ${nameOf(member.live)}, and stops and starts only with it; name that service`,
    );
  return services.map(({ live }) => nameOf(live));
}

/** In start order. */
function withDependencies(all: Services, names: readonly string[], seen = new Set<string>()): readonly string[] {
  return names.flatMap((name) => {
    const service = all.get(name);
    if (service === undefined || seen.has(name)) return [];
    seen.add(name);
    const needed = startDependencies(servingTemplate(service)).map((each) => each.name);
    return [...withDependencies(all, needed, seen), name];
  });
}

function nameOf({ workload }: LiveService): string {
  return workload.metadata.name ?? '';
}

function hasFinished(workload: Workload): boolean {
  return workload.kind === 'Job' && runResult(workload) !== 'running';
}

function sizeOf({ kind, spec }: Workload): number {
  return (kind === 'Deployment' ? spec.replicas : kind === 'Job' ? spec.parallelism : 1) ?? 1;
}

function sizedSpec({ kind }: Workload, size: number): object {
  return {
    Deployment: { replicas: size },
    Job: { parallelism: size },
    CronJob: { suspend: size === 0 },
    DaemonSet: {},
  }[kind];
}

interface Obstacle {
  readonly note: string;
  readonly isPermanent?: boolean;
}

function remainingPod({ allPods }: LiveService): Obstacle | undefined {
  const pod = allPods.find(({ status }) => !isFinalPhase(status?.phase));
  return pod && { note: `its pod ${pod.metadata.name} has not terminated; see \`berth status\`` };
}

/** Counts the replicas of any revision, because after a failed release, the one that serves is not that of the spec. */
function unreadiness({ allPods, workload }: LiveService): Obstacle | undefined {
  if (workload.kind === 'Job' || workload.kind === 'CronJob') {
    const { note, phase } = serviceState(workload, allPods);
    return phase === 'ready' ? undefined : { note, isPermanent: phase === 'failed' };
  }
  const { kind, metadata, status } = workload;
  const pods = allPods.filter(
    (pod) => pod.metadata.deletionTimestamp === undefined && !isFinalPhase(pod.status?.phase),
  );
  const [wanted = 0, available = 0] =
    kind === 'DaemonSet'
      ? [status?.desiredNumberScheduled, status?.numberAvailable]
      : [sizeOf(workload), status?.availableReplicas];
  const ready = Math.min(available, pods.filter(isPodReady).length);
  if ((status?.observedGeneration ?? 0) >= (metadata.generation ?? 0) && ready >= wanted) return undefined;
  return pods.flatMap((pod) => podProblem(pod) ?? [])[0] ?? { note: `${ready}/${wanted} ready` };
}

interface Awaited {
  readonly deadlineMs: number;
  readonly state: string;
  obstacleOf(service: LiveService): Obstacle | undefined;
}

async function awaitEach(
  context: DeployContext,
  names: readonly string[],
  { deadlineMs, obstacleOf, state }: Awaited,
): Promise<void> {
  const { clock, timers } = context.world;
  const explainAtMs = clock.wallMs() + silentWaitMs;
  const explained = new Map<string, string>();
  for (const left = new Set(names); left.size > 0;) {
    const live = await liveServices(context);
    for (const name of left) {
      const service = live.get(name);
      const obstacle = service ? obstacleOf(service) : { note: 'it was deleted', isPermanent: true };
      if (obstacle === undefined) {
        left.delete(name);
        context.terminal.line(`${name} ${state}`);
      } else if (obstacle.isPermanent || clock.wallMs() >= deadlineMs)
        throw new Error(`${name} is not ${state}: ${obstacle.note}`);
      else if (clock.wallMs() >= explainAtMs && explained.get(name) !== obstacle.note) {
        explained.set(name, obstacle.note);
        context.terminal.error(`waiting: ${name} is not ${state} yet: ${obstacle.note}`);
      }
    }
    if (left.size > 0) await timers.sleep(pollIntervalMs);
  }
}
