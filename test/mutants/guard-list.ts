import { accessGuards } from './access-guards.ts';
import { dataGuards } from './data-guards.ts';
import { deletionGuards } from './deletion-guards.ts';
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
        'node-agent/test/pod/completed-scripts.test.ts',
        'node-agent/test/pod-plan/pod-plan.test.ts',
      ],
    },
    {
      name: 'restarts for health checks',
      code: {
        'node-agent/src/probe/restart-guard.ts': {},
        'node-agent/src/probe/node-starvation.ts': { only: ['starvedOf'] },
      },
      tests: ['node-agent/test/probe/node-starvation.test.ts', 'node-agent/test/pod/unhealthy-containers.test.ts'],
    },
    {
      name: 'pauses of containers',
      code: { 'node-agent/src/suspension/timed-freeze.ts': {} },
      tests: ['node-agent/test/suspension/timed-freeze.test.ts'],
    },
  ],
  'delete data': deletionGuards,
  'protect data': dataGuards,
  'change a writer': [
    {
      name: 'epochs',
      code: {
        'wire/src/epoch.ts': { except: ['parseEpoch'] },
      },
      tests: ['node-agent/test/session/node-epoch.test.ts'],
    },
    {
      name: 'locks of volumes',
      code: { 'api/src/volume/volume-access.ts': {} },
      tests: ['api/test/volume-access.test.ts'],
    },
    {
      name: 'state of a standby copy',
      code: { 'api/src/volume/standby-state.ts': {} },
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
      name: 'changed ranges of a moved file',
      code: { 'node-agent/src/volume/file-system/changed-ranges.ts': {} },
      tests: ['node-agent/test/volume/changed-ranges.test.ts'],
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
        'controllers/src/volume-copy/completed-jobs.ts': {},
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
      name: 'claims of a protected stack',
      code: {
        'controllers/src/volume-copy/protected-claims.ts': { only: ['claimProtection'] },
        'api/src/stack/stack-protection.ts': { only: ['ownAnnotations'] },
      },
      tests: ['controllers/test/volume-copy/protected-claims.test.ts'],
    },
    {
      name: 'conversion of a host directory',
      code: { 'compose/src/convert/path-places.ts': { only: ['hasStayingUser'] } },
      tests: ['compose/test/directory-conversion.test.ts'],
    },
    {
      name: 'failovers of stacks',
      code: {
        'controllers/src/stack-move/stack-move-controller.ts': { only: ['isAsAnnounced'] },
        'controllers/src/stack-move/stack-services.ts': { only: ['lostPodWrites'] },
        'controllers/src/stack-move/volume-outcomes.ts': { only: ['departuresSince', 'isOwn'] },
      },
      tests: [
        'controllers/test/volume-copy/volume-outcomes.test.ts',
        'controllers/test/stack-move.test.ts',
        'controllers/test/volume-copy/overtaken-operations.test.ts',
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
      name: 'order of the releases of a stack',
      code: { 'stack/src/releases/release-order.ts': {} },
      tests: ['stack/test/release-order.test.ts'],
    },
    {
      name: 'return of a failed service',
      code: { 'stack/src/releases/safe-reverts.ts': {} },
      tests: ['stack/test/safe-reverts.test.ts'],
    },
    {
      name: 'verdicts on the hosts of a stack',
      code: { 'stack/src/releases/host-verdicts.ts': {} },
      tests: ['stack/test/host-verdicts.test.ts'],
    },
    {
      name: 'verdict of a rehearsal',
      code: {
        'stack/src/copies/verdicts.ts': {},
        'stack/src/copies/page-checks.ts': {},
      },
      tests: ['stack/test/rehearsal-verdicts.test.ts'],
    },
    {
      name: 'verdict of a proof',
      code: { 'stack/src/copies/proof-verdicts.ts': {} },
      tests: ['stack/test/proof-verdicts.test.ts'],
    },
    {
      name: 'tables that a backup must have',
      code: { 'node-agent/src/backup/server-records.ts': { only: ['lastingDatabases'] } },
      tests: ['node-agent/test/server-records.test.ts'],
    },
    {
      name: 'deploy of an image update',
      code: { 'stack/src/updates/update-rules.ts': {} },
      tests: ['stack/test/update-rules.test.ts'],
    },
    {
      name: 'destinations of a preview',
      code: { 'node-agent/src/seal/allowed-destinations.ts': {} },
      tests: ['node-agent/test/seal/allowed-destinations.test.ts'],
    },
    {
      name: 'deletion of a copy',
      code: { 'controllers/src/stack-copy.ts': {} },
      tests: ['controllers/test/stack-copy.test.ts'],
    },
    {
      name: 'second replica beside the data of a site',
      code: {
        'compose/src/convert/update-order.ts': { except: ['outageOf'] },
        'compose/src/convert/workload-mounts.ts': { only: ['writtenMounts'] },
      },
      tests: ['stack/test/update-order.test.ts', 'stack/test/stack-pruning.test.ts'],
    },
    {
      name: 'review of the data of a stack',
      code: { 'stack/src/review/data-findings.ts': {} },
      tests: ['stack/test/review-data.test.ts', 'stack/test/review-origin.test.ts'],
    },
    {
      name: 'review of the exposure and the inputs of a stack',
      code: {
        'stack/src/review/exposure.ts': {},
        'stack/src/review/exposure-findings.ts': {},
        'stack/src/review/input-findings.ts': { except: ['inputFindings'] },
      },
      tests: ['stack/test/review-exposure.test.ts', 'stack/test/review-origin.test.ts'],
    },
    {
      name: 'review of the values and the commit of a stack',
      code: {
        'stack/src/review/findings.ts': { only: ['decide', 'accepts'] },
        'stack/src/review/value-findings.ts': {},
        'stack/src/review/lost-variables.ts': {},
        'stack/src/review/acceptances.ts': { only: ['rememberedAcceptances'] },
        'stack/src/review/rollback-findings.ts': { except: ['rollbackEffects'] },
        'stack/src/review/commit-findings.ts': {},
      },
      tests: ['stack/test/review-origin.test.ts', 'stack/test/review-values.test.ts'],
    },
    {
      name: 'stored variables of a release',
      code: {
        'compose/src/project/stack-settings.ts': { only: ['storedEnvOf', 'sourcesOf', 'isServiceFile'] },
        'compose/src/project/settings-edits.ts': { only: ['withRole'] },
      },
      tests: ['compose/test/stored-files.test.ts', 'compose/test/parsed-settings.test.ts'],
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
      tests: ['controllers/test/routes/secret-issuers.test.ts', 'controllers/test/routes/certificate-expiry.test.ts'],
    },
  ],
  'grant access': accessGuards,
};
