import { type Mutant, mutant } from './mutant.ts';

/** Bugs in the agent, for the cluster simulation. */
export const agentMutants: readonly Mutant[] = [
  mutant('B35', 'an agent keeps the pods that were deleted while it had no session', [
    'node-agent/src/session/node-assignment.ts',
    'podManager.retainOnly(pods, onDisk);',
    'podManager.retainOnly(new Set([...pods, ...podManager.pods().map((pod) => pod.metadata.uid)]), onDisk);',
  ]),
  mutant('B36', 'an agent applies the messages of a server that has not caught up', [
    'node-agent/src/session/node-assignment.ts',
    'this.#held = [];',
    '',
  ]),
  mutant('B37', 'ready pods become unready when their agent restarts', [
    'node-agent/src/pod/adoption.ts',
    "postStart: 'done', ...reportedProbes(reported)",
    "postStart: 'done'",
  ]),
  mutant('B38', 'failed probes are counted across successful ones', [
    'node-agent/src/probe/container-prober.ts',
    'streak.ok === verdict.ok ? streak.count + 1 : 1',
    'streak.count + 1',
  ]),
  mutant('B39', 'a step that failed with an unexpected error is not planned again', [
    'node-agent/src/pod/pod-worker.ts',
    'return ports.world.timers.sleep(errorRetryMs);',
    'return new Promise<void>(() => undefined);',
  ]),
  mutant('B40', 'the restart back-off is reset by a run of less than a second', [
    'node-agent/src/pod-plan/restart-delay.ts',
    'ranMs >= resetAfterMs',
    'ranMs >= resetAfterMs / 1000',
  ]),
  mutant('D35', 'the agent does not send its pod statuses again in a new session', [
    'node-agent/src/session/report-queue.ts',
    'for (const uid of this.#pods.keys()) this.#waiting.add(uid);',
    '',
  ]),
  mutant('D36', 'the agent removes containers of unknown pods before it has the full pod list', [
    'node-agent/src/pod/pod-manager.ts',
    'else if (this.#hasFullList && this.#options',
    'else if (this.#options',
  ]),
  mutant('D37', 'the agent keeps deleted Services in its network table', [
    'node-agent/src/session/network-updates.ts',
    'else services.delete(key);',
    '',
  ]),
  mutant('D38', 'the pod worker sets no timer for the end of a restart backoff', [
    'node-agent/src/pod-plan/run-plan.ts',
    'if (situation.nowMs < progress.dueMs) draft.wakeAt(progress.dueMs);',
    'if (situation.nowMs < progress.dueMs) return;',
  ]),
  mutant('D39', 'a readiness probe stops running after it reaches its failure threshold', [
    'node-agent/src/probe/container-prober.ts',
    'this.#options.onReport({ readiness: false, ...report });\n      return true;',
    'this.#options.onReport({ readiness: false, ...report });\n      return false;',
  ]),
  mutant('D40', 'a deleted pod stays in the checkpoint of the agent', [
    'node-agent/src/session/node-assignment.ts',
    "checkpoint.delete('pods', payload.value.uid);",
    '',
  ]),
  mutant('P1', 'an agent does not report its pods again in a new session', [
    'node-agent/src/session/report-queue.ts',
    'for (const uid of this.#pods.keys()) this.#waiting.add(uid);',
    '',
  ]),
  mutant('P11', 'a node keeps the endpoints of nodes that it cannot reach', [
    'node-agent/src/network/endpoint-choice.ts',
    'if (reach.unreachableNodes.has(nodeName)) return false;',
    '',
  ]),
  mutant('P12', 'an unreachable node is never probed again', [
    'node-agent/src/overlay/reach-tracker.ts',
    'if (isDue && !probed.has(name))',
    'if (false)',
  ]),
];
