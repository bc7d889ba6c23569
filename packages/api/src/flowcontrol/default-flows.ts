import type { FieldErrorList } from '../errors/field-error-list.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import type { FlowRule } from './v1/flow-rule.ts';
import type { FlowSchema } from './v1/flow-schema.ts';
import type { FlowSubject } from './v1/flow-subject.ts';
import type { PriorityLevelConfiguration } from './v1/priority-level-configuration.ts';

/** The flow schemas and priority levels that every cluster has. Names and numbers are those of Kubernetes 1.33, unless a comment says otherwise. */

const apiVersion = 'flowcontrol.apiserver.k8s.io/v1';
/** `true`: the cluster restores the default spec of the object. `false`: an administrator owns it. */
export const autoupdateSpecAnnotation = 'apf.kubernetes.io/autoupdate-spec';
const annotations = { [autoupdateSpecAnnotation]: 'true' };

/** The schema and the level of each of these names cannot be changed, so that every request has a level and administrators have no limit. */
export function isMandatoryFlowObject(name: string | undefined): boolean {
  return name === 'exempt' || name === 'catch-all';
}

function level(name: string, spec: NonNullable<PriorityLevelConfiguration['spec']>): PriorityLevelConfiguration {
  return { apiVersion, kind: 'PriorityLevelConfiguration', metadata: { name, annotations }, spec };
}

function queuingLevel(
  name: string,
  {
    handSize = 6,
    queues,
    ...shares
  }: { nominalConcurrencyShares: number; lendablePercent: number; queues: number; handSize?: number },
): PriorityLevelConfiguration {
  const limitResponse = { type: 'Queue', queuing: { queues, handSize, queueLengthLimit: 50 } };
  return level(name, { type: 'Limited', limited: { ...shares, limitResponse } });
}

export const defaultPriorityLevels: readonly PriorityLevelConfiguration[] = [
  level('exempt', { type: 'Exempt', exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 } }),
  level('catch-all', {
    type: 'Limited',
    limited: { nominalConcurrencyShares: 5, lendablePercent: 0, limitResponse: { type: 'Reject' } },
  }),
  queuingLevel('leader-election', { nominalConcurrencyShares: 10, lendablePercent: 0, queues: 16, handSize: 4 }),
  queuingLevel('node-high', { nominalConcurrencyShares: 40, lendablePercent: 25, queues: 64 }),
  queuingLevel('system', { nominalConcurrencyShares: 30, lendablePercent: 33, queues: 64 }),
  queuingLevel('workload-high', { nominalConcurrencyShares: 40, lendablePercent: 50, queues: 128 }),
  queuingLevel('workload-low', { nominalConcurrencyShares: 100, lendablePercent: 90, queues: 128 }),
  queuingLevel('global-default', { nominalConcurrencyShares: 20, lendablePercent: 50, queues: 128 }),
];

const group = (name: string): FlowSubject => ({ kind: 'Group', group: { name } });
const user = (name: string): FlowSubject => ({ kind: 'User', user: { name } });
const systemAccount = (name: string): FlowSubject => ({
  kind: 'ServiceAccount',
  serviceAccount: { namespace: 'kube-system', name },
});

const allUsers = [group('system:unauthenticated'), group('system:authenticated')];
const nodes = [group('system:nodes')];
const accounts = [group('system:serviceaccounts')];
const controllerManager = user('system:kube-controller-manager');
const scheduler = user('system:kube-scheduler');

type Requests = Omit<FlowRule, 'subjects'>;
type ResourceRule = NonNullable<FlowRule['resourceRules']>[number];

const all = ['*'];
const everything: Requests = {
  resourceRules: [{ verbs: all, apiGroups: all, resources: all, clusterScope: true, namespaces: all }],
  nonResourceRules: [{ verbs: all, nonResourceURLs: all }],
};

function locks(apiGroup: string, ...resources: readonly string[]): ResourceRule {
  return { verbs: ['get', 'create', 'update'], apiGroups: [apiGroup], resources, namespaces: all };
}

const leases = locks('coordination.k8s.io', 'leases');

interface SchemaRow {
  readonly level: string;
  readonly precedence: number;
  /** Default: by user. */
  readonly flows?: 'ByNamespace' | 'none';
  readonly subjects: readonly FlowSubject[];
  /** Default: all. */
  readonly requests?: Requests;
}

const schemaRows: Readonly<Record<string, SchemaRow>> = {
  exempt: { level: 'exempt', precedence: 1, flows: 'none', subjects: [group('system:masters')] },
  probes: {
    level: 'exempt',
    precedence: 2,
    flows: 'none',
    subjects: allUsers,
    requests: { nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['/healthz', '/readyz', '/livez'] }] },
  },
  'system-leader-election': {
    level: 'leader-election',
    precedence: 100,
    subjects: [controllerManager, scheduler, systemAccount('*')],
    requests: { resourceRules: [leases] },
  },
  'endpoint-controller': {
    level: 'workload-high',
    precedence: 150,
    subjects: [
      controllerManager,
      systemAccount('endpoint-controller'),
      systemAccount('endpointslicemirroring-controller'),
    ],
    requests: { resourceRules: [locks('', 'endpoints')] },
  },
  'workload-leader-election': {
    level: 'leader-election',
    precedence: 200,
    subjects: [systemAccount('*')],
    requests: { resourceRules: [locks('', 'endpoints', 'configmaps'), leases] },
  },
  'system-node-high': {
    level: 'node-high',
    precedence: 400,
    subjects: nodes,
    requests: {
      resourceRules: [
        { verbs: all, apiGroups: [''], resources: ['nodes', 'nodes/status'], clusterScope: true, namespaces: all },
        { ...leases, verbs: all },
      ],
    },
  },
  'system-nodes': { level: 'system', precedence: 500, subjects: nodes },
  'kube-controller-manager': {
    level: 'workload-high',
    precedence: 800,
    flows: 'ByNamespace',
    subjects: [controllerManager],
  },
  'kube-scheduler': { level: 'workload-high', precedence: 800, flows: 'ByNamespace', subjects: [scheduler] },
  'kube-system-service-accounts': {
    level: 'workload-high',
    precedence: 900,
    flows: 'ByNamespace',
    subjects: [systemAccount('*')],
  },
  // Only in Berth. A flow of their own keeps an operator's lease renewals from waiting behind the other requests of its namespace.
  'service-account-leader-election': {
    level: 'workload-low',
    precedence: 8_999,
    subjects: accounts,
    requests: { resourceRules: [leases] },
  },
  'service-accounts': { level: 'workload-low', precedence: 9_000, subjects: accounts },
  'global-default': { level: 'global-default', precedence: 9_900, subjects: allUsers },
  'catch-all': { level: 'catch-all', precedence: 10_000, subjects: allUsers },
};

export const defaultFlowSchemas: readonly FlowSchema[] = Object.entries(schemaRows).map(
  ([name, { flows = 'ByUser', requests = everything, subjects, ...row }]) => ({
    apiVersion,
    kind: 'FlowSchema',
    metadata: { name, annotations },
    spec: {
      priorityLevelConfiguration: { name: row.level },
      matchingPrecedence: row.precedence,
      ...(flows === 'none' ? {} : { distinguisherMethod: { type: flows } }),
      rules: [{ subjects, ...requests }],
    },
  }),
);

type FlowObject = FlowSchema | PriorityLevelConfiguration;

/** Whether an object has the spec of its default. The shares of the level `exempt` are the administrator's to set. */
export function hasDefaultSpec({ metadata, spec }: FlowObject, wanted: FlowObject): boolean {
  if (metadata.name === 'exempt' && spec !== undefined && 'type' in spec) return spec.type === 'Exempt';
  return deepEqual(spec, wanted.spec);
}

export function checkMandatorySpec(object: FlowObject, defaults: readonly FlowObject[], errors: FieldErrorList): void {
  const { name } = object.metadata;
  const wanted = isMandatoryFlowObject(name) ? defaults.find(({ metadata }) => metadata.name === name) : undefined;
  if (wanted !== undefined && !hasDefaultSpec(object, wanted))
    errors.invalid('spec', object.spec, `spec of '${name}' must equal the fixed value`);
}
