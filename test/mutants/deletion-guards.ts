import type { GuardGroup } from './guard-list.ts';

/** The code that decides to delete data. */
export const deletionGuards: readonly GuardGroup[] = [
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
    name: 'switches of the volume file system',
    code: {
      'node-agent/src/volume/file-system/file-system-record.ts': { only: ['isOwn', 'isAt', 'mayErase'] },
      'node-agent/src/volume/file-system/file-system-journal.ts': {},
      'node-agent/src/volume/file-system/conversion-runner.ts': {},
      'node-agent/src/volume/file-system/empty-disk.ts': { only: ['diskObstacle'] },
    },
    tests: [
      'node-agent/test/volume/file-system/file-system-rules.test.ts',
      'node-agent/test/volume/file-system/conversion-runner.test.ts',
    ],
  },
  {
    name: 'pods that a conversion stops',
    code: { 'node-agent/src/volume/file-system/volume-users.ts': {} },
    tests: ['node-agent/test/pod/pod-holds.test.ts'],
  },
  {
    name: 'old data of conversions',
    code: {
      'controllers/src/storage-conversion/conversion-controller.ts': { except: ['watches'] },
      'controllers/src/storage-conversion/awaited-services.ts': {},
      'api/src/stack/service-recovery.ts': {},
    },
    tests: ['controllers/test/storage-conversion/conversion-controller.test.ts', 'api/test/service-recovery.test.ts'],
  },
  {
    name: 'releases of stacks',
    code: { 'stack/src/records/release-retention.ts': {} },
    tests: ['stack/test/releases.test.ts', 'stack/test/release-snapshots.test.ts'],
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
    name: 'request log',
    code: {
      'node-agent/src/request-log/site-store.ts': { only: ['excess'] },
      'node-agent/src/request-log/log-space.ts': { only: ['logBudgetBytes'] },
      'node-agent/src/request-log/request-owners.ts': { only: ['releaseOf'] },
      'node-agent/src/request-log/request-answers.ts': { only: ['answerQuestion'] },
    },
    tests: ['node-agent/test/request-log/request-recorder.test.ts'],
  },
  {
    name: 'images on a node',
    code: {
      'node-agent/src/image/recorded-images.ts': { only: ['isKept', 'isExpired'] },
      'node-agent/src/image/image-copies.ts': { except: ['storeArchive'] },
    },
    tests: ['node-agent/test/image/recorded-images.test.ts'],
  },
  {
    name: 'retention',
    code: {
      'controllers/src/backup/backup-retention.ts': {},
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
    name: 'owners of backup targets',
    code: { 'control-plane/src/backup/target-owners.ts': {} },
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
    code: { 'client/src/restore/kept-data.ts': {} },
    tests: ['client/test/restore-rules.test.ts'],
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
    code: {
      'stack/src/records/release-snapshots.ts': {},
      'stack/src/releases/data-risks.ts': {},
      'api/src/storage/v1/volume-file-system.ts': { only: ['spaceState'] },
      'api/src/snapshot/release-sets.ts': {},
    },
    tests: ['stack/test/release-snapshots.test.ts'],
  },
  {
    name: 'expiry of the snapshots of deploys',
    code: {
      'control-plane/src/stacks/snapshot-expiry.ts': {
        only: ['isInUse', 'hasCopy', 'setToThin', 'all', 'expired', 'thinned'],
      },
    },
    tests: ['control-plane/test/guards/snapshot-expiry.test.ts'],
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
    name: 'limits of copies',
    code: {
      'control-plane/src/copies/copy-room.ts': {},
      'node-agent/src/usage/copy-guard.ts': {},
      'api/src/storage/v1/local-volume.ts': { only: ['isDisposable'] },
    },
    tests: [
      'control-plane/test/copies/copy-room.test.ts',
      'control-plane/test/copies/copy-nodes.test.ts',
      'node-agent/test/usage/copy-guard.test.ts',
      'controllers/test/volume/volume-reclaim.test.ts',
    ],
  },
  {
    name: 'free space',
    code: {
      'api/src/volume/node-reserves.ts': { only: ['reserveBytes'] },
      'node-agent/src/volume/space/space-limits.ts': {},
      'node-agent/src/volume/space/turn-queue.ts': {},
    },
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
      'stack/src/planning/stack-pruning.ts': { except: ['pruneStack'] },
      'stack/src/planning/stack-transition.ts': { only: ['displacedObjects', 'exclusiveNeeds', 'writtenData'] },
    },
    tests: ['client/test/apply-set.test.ts', 'client/test/pruner.test.ts', 'stack/test/stack-pruning.test.ts'],
  },
  {
    name: 'completion of a deploy',
    code: { 'stack/src/releases/stack-completion.ts': { except: ['warn'] } },
    tests: ['stack/test/stack-completion.test.ts'],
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
];
