/** The mutants that change no behaviour: by file, the name that `npm run test:mutants` prints, and the reason. */
export const equivalentMutants: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'node-agent/src/image/listed-images.ts': {
    "holdersFor: sender === 'administrator' -> false": 'An administrator has no bases.',
  },
  'stack/src/releases/safe-reverts.ts': {
    "revertObstacles: service.workload.kind !== 'CronJob' -> true": 'Narrows the type.',
  },
  'stack/src/traffic/traffic-verdict.ts': {
    'hasRisen: chanceOf(before, { errors, successes }) < rise.chanceMax -> <=': 'The chance is a rounded sum.',
  },
  'registry/src/admission/namespace-seal.ts': {
    'sealMarks: stored.length === 0 -> false': 'Saves a copy: empty annotations are not stored.',
    'sealedContents: obstacleOf(draft, request, []) === undefined -> false': 'Saves the read of the namespace.',
    'sealedContents: kv -> true': 'Narrows the type: an object cannot be written without its namespace.',
    'obstacleOf: spec -> true': 'Narrows the type: a valid template has a spec.',
  },
  'controllers/src/stack-copy.ts': {
    'stackCopyController: ownerOf(snapshot) -> true': 'A further run plans nothing.',
    'namespaceCreation: source === undefined -> false': 'Narrows the type: a namespace outlasts its objects.',
  },
  'stack/src/releases/host-verdicts.ts': {
    'hostRoutes: !backend -> false': 'Narrows the type: without a backend, there is no port.',
  },
  'compose/src/convert/update-order.ts': {
    "isSingle: workload.kind === 'Deployment' -> true": 'Narrows the type.',
    'withUpdateOrder: handsOver -> false': 'A volume that is handed over is an obstacle too, unless replicas share it.',
  },
  'node-agent/src/backup/host-directories.ts': {
    "replace: !(await holder.removeEmptyDirectory(name).catch(ignoring('ENOTDIR'))) -> true":
      '`setAside` does nothing if the name is free.',

    'open: directory === undefined -> false':
      'Only a concurrent removal reaches it, and the step then fails either way.',
  },
  'node-agent/src/volume/file-system/file-system-journal.ts': {
    'recover: Math.floor -> ceil': 'Only whole seconds of this time are stored.',
    'begin: isOwn(target) -> true': 'Narrows the type: only old data can be another kind of target.',
  },
  'node-agent/src/volume/file-system/conversion-runner.ts': {
    'assign: this.#assigned.length === 0 -> true': 'The cleanup then waits for the task, and finds nothing to do.',
    'switch: world.clock.monotonicMs() > deadlineMs -> >=': 'The limit changes by one poll.',
  },
  'node-agent/src/volume/file-system/volume-users.ts': {
    'obstacle: pods .reported() .find -> findLast': 'Any of these pods may be named.',
  },
  'api/src/images/image-placement.ts': {
    'chosenNodes: first === undefined -> false': 'Narrows the type: without a first zone there is no second.',
    'awaitedCopy: { usedBy } -> true': 'The message depends only on whether there is a use.',
  },
  'control-plane/src/recovery/new-epoch.ts': {
    "epochChanges: each.kind === 'delete' -> true": 'Narrows the type: a put has no range.',
    'epochChanges: kv.key >= from -> >': 'The first key of a range is also found in `byKey`.',
  },
  'api/src/volume/standby-state.ts': {
    "withoutFailover: standby.activity !== 'failingOver' -> false":
      'Narrows the type: `withInventory` restores the activity.',
  },
  'api/src/volume/volume-access.ts': {
    "conflictOf: access.state === 'outdated' -> true": 'Narrows the type: no other state has the field.',
    "adoptionOf: access.state === 'outdated' -> true": 'Narrows the type: no other state has the field.',
  },
  'api/src/rbac/rule-cover.ts': {
    'covers: verbs.every -> some': 'A single permission has one verb.',
    'covers: resourceNames.every -> some': 'A single permission has at most one name, and none is handled before.',
  },
  'stack/src/releases/stack-completion.ts': {
    'isUpdated: before -> true': 'Narrows the type: only workloads that existed before are compared.',
    'restoreDisplaced: before !== undefined -> true': 'Narrows the type: the plan has the state of each workload.',
  },
  'registry/src/admission/config-retention.ts': {
    "configRetention: operation === 'delete' -> true": 'Only a deletion calls `release`.',
    'configRetention: retainedKinds.includes(kind) -> true': 'Saves reads: a revision needs no other kind.',
    'configRetention: home === undefined -> false': 'Narrows the type: an object is deleted before its namespace.',
    'configRetention: mountable -> true': 'An undefined annotation is not encoded.',
    'protectedRevisions: isDeployment -> false (2)': 'Saves a read: ReplicaSets count their pods.',
  },
  'stack/src/planning/stack-pruning.ts': {
    'planRemoval: objects.some(isVersion) -> true': 'Saves a request: releases keep only versions.',
  },
  'stack/src/review/data-findings.ts': {
    'otherData: !had -> false': 'Narrows the type: without a mount there is no store.',
  },
  'stack/src/review/exposure.ts': {
    'routesIn: depth < 10 -> <=': 'The limit only ends a cycle.',
    "routesIn: kind === 'Ingress' -> true": 'No other kind has rules.',
    "portsIn: object.kind === 'Service' -> true": 'No other kind has a type that publishes ports.',
    'portsIn: {} -> false': 'Neither has ports.',
  },
  'stack/src/review/commit-findings.ts': {
    'commitFindings: release === undefined -> false': 'Narrows the type: without a release there is no commit.',
    'commitFindings: each.number < (release.rollbackOf ?? release.number) -> <=':
      'That release has the deployed commit, which is no finding.',
    'commitFindings: head.time < time -> <=': 'Equal times take the other branch.',
  },
  'stack/src/releases/release-order.ts': {
    'releaseOrder: spec.sequence > sequence -> >=': 'The name of a release has its sequence number, so that is unique.',
  },
  'wire/src/balancer-addresses.ts': {
    'withBalancerIps: known.has(key) -> false': 'Without the cache, an equal list is built.',
  },
  'stack/src/planning/stack-transition.ts': {
    'displacedObjects: before -> true': 'Narrows the type: a missing workload has no needs.',
  },
  'api/src/rollout/retained-config.ts': {
    'requiredConfig: /^(?:ConfigMap|Secret|ServiceAccount)$/.test(kind) -> true':
      'Saves requests: other kinds have no copies.',
  },
  'controllers/src/retained-config.ts': {
    'retainedConfigController: copy === undefined -> false': 'Narrows the type: without a copy there is no name.',
    'retainedConfigController: name === undefined -> false':
      'Narrows the type: an object that is no copy lists no revisions.',
  },
  'proxy/src/sequential-rules.ts': {
    "excessRoutes: host.kind === 'tlsHost' -> true": 'Narrows the type: other hosts have no route.',
  },
  'proxy/src/counted-patterns.ts': {
    'requiredStart: at < first -> <=': 'They differ only if that token opens a group, which is no fixed start.',
  },
  'control-plane/src/admission/pod-certificates.ts': {
    'checkTimes: time === undefined -> false': 'Narrows the type: undefined does not parse as a time.',
  },
  'control-plane/src/backup/backup-removal.ts': {
    'unusedImages: images.length === 0 -> false': 'It only saves a call of restic.',
  },
  'control-plane/src/authz/role-escalation.ts': {
    "roleEscalation: operation === 'create' || operation === 'update' -> true":
      'The only other operation on these kinds is a deletion, which changes no rule and passes.',
    "rulesOfRole: 'aggregationRule' in role -> true": 'Narrows the type: the next operand implies it.',
    'rulesOfRole: role.aggregationRule !== undefined -> true': 'A decoded object has no undefined field.',
    'rulesOfReferred: namespace !== undefined -> true': 'An undefined namespace is read like a missing one.',
    'may: namespace === undefined -> false': 'An undefined namespace is read like a missing one.',
  },
  'control-plane/src/authz/role-grants.ts': {
    "grantsOf: namespace === '' -> false": 'No RoleBinding has an empty namespace.',
    'grantOf: known !== undefined && known.rules === rules -> false': 'Without the cache, an equal grant is built.',
  },
  'control-plane/src/backup/backup-expiry.ts': {
    'openWithRoom: scheduleOf(work) === undefined -> false':
      'Without a schedule nothing expires, and the error repeats.',
  },
  'control-plane/src/backup/backup-task-check.ts': {
    'checkBackupTask: volume === undefined -> false': 'Narrows the type: the task is derived from these volumes.',
  },
  'control-plane/src/backup/cluster-restore.ts': {
    'removeNodes: qosClass -> true': 'An undefined field is not stored.',
    'unbindClaims: source -> true': 'An undefined field is not stored.',
  },
  'control-plane/src/backup/restore-task-check.ts': {
    'checkRestoreTask: source === undefined -> false': 'Narrows the type: a claim without a source has no task.',
    "checkRestoreTask: 'directory' in task -> true": 'Narrows the type: every task of a restore has a directory.',
  },
  'control-plane/src/gateway/node-assignment.ts': {
    "furtherReferences: kind !== 'PersistentVolumeClaim' -> false": 'No other referenced kind has spec.volumeName.',
  },
  'control-plane/src/gateway/pod-certificates.ts': {
    'podCertificateHandler: maxExpirationSeconds === undefined -> false': 'An undefined field is not stored.',
    'podCertificateHandler: userAnnotations === undefined -> false': 'An undefined field is not stored.',
  },
  'control-plane/src/gateway/report-check.ts': {
    'podStatus: bytes.length === 0 -> false': 'An empty text does not parse, which gives the same result.',
  },
  'api/src/rollout/serving-revisions.ts': {
    'rolesOfRevisions: good -> true': 'Narrows the type: a rejection needs a good revision.',
    'numberedVerdict: verdict -> true': 'Narrows the type: a rejected revision has a verdict.',
    'rolesOfRevisions: stable -> true': 'Narrows the type: a rejection needs a stable revision.',
    'rolesOfRevisions: current -> removed': 'The current revision is stable, the candidate, or barred.',
  },
  'controllers/src/config-rollout.ts': {
    'followed: each -> true': 'Narrows the type: a rejection has a stable and a rejected revision.',
    'servedInstead: stable -> true': 'Narrows the type: a rejection needs a stable revision.',
  },
  'controllers/src/rollout/rollout-verdict.ts': {
    'evaluateRollout: problem !== undefined -> true': 'Narrows the type: a revision without problems is not worse.',
    'evaluateRollout: hasTraffic -> true': 'Changes only the polling interval.',
    'evaluateRollout: hasTraffic -> false': 'Changes only the polling interval.',
    'evaluateRollout: suspicion -> false': 'Changes only the polling interval.',
  },
  'controllers/src/rollout/rollout-deadline.ts': {
    'isUnavailable: candidate === undefined -> false': 'Narrows the type: only a candidate is evaluated.',
    'isUnavailable: stable === undefined -> false': 'Narrows the type: a rollback needs a stable revision.',
    'missedDeadline: Math.min(unavailableMs, connectedMs, ...watched) < deadlineMs -> <=':
      'Moves the deadline by a millisecond.',
  },
  'controllers/src/deployment/canary.ts': {
    'nextCanary: current === undefined -> false': 'Narrows the type: without a ReplicaSet there is no state.',
    'nextCanary: step.durationMs !== undefined -> true': 'A comparison with undefined is false.',
  },
  'controllers/src/endpoints/canary-endpoints.ts': {
    'canaryEndpoints: stable !== undefined -> true': 'Narrows the type: a revision without a state has no weight.',
  },
  'controllers/src/garbage-collector/assumptions.ts': {
    'ownersAreGone: kind === undefined -> false': 'Narrows the type: an owner of an unknown kind is never gone.',
    'ownersAreGone: namespace !== undefined -> true':
      'Narrows the type: only a namespaced object has a namespaced owner.',
  },
  'controllers/src/garbage-collector/owner-resolver.ts': {
    'kindId: slash < 0 -> <=': 'The text before a leading slash is empty too.',
  },
  'controllers/src/maintenance/drain-evictions.ts': {
    'evictions: rejected !== undefined -> true': 'Without a rejection, the delay counts from 1970 and has passed.',
  },
  'controllers/src/namespace/namespace-content.ts': {
    'contentOf: namespaced -> true': 'A cluster-scoped kind has no object in a namespace.',
    'contentOf: left.resource < right.resource -> <=': 'No two stored kinds have the same resource.',
  },
  'controllers/src/namespace/namespace-controller.ts': {
    "deletions: kind.resource === 'pods' -> true": 'Other kinds are deleted only when no pod is left to wait for.',
  },
  'controllers/src/pod-garbage-collector.ts': {
    'beyondThreshold: excess <= 0 -> <': 'An excess of zero selects no pod.',
    'beyondThreshold: excess <= 0 -> false': 'A negative excess selects no pod either.',
  },
  'controllers/src/restore/restore-placement.ts': {
    'groupOf: !found.has(each) -> true': 'A key that is set again is not visited again.',
  },
  'controllers/src/routes/inputs/host-claims.ts': {
    'changedHosts: before === after -> false': 'A record does not differ from itself.',
  },
  'controllers/src/routes/table/host-refusals.ts': {
    'hostRefusals: zone !== undefined -> true': 'Narrows the type: without a zone, no name is reserved.',
    'hostRefusals: zone === undefined -> false': 'Saves work: without a zone, no wildcard is requested.',
    'hostRefusals: !isWildcard(host) -> false': 'Saves work: an exact host covers no other.',
    'hostRefusals: zone === undefined -> false (3)': 'Narrows the type: without a zone, no host is in it.',
  },
  'controllers/src/snapshot/content-controller.ts': {
    'start: snapshot === undefined -> false': 'Narrows the type: without a snapshot there is no claim.',
    "follow: task.kind === 'clone' -> true": 'Narrows the type: only a clone has a source.',
  },
  'controllers/src/stateful-set/stateful-claims.ts': {
    'newClaim: metadata.labels === undefined -> false': 'Saves a copy of the labels.',
    'newClaim: metadata.annotations === undefined -> false': 'An undefined field is not stored.',
    'newClaim: spec === undefined -> false': 'An undefined field is not stored.',
    'retentionWrites: prefixes.length === 0 -> false': 'Without a prefix, no claim has an ordinal.',
  },
  'controllers/src/volume-copy/copy-cleanup-controller.ts': {
    'copyCleanupController: !hasCopies(volume) -> false': 'Without copies, the plan is empty anyway.',
  },
  'controllers/src/volume-copy/completed-jobs.ts': {
    'stoppedJobs: stacks.length === 0 -> false': 'Saves the list of Jobs.',
    'stoppedJobs: spec.parallelism !== 0 -> true': 'Saves an update that changes nothing.',
  },
  'controllers/src/volume-copy/failover.ts': {
    'unlockWrites: standby -> true': 'Narrows the type: a volume that fails over has a standby copy.',
    'endWrites: copies.standby === undefined -> false':
      'Narrows the type: a volume that fails over has a standby copy.',
  },
  'controllers/src/volume-copy/standby-refresh.ts': {
    'promotion: attempt.afterDrain -> true': 'An undefined field is not stored.',
    'resultWrites: id === undefined -> false': 'A copy without a refresh is not promoted.',
    'consistencyOf: changed.inconsistency -> true': 'An undefined field is not stored.',
    'promotion: attempt?.refresh === undefined -> false': 'Narrows the type: both callers have found the refresh.',
    'promotion: inconsistency -> true': 'An undefined field is not stored.',
  },
  'controllers/src/volume/volume-controller.ts': {
    'discardedClone: record === undefined -> false': 'Narrows the type: a volume without a record awaits no clone.',
  },
  'registry/src/admission/namespace-lifecycle.ts': {
    'namespaceLifecycle: metadata.deletionTimestamp !== undefined -> false':
      'A deletion sets the phase, and validation keeps it.',
    "namespaceLifecycle: status?.phase === 'Terminating' -> false":
      'Validation allows this phase only after a deletion.',
  },
  'api/src/images/image-records.ts': {
    'constructor: isSharedImage(image) -> true': 'Saves work: only shared images need the origins.',
  },
  'control-plane/src/authz/annotation-rights.ts': {
    'annotationRights: namespace === undefined -> false': 'An undefined field is read like a missing one.',
  },
  'control-plane/src/authz/balancer-admission.ts': {
    'balancerAdmission: kind.resource === gatewayResources.listenerSets -> false':
      'Narrows the type: a ListenerSet has no class, and so gets no warning.',
  },
  'control-plane/src/authz/maintenance-rights.ts': {
    'maintenanceRights: subresource -> true': 'An undefined field is read like a missing one.',
  },
  'control-plane/src/authz/service-address-owners.ts': {
    'serviceAddressOwners: added.length === 0 -> false': 'Saves a read: there is nothing to check.',
    "serviceAddressOwners: claim.kind === 'external-ip' -> true": 'Saves work: other claims have no address.',
    "loadBalancerPorts: kind !== 'node-port' -> true": 'The allocator knows the node ports that are in use.',
    'claimsOf: nodePort -> true': 'Narrows the type: a node port without a number has no conflict.',
    'claimsOf: port -> true': 'Narrows the type: a node port without a number has no conflict.',
    'isDecidedElsewhere: own === undefined -> false': 'Narrows the type: the creation time is set before admission.',
  },
  'control-plane/src/rest/read-scope.ts': {
    'select: name === undefined -> false': 'An undefined field is read like a missing one.',
    'select: namespace === undefined -> false': 'An undefined field is read like a missing one.',
    'secretsLimitAfter: access.resource === undefined -> false':
      'Narrows the type: a request for Secrets has a resource.',
  },
  'control-plane/src/rest/request-hooks.ts': {
    'permit: equivalent === undefined -> false': 'Saves a second denial of the same request.',
  },
  'controllers/src/rollout/revision-writes.ts': {
    'renumberingWrites: stable === undefined -> false': 'Narrows the type: a rollback needs a stable revision.',
    'rollbackWrites: candidate === undefined -> false': 'Narrows the type: only a candidate fails.',
    'rollbackWrites: stable === undefined -> false': 'Narrows the type: a rollback needs a stable revision.',
  },
  'node-agent/src/request-log/site-store.ts': {
    'excess: size(b) > size(a) -> >=': 'Either of two equally large sites may give up a file.',
    'excess: others.files.bytes > budgetBytes * unroutedShare -> >=': 'Moves the limit by one byte.',
    'excess: bytesOf(sites) <= budgetBytes -> <': 'Moves the limit by one byte.',
  },
  'node-agent/src/request-log/request-answers.ts': {
    'answerQuestion: filter.route === undefined || site.stack !== undefined || site.name == -> true':
      'Saves reading the files of other routes, whose records the filter rejects.',
  },
  'node-agent/src/pod-plan/container-progress.ts': {
    "isReady: progress.kind === 'skipped' -> false": 'The status of a skipped container is complete before this call.',

    "isReady: progress.kind !== 'running' -> false": 'Narrows the type: no other state has started.',
  },
  'node-agent/src/pod-plan/restart-decision.ts': {
    'podRestarts: spec.restartPolicyRules === undefined -> false':
      'Saves work: without rules, no exit restarts the pod.',
    'podRestarts: containers.every(({ spec }) => spec.restartPolicyRules === undefined) -> false':
      'Saves work: without rules, no exit restarts the pod.',
    'countOf: 0 -> false': 'In a comparison and in `Math.max`, false counts as 0.',
  },
  'raft/src/core/read-index.ts': {
    'tickForwardedReads: leader === undefined -> false':
      'Narrows the type: losing the leader fails the forwarded reads.',
    'onReadResponse: leader === undefined -> false': 'Narrows the type: losing the leader fails the forwarded reads.',
    'confirmedRound: progress === undefined -> false': 'Narrows the type: the leader tracks every other member.',
  },
  'store/src/embedded/read-barrier.ts': {
    'pass: this.#port.appliedIndex() < outcome -> <=': 'Saves a call: the wait for an applied index ends at once.',
    'pass: this.#port.appliedIndex() < outcome -> true': 'Saves a call: the wait for an applied index ends at once.',
    'pass: waitedMs > this.#port.timeoutMs -> >=': 'Moves the limit by a millisecond.',
  },
  'store/src/state/session-table.ts': {
    'open: session.lastIndex < (this.#sessions.get(oldest)?.lastIndex ?? 0) -> <=':
      'No two sessions were last used by the same entry.',
  },
  'store/src/state/state-machine.ts': {
    'noteHash: oldest !== undefined -> true': 'Narrows the type: a full map has a first key.',
  },
  'compose/src/convert/database-services.ts': {
    'withDatabaseAffinity: spec === undefined -> false': 'Narrows the type: without a spec, there is no mount.',
  },
  'stack/src/releases/data-risks.ts': {
    "isAtZero: 'replicas' in spec -> true": 'Narrows the type.',

    "isAtZero: 'completions' in spec -> true": 'Narrows the type.',

    'canChangeData: holder === metadata.name -> false': 'The policy of a service admits that service itself.',
  },
  'control-plane/src/backup/target-owners.ts': {
    'requireOwnership: listing.owners.length === 0 -> true':
      '`takeOver` does nothing if this cluster is the last owner.',
  },
  'node-agent/src/volume/files/host-directory.ts': {
    'isEmptyAt: entry === undefined -> false': 'Narrows the type.',
  },
  'node-agent/src/volume/files/directory-exchange.ts': {
    'moveIn: from !== undefined -> true': 'Narrows the type.',

    'moveIn: from -> true': 'Saves opening a directory that is not used.',
  },
  'node-agent/src/backup/host-sources.ts': {
    'resolve: links.length === 0 -> false': 'Saves the search for writable directories.',

    'forCapture: link !== undefined -> true': 'Narrows the type: only a link inside a directory leads out of it.',
  },
  'api/src/databases/server-commands.ts': {
    'commandsIn: at < text.length -> <=': 'The last line break has ended the last word.',

    'startedByWords: at < words.length -> <=': 'An empty word starts nothing.',
  },
  'api/src/health/missing-backups.ts': {
    'missingBackups: time !== undefined -> true': 'Narrows the type: a missing time counts as 1970.',
  },
  'control-plane/src/stacks/snapshot-expiry.ts': {
    "setToThin: state === 'enough' -> false": 'The caller passes only nodes that are short of space.',
  },
  'compose/src/convert/shared-databases.ts': {
    'checkSharedDatabases: service === undefined -> false': 'Narrows the type: each container belongs to a service.',
  },
};
