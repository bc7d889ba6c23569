/** The mutants that change no behaviour: by file, the name that `npm run test:mutants` prints, and the reason. */
export const equivalentMutants: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'api/src/rbac/rule-cover.ts': {
    'covers: verbs.every -> some': 'A single permission has one verb.',
    'covers: resourceNames.every -> some': 'A single permission has at most one name, and none is handled before.',
  },
  'client/src/apply-set.ts': {
    'pruneApplySet: options.dryRun -> false': 'The write that follows would be a dry run too.',
  },
  'compose/src/deploy/stack-pruning.ts': {
    'unusedContents: contents.length === 0 -> false': 'Only saves requests: the result is empty anyway.',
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
    'expireBackups: expired.length === 0 -> false': 'Only expired backups are removed.',
    'lastGoodUids: !expired.includes(each) -> true': 'Reading a manifest twice selects the same backups.',
    'lastGoodUids: kept().isDisjointFrom(new Set(expired.map(({ uid }) => uid))) -> false':
      'Only saves reads: further copies cannot make a displaced one the newest.',
  },
  'control-plane/src/gateway/node-assignment.ts': {
    'dropReference: config === undefined -> false': 'An entry exists while it has a user.',
    "furtherReferences: kind !== 'PersistentVolumeClaim' -> false": 'No other referenced kind has spec.volumeName.',
    'furtherReferences: volumeName === undefined -> false': 'A reference without a name finds no volume.',
  },
  'controllers/src/deployment/canary.ts': {
    'nextCanary: current === undefined -> false': 'Narrows the type: without a ReplicaSet there is no state.',
    'nextCanary: step.durationMs !== undefined -> true': 'A comparison with undefined is false.',
  },
  'controllers/src/endpoints/canary-endpoints.ts': {
    'canaryEndpoints: stable !== undefined -> true': 'Narrows the type: a revision without a state has no weight.',
  },
  'controllers/src/maintenance/drain-evictions.ts': {
    'evictions: rejected !== undefined -> true': 'Without a rejection, the delay counts from 1970 and has passed.',
  },
  'controllers/src/restore/restore-steps.ts': {
    'commit: !hasOwnLock(member) -> true': 'Setting the same lock again writes nothing.',
  },
  'controllers/src/routes/inputs/host-claims.ts': {
    'hostOwners: sharedWith.size > 0 -> >=': 'An empty set of guests admits no namespace.',
    'hostOwners: sharedWith.size > 0 -> true': 'An empty set of guests admits no namespace.',
    'changedHosts: before === after -> false': 'A record does not differ from itself.',
  },
  'controllers/src/stateful-set/stateful-claims.ts': {
    'newClaim: metadata.annotations === undefined -> false': 'An undefined field is not stored.',
    'newClaim: spec === undefined -> false': 'An undefined field is not stored.',
    'retentionWrites: prefixes.length === 0 -> false': 'Without a prefix, no claim has an ordinal.',
  },
  'controllers/src/volume/volume-controller.ts': {
    'discardedClone: record === undefined -> false': 'Narrows the type: a volume without a record awaits no clone.',
  },
  'controllers/src/volume-copy/copy-cleanup-controller.ts': {
    'copyCleanupController: !hasCopies(volume) -> false': 'Without copies, the plan is empty anyway.',
  },
  'controllers/src/volume-copy/failover.ts': {
    'endWrites: copies.standby === undefined -> false':
      'Narrows the type: a volume that fails over has a standby copy.',
  },
};
