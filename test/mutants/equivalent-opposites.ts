const uniqueKey = 'The key is unique in the list.';
const oneElement = 'The list has at most one element.';
const anyCause = 'Changes only which of several causes the message names.';

/** Like `equivalentMutants`, for the mutants that exchange opposites. */
export const equivalentOpposites: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'api/src/archive/stored-log.ts': { 'storedRecovery: later.find -> findLast': uniqueKey },
  'control-plane/src/backup/log-choice.ts': { 'logBasesOf: saved.hostDirectories?.find -> findLast': uniqueKey },
  'node-agent/src/archive/archive-retention.ts': {
    'keptBases: Math.floor -> ceil': 'Moves the end of a day by a millisecond.',
  },
  'node-agent/src/archive/part-record.ts': { 'openHistory: histories.find -> findLast': 'Only one history is open.' },
  'stack/src/traffic/traffic-verdict.ts': {
    'sharedAddress: [...visitors].find -> findLast': 'Only one visitor can have more than half of the requests.',
  },
  'stack/src/releases/safe-reverts.ts': {
    'revertObstacles: usedServices(plan, service).find -> findLast':
      'Any of them is a reason; only the message differs.',
    'dataObstacle: request.plan.services.find -> findLast': 'Any of them is a reason; only the message differs.',
  },
  'controllers/src/stack-copy.ts': { 'ownerOf: metadata.ownerReferences?.find -> findLast': 'Only one can match.' },
  'stack/src/releases/host-verdicts.ts': {
    'hostRoutes: services.find -> findLast': 'Only one can match.',
    'hostRoutes: backend?.spec.ports?.find -> findLast': 'Only one can match.',
    'replicaOf: containers.find -> findLast': 'Only one can match.',
  },
  'compose/src/convert/update-order.ts': {
    "obstacleOf: [ usesNodePorts(workload) && 'uses a port or the network of its node', -> findLast":
      'Any of them is a reason; only the message differs.',
    'ownPath: writtenMounts(templateOf(workload).spec).find -> findLast':
      'Any of them is a reason; only the message differs.',
    'peersOf: builds.find -> findLast': 'Services with the same image name compare equal either way.',
  },
  'compose/src/convert/workload-mounts.ts': {
    'writtenMounts: volumes.find -> findLast': 'Only one can match.',
  },
  'node-agent/src/image/listed-images.ts': {
    'nameKnownImage: (await listedImages(engine, sender)).find -> findLast':
      'All images with one content ID have the same content.',
  },
  'stack/src/review/data-findings.ts': {
    'isPending: claimsIn(planned).find -> findLast': uniqueKey,
    'successions: all.find -> findLast': uniqueKey,
    'successions: similar.find -> findLast': 'Nothing tells which of several similar services was renamed.',
    'successions: similar.find -> findLast (2)': 'Nothing tells which of several similar services was renamed.',
    'comparedPaths: volumesOf(own).find -> findLast': 'Nothing tells which of several volumes has moved.',
    'comparedPaths: env?.find -> findLast': uniqueKey,
    'comparedPaths: factsOf(own).find -> findLast': 'Differs only if two images of PostgreSQL share a network.',
    'comparedPaths: volumesOf(own)[0] -> last': 'The images of PostgreSQL have one volume.',
  },
  'stack/src/review/exposure.ts': { 'routesIn: objects.find -> findLast': uniqueKey },
  'stack/src/review/input-findings.ts': {
    'firstSettings: containers.find -> findLast': uniqueKey,
    'developmentFiles: present.files.find -> findLast': 'Compose finds at most one override file by its name.',
  },
  'stack/src/review/value-findings.ts': {
    'textsAt: objects.find -> findLast': uniqueKey,
    'textsAt: containersIn(objects).find -> findLast': uniqueKey,
    'replacedValues: all[0] -> last': anyCause,
  },
  'stack/src/releases/release-order.ts': {
    'releaseOrder: begun.find -> findLast': 'At most one release of a stack is active.',
    'releaseOrder: begun.find -> findLast (2)': uniqueKey,
  },
  'api/src/authentication/token-user.ts': {
    'get: names.find -> findLast': uniqueKey,
    'get: names.find -> findLast (2)': uniqueKey,
  },
  'api/src/volume/standby-state.ts': {
    'withStandbyInventory: Math.floor -> ceil': 'Changes only the text of an ID.',
  },
  'api/src/images/image-placement.ts': {
    'imagePlacement: failures.find -> findLast': anyCause,
    'chosenNodes: failed.indexOf -> lastIndexOf': uniqueKey,
  },
  'api/src/rollout/retained-config.ts': {
    'isRetainedFor: metadata.ownerReferences?.find -> findLast': 'An object has at most one controller.',
  },
  'api/src/rollout/serving-revisions.ts': {
    'lastGood: others.find -> findLast': uniqueKey,
    'isUp: pod.status?.conditions?.find -> findLast': uniqueKey,
    'withheldPods: set?.metadata.ownerReferences?.find -> findLast': 'An object has at most one controller.',
  },
  'client/src/apply-set.ts': {
    'openApplySet: foreign.find -> findLast': anyCause,
    'parentOf: known.find -> findLast': uniqueKey,
    'listScope: known.find -> findLast': 'Each version of a kind shows the same objects.',
  },
  'client/src/prune-decision.ts': {
    'decidePruning: data.find -> findLast': anyCause,
    'decidePruning: namesOf(object).flatMap((name) => used.get(name) ?? [])[0] -> last': anyCause,
    'ownRetention: Object.entries(doNotPrune).find -> findLast': anyCause,
    'uncheckedRetention: unreadable.find -> findLast': anyCause,
    'servedBy: kind.endsWith -> startsWith': 'These names have a namespace, so none matches a ClusterRole.',
    'beneficiary: kept.find -> findLast': anyCause,
    'protection: neighbors.find -> findLast': anyCause,
  },
  'compose/src/convert/port-uses.ts': {
    'predecessors: candidates[0] -> last': 'No earlier router of the address is a better match for a new one.',
    'predecessors: candidates.find -> findLast':
      'Several match only if they share an address, and then none is the better match.',
  },
  'control-plane/src/admission/pod-certificates.ts': {
    'checkIssued: chain.indexOf -> lastIndexOf': anyCause,
  },
  'control-plane/src/authz/service-address-owners.ts': {
    'conflictError: held.find -> findLast': anyCause,
  },
  'control-plane/src/authz/signer-rights.ts': {
    "requireSignerPermission: signerName.split('/', 1)[0] -> last": oneElement,
  },
  'control-plane/src/backup/backup-expiry.ts': {
    'lastGoodUids: entries.findIndex -> findLastIndex': uniqueKey,
    'lastGoodUids: entries.findIndex -> findLastIndex (2)': uniqueKey,
  },
  'control-plane/src/backup/backup-removal.ts': {
    'removeBackups: failures[0] -> last': anyCause,
  },
  'control-plane/src/backup/backup-task-check.ts': {
    'checkBackupTask: backup.status?.volumes?.find -> findLast': uniqueKey,
  },
  'control-plane/src/backup/cluster-restore.ts': {
    'resetBackups: state.list(resources.backups).find -> findLast': uniqueKey,
    'unbindClaims: manifest.volumes.find -> findLast': uniqueKey,
    'unbindClaims: state .list(resources.storageClasses) .find -> findLast': uniqueKey,
  },
  'control-plane/src/authz/host-mounts.ts': {
    'requireHostMounts: cache .of(resources.pods) .list(namespace) .find -> findLast':
      'Any pod of the claim may be the model, and admission checks the same paths.',
    'requireHostMounts: templatePods(namespace, [claim], cache)[0] -> last':
      'Any pod of the claim may be the model, and admission checks the same paths.',
  },
  'control-plane/src/backup/host-directory-copies.ts': {
    'withReadOnlySources: spec.volumes?.find -> findLast': uniqueKey,

    'withOwnHostDirectories: roots.find -> findLast': 'Outermost paths do not overlap.',
    'unfinishedGroup: kept .map(({ metadata }) => restoreSourceOf(metadata.annotations?.[res -> findLast':
      'Each repetition continues the same group.',
  },
  'control-plane/src/backup/local-tasks.ts': {
    'localRestoreTask: restore.status?.claims?.find -> findLast': uniqueKey,
    'localRestoreTask: restore.spec.claims.find -> findLast': uniqueKey,
    'admittedSnapshot: records.find -> findLast': uniqueKey,
  },
  'control-plane/src/backup/restore-task-check.ts': {
    'checkRestoreTask: restore.status?.claims?.find -> findLast': uniqueKey,
    'checkRestoreTask: restore.spec.claims.find -> findLast': uniqueKey,
  },
  'control-plane/src/backup/task-credentials.ts': {
    'taskWithCredentials: source.tasks(object).find -> findLast': uniqueKey,
  },
  'control-plane/src/copies/copy-room.ts': {
    'missingMemory: containers.find -> findLast': 'Only one container can use more than half of the sum.',
  },
  'control-plane/src/gateway/local-volume-reports.ts': {
    'mustRemove: finalizers[0] -> last': oneElement,
  },
  'control-plane/src/gateway/node-call.ts': {
    "podOnNode: cache .of(resources.pods) .by('node', nodeName) .find -> findLast": uniqueKey,
  },
  'control-plane/src/gateway/pod-certificates.ts': {
    'projectionOf: spec.volumes?.find -> findLast': uniqueKey,
  },
  'control-plane/src/gateway/pod-status-merge.ts': {
    'withStoredCounts: current[list]?.find -> findLast': uniqueKey,
  },
  'control-plane/src/rest/connections/exec-settings.ts': {
    'hasFixedUser: spec.containers.find -> findLast': uniqueKey,
  },
  'control-plane/src/rest/read-scope.ts': {
    'beginningFor: found.kvs[0] -> last': oneElement,
  },
  'control-plane/src/sections/session-sections.ts': {
    'applied: this.#states.find -> findLast': uniqueKey,
  },
  'control-plane/src/volume-copy/reattachment-rules.ts': {
    'reattachment: volumes.find -> findLast': uniqueKey,
    'reattachment: volumes.find -> findLast (2)': 'A claim is bound to one volume.',
  },
  'controllers/src/deployment/canary.ts': {
    'stableOf: old.find -> findLast': uniqueKey,
  },
  'controllers/src/endpoints/service-pods.ts': {
    'hasExited: containers?.[0] -> last': 'The next operand checks every container.',
  },
  'controllers/src/garbage-collector/owner-resolver.ts': {
    'kindId: apiVersion.indexOf -> lastIndexOf': 'An API version has at most one slash.',
  },
  'controllers/src/maintenance/drain-evictions.ts': {
    'evictions: known.find -> findLast': uniqueKey,
    'budgetObstacle: view .of(resources.podDisruptionBudgets) .list(pod.metadata.namespace) -> findLast':
      'The Eviction API rejects a pod with several budgets.',
  },
  'controllers/src/maintenance/drain-moves.ts': {
    'moves: known.find -> findLast': uniqueKey,
    'moves: remaining.find -> findLast': anyCause,
    'moves: remaining.find -> findLast (2)': 'One claim is moving at a time.',
    'moves: remaining[0] -> last': 'All remaining claims are blocked, and their order is arbitrary.',
  },
  'controllers/src/restore/later-revisions.ts': {
    'laterRevisions: owned.find -> findLast': uniqueKey,
    'ownerOf: ownerKinds.find -> findLast': uniqueKey,
  },
  'controllers/src/restore/restore-hold.ts': {
    'restoreHold: view .of(resources.restores) .list(namespace) .find -> findLast': anyCause,
  },
  'controllers/src/restore/restore-member.ts': {
    'replacementObstacle: podsOf([member], view).find -> findLast': anyCause,
  },
  'controllers/src/restore/restore-placement.ts': {
    'placementsOf: restore.status?.claims?.find -> findLast': uniqueKey,
    'needsSwitch: restore.status?.claims?.find -> findLast': uniqueKey,
    'groupOf: members.find -> findLast': uniqueKey,
  },
  'controllers/src/restore/restore-steps.ts': {
    'planRestore: claims?.find -> findLast': uniqueKey,
  },
  'controllers/src/rollout/revision-writes.ts': {
    'proofWrites: [serving.stable].find -> findLast': oneElement,
  },
  'stack/src/copies/proof-verdicts.ts': {
    'judgeFiles: report.volumes.find -> findLast': uniqueKey,
    'gapFinding: gapTexts([gap], names)[0] -> last': oneElement,
    'tableLines: own[0] -> last': 'All tables of a group have the same database.',
  },
  'stack/src/updates/update-rules.ts': {
    'contentsOf: contents.find -> findLast': oneElement,
    'withServing: images.find -> findLast': oneElement,
    'withCheck: updates.find -> findLast': oneElement,
  },
  'controllers/src/snapshot/snapshot-parts.ts': {
    'snapshotFiles: [claim, ...paths].find -> findLast': anyCause,
  },
  'controllers/src/volume-copy/completed-jobs.ts': {
    'stoppedJobs: switched[0] -> last': 'The claims share a namespace.',
  },
  'controllers/src/volume-copy/failover.ts': {
    'targetOf: members[0] -> last': 'No failover starts unless all copies are on one node.',
    'storedDecision: volumes.map(({ volume }) => volumeAccess(volume)).find -> findLast': anyCause,
    'connectedDecision: volumes.find -> findLast': anyCause,
    'failoverStart: volumes.find -> findLast': 'Later locks copy the node and the need for a release from the first.',
  },
  'controllers/src/volume-copy/move-steps.ts': {
    'unreachableNode: members.map((member) => sourceObstacle(member, view)).find -> findLast': anyCause,
  },
  'controllers/src/volume-copy/standby-group.ts': {
    'missingCopy: volumes.find -> findLast': anyCause,
    'missingCopy: volumes.find -> findLast (2)': anyCause,
    'missingCopy: members.find -> findLast': anyCause,
    'missingCopy: places[0] -> last': oneElement,
  },
  'controllers/src/volume-copy/standby-refresh.ts': {
    'attemptsOf: attempts[0] -> last': 'All attempts must have the same ID.',
    'resultWrites: members.find -> findLast': 'The copies of one generation have the same consistency.',
    'resultWrites: attempts.find -> findLast': anyCause,
    'consistencyOf: attempts.find -> findLast': anyCause,
  },
  'node-agent/src/backup/host-directories.ts': {
    'commit: this.#ports.runningPods().find -> findLast': anyCause,
  },
  'node-agent/src/request-log/site-store.ts': { 'excess: sites.find -> findLast': uniqueKey },
  'node-agent/src/volume/local-volumes.ts': {
    'removeDirectory: disk.volumes?.find -> findLast': anyCause,
  },
  'api/src/volume/node-reserves.ts': {
    'reserveBytes: Math.ceil -> floor': 'Moves the limit by a byte.',
  },
  'node-agent/src/volume/space/space-limits.ts': {
    'withMargin: Math.ceil -> floor': 'Moves the limit by a byte.',
  },
  'proxy/src/counted-patterns.ts': {
    'patternStart: /^[\\w/-]*(?![*?{]|\\(\\?[a-zA-Z-]*\\))/.exec(requiredStart(tokensOf(patte -> last': oneElement,
  },
  'api/src/restore/backup-coverage.ts': {
    'mountCoverage: claims.find -> findLast': uniqueKey,

    'mountCoverage: volumes.find -> findLast': uniqueKey,
  },
  'api/src/databases/shared-mounts.ts': {
    'sharedMounts: volumes.find -> findLast': uniqueKey,
  },
  'compose/src/convert/shared-databases.ts': {
    'checkSharedDatabases: services.find -> findLast': uniqueKey,
  },
  'stack/src/records/release-snapshots.ts': {
    'snapshotSets: releases.indexOf -> lastIndexOf': uniqueKey,
  },
  'stack/src/releases/data-risks.ts': {
    'admits: networks?.from?.[0]?.podSelector?.matchExpressions?.[0] -> last': oneElement,

    'admits: members.find -> findLast': uniqueKey,

    'admits: shared.find -> findLast': uniqueKey,
  },
  'node-agent/src/backup/host-sources.ts': {
    'inspect: targets.find -> findLast': anyCause,

    'forCapture: links.find -> findLast': anyCause,
  },
  'api/src/databases/server-commands.ts': {
    'startedByWords: databaseKinds.find -> findLast': uniqueKey,
  },
  'stack/src/releases/stack-data.ts': {
    'dataMounts: planned.find -> findLast': uniqueKey,

    'plannedClaims: shared.find -> findLast': uniqueKey,
  },
  'control-plane/src/stacks/snapshot-expiry.ts': {
    'isInUse: snapshots[0] -> last': 'The snapshots of a set have one namespace.',
  },
};
