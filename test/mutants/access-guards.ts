import type { GuardGroup } from './guard-list.ts';

/** The code that decides to grant access. */
export const accessGuards: readonly GuardGroup[] = [
  {
    name: 'layers of other images',
    code: { 'node-agent/src/image/listed-images.ts': { except: ['listedImages'] } },
    tests: ['node-agent/test/image/listed-images.test.ts'],
  },
  {
    name: 'accounts of a restored cluster',
    code: { 'control-plane/src/recovery/earlier-accounts.ts': {} },
    tests: ['control-plane/test/guards/earlier-accounts.test.ts'],
  },
  {
    name: 'SSH keys of a new server',
    code: { 'cli/src/remote/account-keys.ts': { only: ['keysToCopy'] } },
    tests: ['cli/test/account-keys.test.ts'],
  },
  {
    name: 'authors of releases',
    code: { 'control-plane/src/stacks/release-admission.ts': {}, 'control-plane/src/authn/delegations.ts': {} },
    tests: ['control-plane/test/guards/release-authors.test.ts'],
  },
  {
    name: 'users of commands',
    code: { 'control-plane/src/rest/connections/exec-settings.ts': {} },
    tests: ['control-plane/test/guards/exec-settings.test.ts'],
  },
  {
    name: 'admission into sealed namespaces',
    code: { 'registry/src/admission/namespace-seal.ts': {}, 'api/src/restore/seal-obstacles.ts': {} },
    tests: ['registry/test/sealed-namespaces.test.ts'],
  },
  {
    name: 'pods of sealed namespaces',
    code: {
      'node-agent/src/dns/sealed-answer.ts': {},
      'node-agent/src/seal/seal-enforcer.ts': { only: ['admit', 'dnsClientAt'] },
    },
    tests: ['node-agent/test/seal/sealed-names.test.ts', 'node-agent/test/seal/seal-rules.test.ts'],
  },
  {
    name: 'closed namespaces',
    code: { 'proxy/src/closed-namespaces.ts': {} },
    tests: ['proxy/test/closed-namespaces.test.ts'],
  },
  {
    name: 'restored objects',
    code: { 'api/src/restore/namespace-copy.ts': {}, 'api/src/restore/restored-owners.ts': {} },
    tests: ['client/test/restore-rules.test.ts'],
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
      'control-plane/src/authz/host-mounts.ts': {},
      'control-plane/src/backup/host-directory-access.ts': {},
      'control-plane/src/backup/host-directory-copies.ts': {},
      'control-plane/src/backup/backup-omissions.ts': {},
    },
    tests: ['host-directories', 'backup-omissions', 'task-credentials'].map(
      (name) => `control-plane/test/guards/${name}.test.ts`,
    ),
  },
  {
    name: 'paths of host directories',
    code: {
      'node-agent/src/volume/files/host-directory.ts': {},
      'node-agent/src/volume/files/directory-exchange.ts': {},
      'node-agent/src/backup/host-directories.ts': { except: ['download'] },
      'node-agent/src/backup/host-sources.ts': {},
    },
    tests: [
      'node-agent/test/volume/directory-exchange.test.ts',
      'node-agent/test/volume/host-directories.test.ts',
      'node-agent/test/volume/host-sources.test.ts',
    ],
  },
  {
    name: 'task credentials',
    code: {
      'control-plane/src/backup/task-credentials.ts': {},
      'control-plane/src/backup/backup-task-check.ts': {},
      'control-plane/src/backup/restore-task-check.ts': {},
      'control-plane/src/backup/local-tasks.ts': {},
      'controllers/src/snapshot/snapshot-parts.ts': {
        only: ['snapshotFiles', 'refillFiles', 'copiedPart', 'setAsideSource'],
      },
    },
    tests: ['control-plane/test/guards/task-credentials.test.ts', 'control-plane/test/guards/copied-data.test.ts'],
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
      'api/src/features/minimum-version.ts': {},
      'controllers/src/feature-uses.ts': {},
      'upgrade/src/upgrade-plan.ts': { only: ['featureFindings', 'isBlocked'] },
    },
    tests: ['controllers/test/feature-uses.test.ts', 'api/test/feature-table.test.ts', 'upgrade/test/planner.test.ts'],
  },
  {
    name: 'layers of a base image',
    code: {
      'node-agent/src/image/proven-bases.ts': {},
      'node-agent/src/image/private-images.ts': { only: ['isGuarded'] },
    },
    tests: ['node-agent/test/image/proven-bases.test.ts'],
  },
];
