import { type Mutant, mutant } from './mutant.ts';

/** Bugs in the controllers, for the cluster simulation. */
export const controllerMutants: readonly Mutant[] = [
  mutant('B16', 'a rolling update counts a ReplicaSet whose status is stale', [
    'controllers/src/deployment/rolling-update.ts',
    '!allSets(state).every(isObserved)',
    '!allSets(state).some(isObserved)',
  ]),
  mutant('B17', 'a ReplicaSet is not reconciled when a pod has been ready for minReadySeconds', [
    'controllers/src/replica-set/pod-counts.ts',
    'changesInMs = Math.min(changesInMs, availableIn);',
    ';',
  ]),
  mutant('B18', 'a StatefulSet update counts a terminating pod as available', [
    'controllers/src/rollout/set-rollout.ts',
    'inMs === 0 && !isDeleting(pod)',
    'inMs === 0',
  ]),
  mutant('B19', 'an ordered StatefulSet scales down from the lowest surplus ordinal', [
    'controllers/src/stateful-set/stateful-set-controller.ts',
    'ordinal >= end).toReversed()',
    'ordinal >= end)',
  ]),
  mutant('B20', 'a DaemonSet starts a pod while the old pod on the node is still terminating', [
    'controllers/src/daemon-set/daemon-set-controller.ts',
    'shouldRun && (surges || !hasLeftoverPod)',
    'shouldRun',
  ]),
  mutant('B21', 'a Job loses the count of a pod whose finalizer was removed by an interrupted plan', [
    'controllers/src/job/job-tally.ts',
    '(isTracked(pod) || noted.has(pod.metadata.uid))',
    'isTracked(pod)',
  ]),
  mutant('B22', 'a terminating pod stays a ready endpoint', [
    'controllers/src/endpoints/endpoint-slice-controller.ts',
    '(serving && !terminating)',
    'serving',
  ]),
  mutant('B23', 'the garbage collector takes a new object with the same name for the owner', [
    'controllers/src/garbage-collector/owner-resolver.ts',
    'object?.metadata.uid === owner.uid',
    'object !== undefined',
  ]),
  mutant('B24', 'a terminating namespace is reconciled only for changes of its pods', [
    'controllers/src/namespace/namespace-controller.ts',
    'resource: everyKind, keys: terminatingNamespace',
    "resource: 'pods', keys: terminatingNamespace",
  ]),
  mutant('B25', 'a deleted claim is removed while a terminating pod still uses it', [
    'controllers/src/volume/claim-controller.ts',
    ".find(({ spec }) => (spec.nodeName ?? '') !== '')",
    ".find((pod) => (pod.spec.nodeName ?? '') !== '' && !isDeleting(pod))",
  ]),
  mutant('B26', 'a disruption budget counts terminating pods as healthy', [
    'api/src/rollout/serving-revisions.ts',
    'isReady && pod.metadata.deletionTimestamp === undefined',
    'isReady',
  ]),
  mutant('B27', 'a new leader declares nodes lost before they can report', [
    'controllers/src/node-lifecycle/node-liveness.ts',
    'now.observingSinceMonotonicMs + settings.newLeaderGraceMs',
    'now.observingSinceMonotonicMs',
  ]),
  mutant('B28', 'the pod of a lost node is removed although it may still write to its volume', [
    'controllers/src/pod-garbage-collector.ts',
    'Number.POSITIVE_INFINITY || usesExclusiveClaim(pod, view)',
    'Number.POSITIVE_INFINITY',
  ]),
  mutant('C2', 'tolerations keep running during an outage of all nodes', [
    'controllers/src/node-lifecycle/node-lifecycle-controller.ts',
    'heldMs || outageDelayMs(view, now, settings.newLeaderGraceMs) || evictionDelayMs(name, toleratedMs, view, now)',
    'outageDelayMs(view, now, settings.newLeaderGraceMs)',
  ]),
  {
    id: 'C3',
    bug: 'running pods leave their Services when their nodes lose the servers',
    expected: 'search',
    patches: [
      {
        file: 'controllers/src/endpoints/service-pods.ts',
        find: 'pods.some(isReady) ? isReady : (pod) => wasReadyWhenDisconnected(pod) || isUnhealthy(pod)',
        replace: 'isReady',
      },
      {
        file: 'controllers/src/node-lifecycle/pod-marking.ts',
        find: 'isCommonOutage ? outageDelayMs(view, now, outageRecoveryMs) : 0',
        replace: '0',
      },
    ],
  },
  mutant('C4', 'a changed retention policy misses the claims that have no pod', [
    'controllers/src/stateful-set/stateful-claims.ts',
    'if (ordinal === undefined || isDeleting(claim)) return [];',
    'if (ordinal === undefined || isDeleting(claim) || useOf(ordinal).pod === undefined) return [];',
  ]),
  mutant('C5', 'a Recreate rollout waits for the pods of a lost node', [
    'controllers/src/deployment/recreation.ts',
    "presences.every(({ kind }) => kind === 'lost')",
    'presences.length === 0',
  ]),
  mutant('C6', 'a ReplicaSet over its quota retries without a back-off', [
    'controllers/src/replica-set/replica-set-status.ts',
    'if (findCondition(conditions, failureCondition)?.reason === reason) return conditions;',
    '',
  ]),
  mutant('D17', 'a ReplicaSet is not requeued for the end of the wait for a disconnected pod', [
    'controllers/src/replica-set/pod-counts.ts',
    "if (presence.kind === 'waited-for') changesInMs = Math.min(changesInMs, presence.remainingMs);",
    '',
  ]),
  mutant('D18', 'a rolling update spends the whole unavailability budget on each old ReplicaSet', [
    'controllers/src/deployment/rolling-update.ts',
    '?? 0),\n    );\n    if (cut <= 0) continue;\n    sizes.set(replicaSet.metadata.name, size - cut);\n    left -= cut;',
    '?? 0),\n    );\n    if (cut <= 0) continue;\n    sizes.set(replicaSet.metadata.name, size - cut);\n    ',
  ]),
  mutant('D19', 'a StatefulSet counts a terminating pod as available while it is still ready', [
    'controllers/src/rollout/set-rollout.ts',
    'isAvailable: inMs === 0 && !isDeleting(pod)',
    'isAvailable: inMs === 0',
  ]),
  mutant('D20', 'a DaemonSet update does not count nodes without a pod as unavailable', [
    'controllers/src/daemon-set/daemon-set-controller.ts',
    'const unavailable = wanted.length - single.filter',
    'const unavailable = single.length - single.filter',
  ]),
  mutant('D21', 'a Job removes the finalizers of finished pods before it records them in its status', [
    'controllers/src/job/job-controller.ts',
    'return [...statusWrites(jobs, job, statusWithUncountedPods(job, { ...tally, ended })), ...tracked.map(untracked)];',
    'return [...tracked.map(untracked), ...statusWrites(jobs, job, statusWithUncountedPods(job, { ...tally, ended }))];',
  ]),
  mutant('D22', 'a disruption budget counts terminating pods as healthy', [
    'controllers/src/disruption/disruption-budget-controller.ts',
    'servingPods(selected,',
    'servingPods(selected.map((pod) => ({ ...pod, metadata: { ...pod.metadata, deletionTimestamp: undefined } })),',
  ]),
  mutant('D23', 'the usage of a quota keeps its last value when no counted object is left', [
    'controllers/src/resource-quota.ts',
    "amount === undefined ? '0' : formatQuantity(amount)",
    "amount === undefined ? (quota.status?.used?.[name] ?? '0') : formatQuantity(amount)",
  ]),
  mutant('D24', 'a terminating namespace is not reconciled when a terminating object in it is removed', [
    'controllers/src/namespace/namespace-controller.ts',
    'if (metadata.namespace === undefined) return [];',
    'if (metadata.namespace === undefined || metadata.deletionTimestamp !== undefined) return [];',
  ]),
  mutant('D25', 'an owner in foreground deletion is not reconciled when its dependents are removed', [
    'controllers/src/garbage-collector/garbage-collector.ts',
    'return [...self, ...below, ...above];',
    'return isPresent ? [...self, ...below, ...above] : below;',
  ]),
  mutant('D26', 'a disconnected node is not checked again when its grace period ends', [
    'controllers/src/node-lifecycle/node-lifecycle-controller.ts',
    "if (liveness.kind === 'silent') return liveness.lostInMs;",
    '',
  ]),
  mutant('D27', 'one unready pod removes the ready pods of a Service from its endpoints', [
    'controllers/src/endpoints/service-pods.ts',
    'pods.some(isReady) ? isReady',
    'pods.every(isReady) ? isReady',
  ]),
  mutant('D28', 'a terminating claim is not reconciled when the pod that uses it is removed', [
    'controllers/src/volume/claim-controller.ts',
    "(isDeleting(claim) || claim.status?.phase !== 'Bound')",
    "claim.status?.phase !== 'Bound'",
  ]),
];
