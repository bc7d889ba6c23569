import { type Mutant, plantedMutant as mutant } from './mutant.ts';

const store: readonly Mutant[] = [
  mutant(
    'B1',
    'watches skip the changes that a follower receives in a snapshot',
    'store/src/embedded/replica.ts',
    'this.watches.catchUpAll();',
    '',
  ),
  mutant(
    'B2',
    'a write that may still be committed is reported as not applied when the leader is lost',
    'store/src/embedded/proposer.ts',
    "if (pending.rejections === pending.attempts) this.#fail(pending, 'unavailable'",
    "this.#fail(pending, 'unavailable'",
  ),
  mutant(
    'B3',
    'a linearizable read does not wait for the last committed entry',
    'store/src/embedded/read-barrier.ts',
    'appliedIndex() >= index',
    'appliedIndex() >= index - 1',
  ),
  mutant(
    'B4',
    'a watch that starts at the current revision misses that revision',
    'store/src/watch/watch-hub.ts',
    'this.#closed || next <=',
    'this.#closed || next <',
  ),
  mutant(
    'B5',
    'a server whose first write fails for lack of a leader never writes again',
    'store/src/embedded/proposer.ts',
    'this.#opening = undefined;',
    'if (this.#session !== 0) this.#opening = undefined;',
  ),
];

const registry: readonly Mutant[] = [
  mutant(
    'B6',
    'the cache keeps objects that were deleted before a relist',
    'registry/src/cache/object-cache.ts',
    'if (!present.has(',
    'if (!this.#synced && !present.has(',
  ),
  mutant(
    'B7',
    "a write is rejected on the basis of a follower's stale state",
    'registry/src/write/guarded-write.ts',
    "verdict.kind !== 'reject' && verdict.kind !== 'keep'",
    "verdict.kind !== 'keep'",
  ),
  mutant(
    'B8',
    'the writes of a deposed leader are not fenced',
    'registry/src/write/guarded-write.ts',
    '{ fence: context.fence }',
    '{}',
  ),
  mutant(
    'B9',
    'concurrent evictions exceed a disruption budget',
    'registry/src/write/evict-pod.ts',
    'disruptionsAllowed: disruptionsAllowed - 1',
    'disruptionsAllowed',
  ),
  mutant(
    'B10',
    'an object can be created in a namespace that was deleted after the admission check',
    'registry/src/admission/namespace-lifecycle.ts',
    "additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });",
    '',
  ),
  mutant(
    'B11',
    'two servers can allocate the same pod CIDR, cluster IP or node port',
    'registry/src/transaction/allocation-pool.ts',
    "is: '=', version: 0",
    "is: '<', version: 2",
  ),
  mutant(
    'B12',
    'writes through different servers exceed a quota',
    'registry/src/admission/resource-quotas.ts',
    "is: '=', revision: kv.modRevision",
    "is: '>', revision: kv.modRevision - 1",
  ),
];

const tracker = 'scheduler/src/session/pod-tracker.ts';
const scheduler: readonly Mutant[] = [
  mutant(
    'B13',
    'a pod whose binding failed is not scheduled again',
    'control-plane/src/scheduling/session-step.ts',
    'session.release(change.uid);',
    '',
  ),
  mutant(
    'B14',
    'finished pods keep their share of the capacity of a node',
    tracker,
    "if (phase === 'over') return false;",
    "if (phase === 'over' && !isSet(nodeName)) return false;",
  ),
  mutant(
    'B15',
    'a pod that requests exactly the free capacity of a node does not fit',
    'scheduler/src/rule/filter/node-resources-fit.ts',
    ') < (amounts[at] as number)',
    ') <= (amounts[at] as number)',
  ),
];

const controllers: readonly Mutant[] = [
  mutant(
    'B16',
    'a rolling update counts a ReplicaSet whose status is stale',
    'controllers/src/deployment/rolling-update.ts',
    '!allSets(state).every(isObserved)',
    '!allSets(state).some(isObserved)',
  ),
  mutant(
    'B17',
    'a ReplicaSet is not reconciled when a pod has been ready for minReadySeconds',
    'controllers/src/replica-set/pod-counts.ts',
    'changesInMs = Math.min(changesInMs, availableIn);',
    ';',
  ),
  mutant(
    'B18',
    'a StatefulSet update counts a terminating pod as available',
    'controllers/src/stateful-set/stateful-set-controller.ts',
    'isServing && !isDeleting(pod)',
    'isServing',
  ),
  mutant(
    'B19',
    'an ordered StatefulSet scales down from the lowest surplus ordinal',
    'controllers/src/stateful-set/stateful-set-controller.ts',
    'ordinal >= end).toReversed()',
    'ordinal >= end)',
  ),
  mutant(
    'B20',
    'a DaemonSet starts a pod while the old pod on the node is still terminating',
    'controllers/src/daemon-set/daemon-set-controller.ts',
    'shouldRun && (surges || !hasLeftoverPod)',
    'shouldRun',
  ),
  mutant(
    'B21',
    'a Job loses the count of a pod whose finalizer was removed by an interrupted plan',
    'controllers/src/job/job-tally.ts',
    '(isTracked(pod) || noted.has(pod.metadata.uid))',
    'isTracked(pod)',
  ),
  mutant(
    'B22',
    'a terminating pod stays a ready endpoint',
    'controllers/src/endpoints/endpoint-slice-controller.ts',
    '(serving && !terminating)',
    'serving',
  ),
  mutant(
    'B23',
    'the garbage collector takes a new object with the same name for the owner',
    'controllers/src/garbage-collector/owner-resolver.ts',
    'object?.metadata.uid === owner.uid',
    'object !== undefined',
  ),
  mutant(
    'B24',
    'a terminating namespace is reconciled only for changes of its pods',
    'controllers/src/namespace/namespace-controller.ts',
    'resource: everyKind, keys: terminatingNamespace',
    "resource: 'pods', keys: terminatingNamespace",
  ),
  mutant(
    'B25',
    'a deleted claim is removed while a terminating pod still uses it',
    'controllers/src/volume/claim-controller.ts',
    ".find(({ spec }) => (spec.nodeName ?? '') !== '')",
    ".find((pod) => (pod.spec.nodeName ?? '') !== '' && !isDeleting(pod))",
  ),
  mutant(
    'B26',
    'a disruption budget counts terminating pods as healthy',
    'controllers/src/disruption/disruption-budget-controller.ts',
    'isReady(pod) && !isDeleting(pod) &&',
    'isReady(pod) &&',
  ),
  mutant(
    'B27',
    'a new leader declares nodes lost before they can report',
    'controllers/src/node-lifecycle/node-liveness.ts',
    'now.observingSinceMonotonicMs + settings.newLeaderGraceMs',
    'now.observingSinceMonotonicMs',
  ),
  mutant(
    'B28',
    'the pod of a lost node is removed although it may still write to its volume',
    'controllers/src/pod-garbage-collector.ts',
    'Number.POSITIVE_INFINITY || usesExclusiveClaim(pod, view)',
    'Number.POSITIVE_INFINITY',
  ),
];

const loop = 'control-plane/src/loops/control-loop.ts';
const statusWriter = 'control-plane/src/gateway/pod-status-writer.ts';
const controlPlane: readonly Mutant[] = [
  mutant(
    'B29',
    'a loop retries a write with an unknown outcome before its cache has caught up',
    loop,
    'await this.#leadership.catchUp();',
    '',
  ),
  mutant(
    'B30',
    'a loop ignores the keys of the previous version of a changed object',
    loop,
    'if (before !== undefined) this.#wake(',
    'if (before !== undefined && after === undefined) this.#wake(',
  ),
  mutant(
    'B31',
    'of two delays of a key, the longer one applies',
    'control-plane/src/loops/work-queue.ts',
    'earlier.dueMs <= dueMs',
    'earlier.dueMs >= dueMs',
  ),
  mutant(
    'B32',
    'a pod status is not written again after a transient error',
    statusWriter,
    'if (!mayRetry(error)) break;',
    'if (!mayRetry(error) || !entry.isWaiting) break;',
  ),
  mutant(
    'B33',
    'a late report is applied to a new pod with the same name',
    statusWriter,
    'pod.metadata.uid === report.uid && ',
    '',
  ),
  mutant(
    'B34',
    'an agent keeps a pod that was replaced by a pod with the same name',
    'control-plane/src/gateway/node-assignment.ts',
    'sent.pod.metadata.uid !== pod?.metadata.uid',
    'pod === undefined',
  ),
];

const agent: readonly Mutant[] = [
  mutant(
    'B35',
    'an agent keeps the pods that were deleted while it had no session',
    'node-agent/src/session/node-assignment.ts',
    'podManager.retainOnly(pods, onDisk);',
    'podManager.retainOnly(new Set([...pods, ...podManager.pods().map((pod) => pod.metadata.uid)]), onDisk);',
  ),
  mutant(
    'B36',
    'an agent applies the messages of a server that has not caught up',
    'node-agent/src/session/node-assignment.ts',
    'this.#held = [];',
    '',
  ),
  mutant(
    'B37',
    'ready pods become unready when their agent restarts',
    'node-agent/src/pod/adoption.ts',
    "postStart: 'done', ...reportedProbes(reported)",
    "postStart: 'done'",
  ),
  mutant(
    'B38',
    'failed probes are counted across successful ones',
    'node-agent/src/probe/container-prober.ts',
    'streak.ok === verdict.ok ? streak.count + 1 : 1',
    'streak.count + 1',
  ),
  mutant(
    'B39',
    'a step that failed with an unexpected error is not planned again',
    'node-agent/src/pod/pod-worker.ts',
    'return ports.world.timers.sleep(errorRetryMs);',
    'return new Promise<void>(() => undefined);',
  ),
  mutant(
    'B40',
    'the restart back-off is reset by a run of less than a second',
    'node-agent/src/pod-plan/restart-delay.ts',
    'ranMs >= resetAfterMs',
    'ranMs >= resetAfterMs / 1000',
  ),
];

/** Bugs that were written without knowledge of the simulation's workloads, faults and invariants. */
export const blindMutants: readonly Mutant[] = [
  ...store,
  ...registry,
  ...scheduler,
  ...controllers,
  ...controlPlane,
  ...agent,
];
