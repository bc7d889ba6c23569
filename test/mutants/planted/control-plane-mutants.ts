import { type Mutant, mutant } from './mutant.ts';

/** Bugs in the control loops, the gateway and the sessions, for the cluster simulation. */
export const controlPlaneMutants: readonly Mutant[] = [
  mutant('B29', 'a loop retries a write with an unknown outcome before its cache has caught up', [
    'control-plane/src/loops/control-loop.ts',
    'await this.#leadership.catchUp();',
    '',
  ]),
  mutant('B30', 'a loop ignores the keys of the previous version of a changed object', [
    'control-plane/src/loops/control-loop.ts',
    'const old = before && keys(',
    'const old = after ? undefined : before && keys(',
  ]),
  mutant('B31', 'of two delays of a key, the longer one applies', [
    'control-plane/src/loops/work-queue.ts',
    'earlier.dueMs <= dueMs',
    'earlier.dueMs >= dueMs',
  ]),
  mutant('B32', 'a pod status is not written again after a transient error', [
    'control-plane/src/gateway/pod-status-writer.ts',
    'if (!mayRetry(error)) break;',
    'if (!mayRetry(error) || !entry.isWaiting) break;',
  ]),
  mutant('B33', 'a late report is applied to a new pod with the same name', [
    'control-plane/src/gateway/pod-status-writer.ts',
    'pod.metadata.uid === report.uid && ',
    '',
  ]),
  mutant('B34', 'an agent keeps a pod that was replaced by a pod with the same name', [
    'control-plane/src/gateway/node-assignment.ts',
    'sent.pod.metadata.uid !== pod?.metadata.uid',
    'pod === undefined',
  ]),
  mutant('C1', 'a server that is cut off from the other servers keeps its agents', [
    'control-plane/src/composition/gateway-core.ts',
    'impairment: () => contact.impairment,',
    '',
  ]),
  mutant('D29', 'the work queue drops a key that is added while it is being processed', [
    'control-plane/src/loops/work-queue.ts',
    'if (this.#working.has(key) || this.#throttled.has(key)) {\n      this.#dirty.add(key);',
    'if (this.#working.has(key) || this.#throttled.has(key)) {\n      if (this.#throttled.has(key)) this.#dirty.add(key);',
  ]),
  mutant('D30', 'a control loop retries a write with an unknown outcome before its cache has caught up', [
    'control-plane/src/loops/control-loop.ts',
    "await this.#leadership.catchUp();\n        return 'unknown';",
    "\n        return 'unknown';",
  ]),
  mutant('D31', 'the gateway declares a session synced before its cache has reached the confirmed revision', [
    'control-plane/src/gateway/agent-gateway.ts',
    'await cache.waitFor(revision, session.ended);',
    '',
  ]),
  mutant('D32', 'the end of a replaced session removes the new session of the node', [
    'control-plane/src/gateway/agent-gateway.ts',
    'if (isReplaced) return;',
    '',
  ]),
  mutant('D33', 'a pod status is not written again after a transient error', [
    'control-plane/src/gateway/pod-status-writer.ts',
    'if (!mayRetry(error)) break;\n        entry.isWaiting = true;',
    'if (!mayRetry(error)) break;\n        ',
  ]),
  mutant('D34', 'a pod that is marked lost after its agent has reconnected is not reported again', [
    'control-plane/src/gateway/agent-gateway.ts',
    '!isMarkedLost(after) || isMarkedLost(before)) return;',
    'isMarkedLost(after) || !isMarkedLost(before)) return;',
  ]),
  mutant('P3', 'the gateway does not send a changed Secret', [
    'control-plane/src/gateway/node-assignment.ts',
    'if (object === config.sent) return [];',
    'if (object === config.sent || (object !== undefined && config.sent !== undefined)) return [];',
  ]),
  mutant('P4', 'the gateway does not tell an agent to drop a Secret that its pods no longer use', [
    'control-plane/src/gateway/node-assignment.ts',
    'if (config.sent === undefined) return messages;',
    'return messages;',
  ]),
  mutant('P5', 'the leader keeps the sessions of a server that it has lost', [
    'control-plane/src/cluster/server-service.ts',
    'directory.lose(serverName);',
    '',
  ]),
  mutant('P6', 'a follower does not report its existing sessions to a new leader', [
    'control-plane/src/cluster/session-reporter.ts',
    'whole ? gateway.sessions() : changes;',
    'changes;',
  ]),
];
