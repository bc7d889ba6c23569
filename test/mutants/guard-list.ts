import type { Selection } from './instrumentation.ts';

/** Paths are relative to `packages`. */
export interface GuardGroup {
  readonly name: string;
  /** A selection leaves out the code that does not make this decision, such as messages and watches. */
  readonly code: Readonly<Record<string, Selection>>;
  /** Unit tests, the most specific first: a later file gets only the mutants that are left. */
  readonly tests: readonly string[];
}

/** The code that `npm run test:mutants` changes, by the decision that it makes. */
export const guards: Readonly<Record<string, readonly GuardGroup[]>> = {
  'keep the state and the containers': [
    {
      name: 'reads of Raft',
      code: {
        'raft/src/core/read-index.ts': {},
        'raft/src/core/role-transitions.ts': { only: ['failBatch', 'failForwardedReads'] },
        'store/src/embedded/read-barrier.ts': {},
      },
      tests: ['raft/test/reads.test.ts', 'raft/test/scenarios.test.ts', 'store/test/read-barrier.test.ts'],
    },
    {
      name: 'state machine of the store',
      code: {
        'store/src/state/state-machine.ts': {},
        'store/src/state/session-table.ts': {},
        'store/src/mvcc/comparison.ts': {},
        'store/src/mvcc/transaction.ts': {},
        'store/src/mvcc/key-space.ts': {},
      },
      tests: [
        'store/test/state/state-machine.test.ts',
        'store/test/state/session-table.test.ts',
        'store/test/mvcc/key-space.test.ts',
      ],
    },
    {
      name: 'restarts of containers',
      code: {
        'node-agent/src/pod-plan/restart-decision.ts': {},
        'node-agent/src/pod-plan/restart-delay.ts': {},
        'node-agent/src/pod-plan/in-place-restart.ts': {},
        'node-agent/src/pod-plan/container-progress.ts': {},
      },
      tests: [
        'node-agent/test/pod-plan/restart-delay.test.ts',
        'node-agent/test/pod-plan/restart-decision.test.ts',
        'node-agent/test/pod-plan/pod-plan.test.ts',
      ],
    },
  ],
  'delete data': [
    {
      name: 'records and placement of images',
      code: {
        'api/src/images/image-placement.ts': { except: ['architectureOf', 'unavailability', 'listed'] },
        'api/src/images/image-records.ts': {},
      },
      tests: [
        'api/test/image-records.test.ts',
        'api/test/image-placement.test.ts',
        'controllers/test/loaded-images.test.ts',
      ],
    },
    {
      name: "the kubelet's pod directories",
      code: { 'node-agent/src/volume/files/agent-files.ts': { only: ['removeLinks'] } },
      tests: ['node-agent/test/volume/pod-files.test.ts'],
    },
    {
      name: 'releases of stacks',
      code: { 'compose/src/deploy/release-retention.ts': {} },
      tests: ['compose/test/releases.test.ts', 'compose/test/release-snapshots.test.ts'],
    },
    {
      name: 'retained logs',
      code: {
        'node-agent/src/retained-logs/log-retention.ts': { only: ['logsToRemove', 'trim'] },
        'node-agent/src/retained-logs/run-endpoints.ts': { only: ['selectedRuns'] },
      },
      tests: ['node-agent/test/retained-logs/log-retention.test.ts'],
    },
    {
      name: 'images on a node',
      code: {
        'node-agent/src/image/recorded-images.ts': { only: ['isKept'] },
        'node-agent/src/image/image-copies.ts': { except: ['storeArchive'] },
      },
      tests: ['node-agent/test/image/recorded-images.test.ts'],
    },
    {
      name: 'retention',
      code: {
        'controllers/src/backup/backup-retention.ts': {},
        'controllers/src/backup/backup-rotation.ts': {},
        'control-plane/src/backup/backup-expiry.ts': {},
        'control-plane/src/backup/backup-removal.ts': {},
      },
      tests: [
        'controllers/test/backup/backup-retention.test.ts',
        'control-plane/test/backup-expiry.test.ts',
        'control-plane/test/backup-removal.test.ts',
      ],
    },
    {
      name: 'backups of other epochs',
      code: { 'control-plane/src/backup/backup-epochs.ts': {} },
      tests: ['control-plane/test/backup-expiry.test.ts'],
    },
    {
      name: 'last copies',
      code: { 'controllers/src/volume-copy/last-copies.ts': {} },
      tests: ['controllers/test/volume-copy/last-copies.test.ts'],
    },
    {
      name: 'restores',
      code: {
        'controllers/src/restore/restore-member.ts': {},
        'controllers/src/restore/restore-steps.ts': { except: ['warningsOf', 'report', 'progressOf', 'results'] },
      },
      tests: [
        'controllers/test/restore/restore-steps.test.ts',
        'controllers/test/restore/first-volume.test.ts',
        'controllers/test/restore/restore-hold.test.ts',
        'controllers/test/restore/restore.test.ts',
        'controllers/test/restore/restore-with-copies.test.ts',
      ],
    },
    {
      name: 'revisions after a restore',
      code: {
        'controllers/src/restore/later-revisions.ts': {},
        'controllers/src/restore/restore-hold.ts': { except: ['lost', 'advice'] },
      },
      tests: ['controllers/test/restore/restore-hold.test.ts', 'controllers/test/restore/later-revisions.test.ts'],
    },
    {
      name: 'cluster restores',
      code: { 'control-plane/src/backup/cluster-restore.ts': {} },
      tests: ['control-plane/test/guards/cluster-restore.test.ts'],
    },
    {
      name: 'new epochs',
      code: {
        'control-plane/src/recovery/new-epoch.ts': {},
        'control-plane/src/recovery/pending-deletions.ts': {},
        'control-plane/src/recovery/unfinished-work.ts': {},
      },
      tests: ['control-plane/test/guards/new-epoch.test.ts'],
    },
    {
      name: 'data of restored objects',
      code: { 'api/src/restore/kept-data.ts': {} },
      tests: ['api/test/restore-rules.test.ts'],
    },
    {
      name: 'snapshots',
      code: {
        'controllers/src/snapshot/content-controller.ts': { except: ['watches'] },
        'controllers/src/snapshot/clone-source.ts': { only: ['directoryReadBy', 'lostSource'] },
      },
      tests: [
        'controllers/test/snapshot/snapshot-contents.test.ts',
        'controllers/test/snapshot/volume-snapshots.test.ts',
      ],
    },
    {
      name: 'snapshots of deploys',
      code: { 'compose/src/deploy/release-snapshots.ts': {} },
      tests: ['compose/test/release-snapshots.test.ts'],
    },
    {
      name: 'standby refreshes',
      code: {
        'controllers/src/volume-copy/standby-refresh.ts': {
          only: [
            'attemptsOf',
            'resultWrites',
            'hasGoodCopy',
            'consistencyOf',
            'promotion',
            'stoppingDrain',
            'drainEndWrites',
          ],
          except: ['need', 'cause'],
        },
      },
      tests: [
        'controllers/test/volume-copy/standby-refresh.test.ts',
        'controllers/test/maintenance/drained-standby.test.ts',
      ],
    },
    {
      name: 'directory records',
      code: { 'node-agent/src/volume/records/directory-rules.ts': {} },
      tests: ['node-agent/test/volume/directory-rules.test.ts'],
    },
    {
      name: 'kept directories',
      code: {
        'node-agent/src/volume/local-volumes.ts': {
          only: ['removeDirectory', 'removeData', 'isOrphan', 'erase', 'kept'],
        },
      },
      tests: ['node-agent/test/volume/volume-disk.test.ts'],
    },
    {
      name: 'volume reclaim',
      code: {
        'controllers/src/volume/volume-controller.ts': {
          except: ['watches', 'volumesOfClaim', 'volumesOfRemovedNode'],
        },
        'controllers/src/volume-copy/copy-cleanup-controller.ts': { only: ['reconcile'] },
      },
      tests: [
        'controllers/test/volume/volume-reclaim.test.ts',
        'controllers/test/volume/persistent-volumes.test.ts',
        'controllers/test/snapshot/volume-snapshots.test.ts',
        'controllers/test/volume-copy/volume-copy-guards.test.ts',
      ],
    },
    {
      name: 'free space',
      code: { 'node-agent/src/volume/space/space-limits.ts': {}, 'node-agent/src/volume/space/turn-queue.ts': {} },
      tests: ['node-agent/test/volume/volume-space.test.ts'],
    },
    {
      name: 'claim retention',
      code: { 'controllers/src/stateful-set/stateful-claims.ts': {} },
      tests: [
        'controllers/test/stateful-set/claim-owners.test.ts',
        'controllers/test/stateful-set/claim-retention.test.ts',
        'controllers/test/stateful-set/stateful-set.test.ts',
      ],
    },
    {
      name: 'pruning',
      code: {
        'client/src/apply-set.ts': { except: ['place'] },
        'client/src/prune-decision.ts': {},
        'client/src/pruner.ts': { except: ['remedies', 'surplusText'] },
        'compose/src/deploy/stack-pruning.ts': { except: ['pruneStack'] },
        'compose/src/deploy/stack-transition.ts': { only: ['displacedObjects', 'exclusiveNeeds'] },
      },
      tests: ['client/test/apply-set.test.ts', 'client/test/pruner.test.ts', 'compose/test/stack-pruning.test.ts'],
    },
    {
      name: 'completion of a deploy',
      code: { 'compose/src/deploy/stack-completion.ts': { except: ['warn'] } },
      tests: ['compose/test/stack-completion.test.ts'],
    },
    {
      name: 'retained configuration',
      code: {
        'api/src/rollout/retained-config.ts': {},
        'controllers/src/retained-config.ts': { only: ['reconcile', 'neededBy'] },
        'registry/src/admission/config-retention.ts': { except: ['listWith'] },
      },
      tests: ['control-plane/test/guards/retained-config.test.ts'],
    },
    {
      name: 'garbage collection',
      code: {
        'controllers/src/garbage-collector/assumptions.ts': {},
        'controllers/src/garbage-collector/garbage-collector.ts': {
          except: ['watches', 'hasSameOwnership', 'affectedKeys', 'hasGcFinalizer'],
        },
        'controllers/src/garbage-collector/owner-resolver.ts': {},
      },
      tests: [
        'controllers/test/garbage-collector/garbage-collection.test.ts',
        'controllers/test/garbage-collector/garbage-collector.test.ts',
      ],
    },
    {
      name: 'pod garbage collection',
      code: { 'controllers/src/pod-garbage-collector.ts': { except: ['watches', 'keysOfPod', 'podsOfGoneNode'] } },
      tests: ['controllers/test/pod-garbage-collector.test.ts', 'controllers/test/one-off-pods.test.ts'],
    },
    {
      name: 'namespace deletion',
      code: {
        'controllers/src/namespace/namespace-content.ts': {},
        'controllers/src/namespace/namespace-controller.ts': { except: ['watches', 'terminatingNamespace'] },
      },
      tests: [
        'controllers/test/namespace/namespace-extensions.test.ts',
        'controllers/test/garbage-collector/garbage-collection.test.ts',
        'controllers/test/namespace/namespace.test.ts',
      ],
    },
    {
      name: 'namespace lifecycle',
      code: { 'registry/src/admission/namespace-lifecycle.ts': {}, 'registry/src/write/finalize-namespace.ts': {} },
      tests: ['registry/test/namespaces-and-nodes.test.ts'],
    },
  ],
  'change a writer': [
    {
      name: 'epochs',
      code: {
        'wire/src/epoch.ts': { except: ['parseEpoch'] },
        'node-agent/src/earlier-releases/unstated-epoch.ts': {},
      },
      tests: ['node-agent/test/session/node-epoch.test.ts'],
    },
    {
      name: 'locks of volumes',
      code: { 'api/src/core/v1/volume-access.ts': {} },
      tests: ['api/test/volume-access.test.ts'],
    },
    {
      name: 'state of a standby copy',
      code: { 'api/src/core/v1/standby-state.ts': {} },
      tests: [
        'api/test/standby-state.test.ts',
        'controllers/test/volume-copy/recovered-standby.test.ts',
        'controllers/test/restore/restore-with-copies.test.ts',
      ],
    },
    {
      name: 'conflicts with the records of nodes',
      code: {
        'api/src/storage/v1/directory-reports.ts': {
          only: ['withDirectoryFinding', 'snapshotRoles', 'withSnapshotFinding'],
        },
      },
      tests: [
        'controllers/test/volume/directory-findings.test.ts',
        'controllers/test/snapshot/volume-snapshots.test.ts',
      ],
    },
    {
      name: 'reattachment of deleted volumes',
      code: { 'control-plane/src/volume-copy/reattachment-rules.ts': {} },
      tests: ['control-plane/test/guards/reattachment.test.ts'],
    },
    {
      name: 'adoption',
      code: { 'controllers/src/volume-copy/adoption-controller.ts': { except: ['watches'] } },
      tests: [
        'controllers/test/volume-copy/adoption.test.ts',
        'controllers/test/volume-copy/recovered-operations.test.ts',
      ],
    },
    {
      name: 'restore placement',
      code: { 'controllers/src/restore/restore-placement.ts': {} },
      tests: [
        'controllers/test/restore/restore-placement.test.ts',
        'controllers/test/restore/restore-with-copies.test.ts',
      ],
    },
    {
      name: 'failover',
      code: {
        'controllers/src/volume-copy/failover.ts': { except: ['seconds'] },
        'controllers/src/volume-copy/standby-group.ts': {
          only: ['missingCopy', 'predatesRestore', 'automaticSeconds', 'fencedAfterSeconds'],
        },
        'controllers/src/volume-copy/volume-checks.ts': { only: ['recentChecks'] },
        'controllers/src/volume-copy/failover-consent.ts': {},
        'api/src/storage/v1/local-volume.ts': { only: ['withRemovedNode'] },
      },
      tests: [
        'controllers/test/volume-copy/failover.test.ts',
        'controllers/test/volume-copy/failover-consent.test.ts',
        'controllers/test/volume-copy/recovered-standby.test.ts',
        'controllers/test/volume-copy/volume-copy-guards.test.ts',
        'controllers/test/volume/directory-findings.test.ts',
        'controllers/test/volume-copy/standby-groups.test.ts',
        'controllers/test/volume-copy/volume-copies.test.ts',
      ],
    },
    {
      name: 'revisions that a failover judges',
      code: { 'controllers/src/volume-copy/serving-users.ts': {} },
      tests: ['controllers/test/volume-copy/serving-users.test.ts'],
    },
    {
      name: 'workloads without pods',
      code: { 'controllers/src/volume-copy/claimed-volume.ts': { only: ['laterStandbyUsers'] } },
      tests: ['controllers/test/volume-copy/idle-workloads.test.ts'],
    },
    {
      name: 'moves',
      code: {
        'controllers/src/volume-copy/move-steps.ts': {
          only: ['moveStep', 'lockedStep', 'commitWrites', 'unreachableNode'],
          except: ['verifying'],
        },
        'controllers/src/volume-copy/claimed-volume.ts': { only: ['runningUsers'] },
      },
      tests: [
        'controllers/test/volume-copy/volume-move.test.ts',
        'controllers/test/volume-copy/volume-copy-guards.test.ts',
      ],
    },
  ],
  'finish a drain': [
    {
      name: 'drains',
      code: {
        'controllers/src/maintenance/node-drain.ts': { except: ['stayingSnapshots', 'summaryOf'] },
        'controllers/src/maintenance/drain-evictions.ts': {},
        'controllers/src/maintenance/node-cordon.ts': { only: ['isCordonRecorded'] },
        'controllers/src/maintenance/drain-moves.ts': { except: ['isWaiting', 'why'] },
      },
      tests: [
        'controllers/test/maintenance/drain.test.ts',
        'controllers/test/maintenance/drain-moves.test.ts',
        'controllers/test/maintenance/drained-standby.test.ts',
        'controllers/test/load-balancer/public-addresses.test.ts',
      ],
    },
  ],
  'give a revision traffic': [
    {
      name: 'barriers',
      code: { 'control-plane/src/sections/session-sections.ts': { only: ['applied', 'appliedRevision'] } },
      tests: ['control-plane/test/sections/session-sections.test.ts'],
    },
    {
      name: 'ports of revisions',
      code: {
        'compose/src/convert/revision-ports.ts': { only: ['withRevisionPorts', 'revisionPolicies', 'withIndex'] },
        'compose/src/convert/port-uses.ts': { only: ['predecessors'] },
      },
      tests: ['compose/test/revision-ports.test.ts'],
    },
    {
      name: 'routes that judge a rollout',
      code: { 'api/src/ingress/proxy-section.ts': { only: ['judgesBackend'] } },
      tests: ['node-agent/test/ingress/traffic-meter.test.ts'],
    },
    {
      name: 'serving revisions',
      code: {
        'api/src/rollout/serving-revisions.ts': {},
        'api/src/rollout/revision-marks.ts': { only: ['isAborted', 'isLastProven', 'isProven'] },
      },
      tests: ['api/test/serving-revisions.test.ts', 'controllers/test/deployment/canary.test.ts'],
    },
    {
      name: 'rollout verdicts',
      code: {
        'controllers/src/rollout/rollout-verdict.ts': { only: ['evaluateRollout'] },
        'controllers/src/rollout/revision-writes.ts': {
          only: ['proofWrites', 'dueMarks', 'renumberingWrites', 'rollbackWrites'],
        },
        'controllers/src/deployment/deployment-state.ts': { only: ['readDeploymentState'] },
        'controllers/src/config-rollout.ts': { only: ['followed', 'servedInstead'] },
      },
      tests: [
        'controllers/test/rollout/revision-writes.test.ts',
        'controllers/test/rollout/verdicts.test.ts',
        'controllers/test/rollout/returning-revisions.test.ts',
        'controllers/test/rollout/rollback-revisions.test.ts',
        'controllers/test/rollout/unanswered-requests.test.ts',
        'controllers/test/rollout/release-deadline.test.ts',
        'controllers/test/rollout/cluster-start.test.ts',
        'controllers/test/rollout/auto-rollback.test.ts',
        'controllers/test/rollout/rollout-verdict.test.ts',
        'controllers/test/rollout/traffic-rollback.test.ts',
      ],
    },
    {
      name: 'deadline and admission of a release',
      code: {
        'controllers/src/rollout/rollout-deadline.ts': {},
        'controllers/src/rollout/rollout-phase.ts': { only: ['admissionHold'] },
        'controllers/src/replica-health.ts': { only: ['recoveringHealth'] },
        'controllers/src/endpoints/service-pods.ts': { only: ['hasExited', 'hasExitedBehindService', 'hasPorts'] },
      },
      tests: [
        'controllers/test/rollout/release-deadline.test.ts',
        'controllers/test/rollout/cluster-start.test.ts',
        'controllers/test/rollout/rollout-verdict.test.ts',
      ],
    },
    {
      name: 'canaries',
      code: {
        'controllers/src/deployment/canary.ts': {},
        'controllers/src/endpoints/canary-endpoints.ts': { except: ['canaryWatches'] },
        'api/src/rollout/revision-marks.ts': { only: ['canaryWeight'] },
      },
      tests: ['controllers/test/deployment/canary.test.ts', 'controllers/test/rollout/unanswered-requests.test.ts'],
    },
  ],
  'assign a host': [
    {
      name: 'host ownership',
      code: {
        'controllers/src/routes/inputs/host-claims.ts': {},
        'controllers/src/routes/inputs/host-patterns.ts': {},
        'controllers/src/routes/table/host-refusals.ts': {},
      },
      tests: ['controllers/test/routes/host-ownership.test.ts'],
    },
    {
      name: 'addresses of load balancers',
      code: { 'wire/src/balancer-addresses.ts': {} },
      tests: ['control-plane/test/gateway/balancer-entries.test.ts'],
    },
    {
      name: 'issuers of certificates',
      code: { 'controllers/src/routes/certificates/secret-issuers.ts': {} },
      tests: ['controllers/test/routes/secret-issuers.test.ts'],
    },
  ],
  'grant access': [
    {
      name: 'layers of other images',
      code: { 'node-agent/src/image/listed-images.ts': { except: ['listedImages'] } },
      tests: ['node-agent/test/image/listed-images.test.ts'],
    },
    {
      name: 'users of commands',
      code: { 'control-plane/src/rest/connections/exec-settings.ts': {} },
      tests: ['control-plane/test/guards/exec-settings.test.ts'],
    },
    {
      name: 'pods on earlier agents',
      code: { 'control-plane/src/earlier-releases/unsupported-pods.ts': { only: ['podForAgent'] } },
      tests: ['control-plane/test/scheduling/pod-features.test.ts'],
    },
    {
      name: 'closed namespaces',
      code: { 'proxy/src/closed-namespaces.ts': {} },
      tests: ['proxy/test/closed-namespaces.test.ts'],
    },
    {
      name: 'restored objects',
      code: { 'api/src/restore/namespace-copy.ts': {}, 'api/src/restore/restored-owners.ts': {} },
      tests: ['api/test/restore-rules.test.ts'],
    },
    {
      name: 'users of OIDC tokens',
      code: { 'api/src/authentication/token-user.ts': {} },
      tests: ['api/test/token-user.test.ts'],
    },
    {
      name: 'RBAC',
      code: {
        'api/src/rbac/access.ts': {},
        'api/src/rbac/granted-subject.ts': {},
        'api/src/rbac/rule-cover.ts': { except: ['compactRules', 'ruleWords', 'ruleText'] },
        'control-plane/src/authz/authorization.ts': {},
        'control-plane/src/authz/role-escalation.ts': {},
        'control-plane/src/authz/role-grants.ts': {},
        'control-plane/src/rest/impersonation.ts': { only: ['firstDenied', 'constraintOf'] },
      },
      tests: [
        'control-plane/test/guards/rbac.test.ts',
        'control-plane/test/guards/constrained-impersonation.test.ts',
        'api/test/rbac/rule-cover.test.ts',
        'control-plane/test/security/role-escalation.test.ts',
      ],
    },
    {
      name: 'rights beyond RBAC',
      code: {
        'control-plane/src/authz/annotation-rights.ts': {},
        'control-plane/src/authz/maintenance-rights.ts': {},
        'control-plane/src/authz/balancer-admission.ts': {},
        'control-plane/src/authz/service-address-owners.ts': {},
        'control-plane/src/images/record-writes.ts': { only: ['imageRecordRights'] },
        'control-plane/src/authz/signer-rights.ts': {},
      },
      tests: [
        'control-plane/test/guards/admission-rights.test.ts',
        'control-plane/test/security/annotation-rights.test.ts',
        'control-plane/test/security/signers.test.ts',
        'control-plane/test/security/service-address-owners.test.ts',
      ],
    },
    {
      name: 'decisions about requests',
      code: {
        'control-plane/src/authz/newest-state.ts': {},
        'control-plane/src/rest/request-hooks.ts': { only: ['permit'] },
        'control-plane/src/rest/read-scope.ts': {},
      },
      tests: ['control-plane/test/guards/request-rights.test.ts'],
    },
    {
      name: 'node authorization',
      code: {
        'control-plane/src/pki/identity.ts': { only: ['identityOf', 'hasPrivilegedGroup', 'requesterOf'] },
        'control-plane/src/gateway/session-admission.ts': { only: ['admitAgent'] },
        'control-plane/src/gateway/node-call.ts': {},
        'control-plane/src/gateway/pod-tokens.ts': {},
        'control-plane/src/gateway/node-assignment.ts': {
          only: ['removal', 'pod', 'config', 'refer', 'dropReference', 'furtherReferences'],
        },
        'control-plane/src/gateway/local-volume-reports.ts': { only: ['mustRemove', 'changed'] },
      },
      tests: [
        'control-plane/test/guards/node-authorization.test.ts',
        'control-plane/test/guards/retained-config.test.ts',
      ],
    },
    {
      name: 'rules over the limit of a port',
      code: { 'proxy/src/sequential-rules.ts': {} },
      tests: ['proxy/test/sequential-rules.test.ts'],
    },
    {
      name: 'protected paths',
      code: {
        'proxy/src/counted-patterns.ts': { only: ['requiredStart', 'patternStart'] },
        'proxy/src/path-lookups.ts': { only: ['exceptionsOf', 'pathStart', 'lookupPath'] },
      },
      tests: ['proxy/test/path-lookups.test.ts'],
    },
    {
      name: 'pod certificates',
      code: {
        'control-plane/src/admission/pod-certificates.ts': {},
        'control-plane/src/gateway/pod-certificates.ts': {},
      },
      tests: ['control-plane/test/security/signers.test.ts', 'control-plane/test/guards/node-authorization.test.ts'],
    },
    {
      name: 'access to host directories',
      code: {
        'control-plane/src/backup/host-directory-access.ts': {},
        'control-plane/src/backup/host-directory-copies.ts': {},
      },
      tests: ['control-plane/test/guards/host-directories.test.ts'],
    },
    {
      name: 'paths of host directories',
      code: {
        'node-agent/src/volume/files/host-directory.ts': {},
        'node-agent/src/backup/host-directories.ts': { except: ['download'] },
      },
      tests: ['node-agent/test/volume/host-directories.test.ts'],
    },
    {
      name: 'task credentials',
      code: {
        'control-plane/src/backup/task-credentials.ts': {},
        'control-plane/src/backup/backup-task-check.ts': {},
        'control-plane/src/backup/restore-task-check.ts': {},
        'control-plane/src/backup/local-tasks.ts': {},
        'controllers/src/snapshot/snapshot-parts.ts': { only: ['snapshotFiles'] },
      },
      tests: ['control-plane/test/guards/task-credentials.test.ts'],
    },
    {
      name: 'pod reports',
      code: {
        'control-plane/src/gateway/report-check.ts': { only: ['podStatus', 'isPodAddress', 'isTooLong', 'hasAddress'] },
        'control-plane/src/gateway/pod-status-merge.ts': { except: ['isMarkedLost'] },
        'control-plane/src/gateway/pod-status-writer.ts': { only: ['write', 'writeStatus', 'isOf'] },
      },
      tests: ['control-plane/test/guards/pod-reports.test.ts', 'control-plane/test/gateway/report-check.test.ts'],
    },
    {
      name: 'firewalls of added machines',
      code: { 'cli/src/remote/cluster-ports.ts': { only: ['neededPorts', 'isSource', 'allowCommands', 'openPorts'] } },
      tests: ['cli/test/cluster-ports.test.ts'],
    },
    {
      name: 'downgrades',
      code: {
        'api/src/features/feature-table.ts': {},
        'controllers/src/feature-uses.ts': {},
        'upgrade/src/upgrade-plan.ts': { only: ['featureFindings', 'isBlocked'] },
      },
      tests: [
        'controllers/test/feature-uses.test.ts',
        'api/test/feature-table.test.ts',
        'api/test/pod-features.test.ts',
        'upgrade/test/planner.test.ts',
      ],
    },
  ],
};
