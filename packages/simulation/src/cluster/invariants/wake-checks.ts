import { holdSecondsMax } from '@berth/api/autoscaling';
import type { Cluster } from '../hosts/cluster.ts';
import { sleeperName } from '../scenario/scenario.ts';
import type { Observer } from './observer.ts';
import { isActive, isReady, sleeperReplicas } from './stored-state.ts';

/** Shorter than the interval at which an autoscaler is evaluated anyway. */
const wakeMs = 2_000;
/** By then, a proxy has reported a request, or the leader has missed the proxy. */
const noticedMs = 15_000;

/** Checks that a held request leads to a replica, and that an open one keeps it. */
export function startWakeChecks(cluster: Cluster, observer: Observer): Disposable {
  const checks = new DisposableStack();
  const { scenario, virtual } = cluster.environment;
  if (!scenario.steps.some((step) => 'change' in step && step.change.kind === 'request')) return checks;
  const { fail, faults, state } = observer;
  let replicas = 0;
  let changedMs = 0;
  let readyMs: number | undefined;
  const follow = (): void => {
    const before = replicas;
    replicas = sleeperReplicas(state) ?? 0;
    if (replicas !== before) changedMs = virtual.nowMs;
    readyMs = state.podsOf(sleeperName).some((pod) => isActive(pod) && isReady(pod))
      ? (readyMs ?? virtual.nowMs)
      : undefined;
    if (before === 0 || replicas > 0 || observer.objects.isTearingDown) return;
    for (const { host, proxy } of cluster.nodes)
      for (const { arrivedMs, openMs, servedMs = virtual.nowMs } of proxy.requests)
        if (virtual.nowMs - arrivedMs > noticedMs && virtual.nowMs <= servedMs + openMs)
          fail(25, `the workload fell asleep while ${host.name} had an open request`);
  };
  const checkHeld = (): void => {
    for (const { host, proxy } of cluster.nodes)
      for (const request of [...proxy.requests].filter(({ servedMs }) => servedMs === undefined)) {
        const sinceMs = (ms: number): number => virtual.nowMs - Math.max(request.arrivedMs, ms);
        if (sinceMs(0) > holdSecondsMax * 1_000) proxy.requests.delete(request);
        if (!faults.isQuiet([host.name]) || observer.objects.isTearingDown) continue;
        if (replicas === 0 && sinceMs(changedMs) > wakeMs)
          fail(25, `${host.name} has held a request for ${wakeMs / 1000} s, and the workload has no replica`);
        if (readyMs !== undefined && sinceMs(readyMs) > wakeMs)
          fail(25, `${host.name} holds a request, although a pod is ready`);
      }
  };
  checks.use(observer.onCommit(follow));
  checks.use(virtual.timers.every(100, checkHeld));
  return checks;
}
