import type { Selection } from './instrumentation.ts';

/** Paths are relative to `packages`. */
export interface GuardGroup {
  readonly name: string;
  /** A selection leaves out the code that only words a message, reports progress or schedules work. */
  readonly code: Readonly<Record<string, Selection>>;
  /** Unit tests, the most specific first: a later file gets only the mutants that are left. */
  readonly tests: readonly string[];
}

/** The code that `npm run test:mutants` changes, by the decision that it makes. */
export const guards: Readonly<Record<string, readonly GuardGroup[]>> = {
  'delete data': [
    {
      name: 'retention',
      code: { 'controllers/src/backup/backup-retention.ts': {}, 'controllers/src/backup/backup-rotation.ts': {} },
      tests: ['controllers/test/backup-retention.test.ts', 'control-plane/test/backup-expiry.test.ts'],
    },
    {
      name: 'restores',
      code: {
        'controllers/src/restore/restore-member.ts': {},
        'controllers/src/restore/restore-steps.ts': { except: ['warningsOf', 'report', 'progressOf', 'results'] },
      },
      tests: ['controllers/test/restore.test.ts', 'controllers/test/restore-with-copies.test.ts'],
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
        'controllers/test/persistent-volumes.test.ts',
        'controllers/test/volume-snapshots.test.ts',
        'controllers/test/volume-copy-guards.test.ts',
      ],
    },
    {
      name: 'free space',
      code: { 'node-agent/src/volume/space/space-limits.ts': {}, 'node-agent/src/volume/space/turn-queue.ts': {} },
      tests: ['node-agent/test/volume/volume-space.test.ts'],
    },
    {
      name: 'pruning',
      code: { 'client/src/apply-set.ts': { except: ['place'] }, 'compose/src/deploy/stack-pruning.ts': {} },
      tests: [],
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
      name: 'failover',
      code: { 'controllers/src/volume-copy/failover.ts': { except: ['seconds'] } },
      tests: [
        'controllers/test/volume-copy-guards.test.ts',
        'controllers/test/standby-groups.test.ts',
        'controllers/test/volume-copies.test.ts',
      ],
    },
  ],
  'finish a drain': [
    {
      name: 'drains',
      code: {
        'controllers/src/maintenance/node-drain.ts': { except: ['stayingSnapshots', 'summaryOf'] },
        'controllers/src/maintenance/drain-evictions.ts': {},
        'controllers/src/maintenance/drain-moves.ts': { except: ['isWaiting', 'why'] },
      },
      tests: ['controllers/test/drain-moves.test.ts'],
    },
  ],
  'give a revision traffic': [
    {
      name: 'canaries',
      code: {
        'controllers/src/deployment/canary.ts': {},
        'controllers/src/endpoints/canary-endpoints.ts': { except: ['canaryWatches'] },
        'api/src/rollout/canary-state.ts': { only: ['canaryWeight'] },
      },
      tests: ['rehearsal/test/canary.test.ts'],
    },
  ],
  'assign a host': [
    {
      name: 'host ownership',
      code: {
        'controllers/src/routes/inputs/host-claims.ts': {},
        'controllers/src/routes/inputs/host-patterns.ts': {},
      },
      tests: [
        'controllers/test/routes/ingress.test.ts',
        'controllers/test/routes/wildcard-certificates.test.ts',
        'controllers/test/routes/gateway.test.ts',
      ],
    },
  ],
  'grant access': [
    {
      name: 'RBAC',
      code: {
        'api/src/rbac/access.ts': {},
        'api/src/rbac/granted-subject.ts': {},
        'api/src/rbac/rule-cover.ts': { except: ['compactRules', 'ruleWords', 'ruleText'] },
        'control-plane/src/authz/authorization.ts': {},
        'control-plane/src/authz/role-escalation.ts': {},
        'control-plane/src/authz/role-grants.ts': {},
      },
      tests: [
        'api/test/rbac/rule-cover.test.ts',
        'control-plane/test/security/roles.test.ts',
        'control-plane/test/security/role-escalation.test.ts',
        'control-plane/test/security/recorded-grants.test.ts',
      ],
    },
  ],
};
