import { nodeImages } from '../core/v1/namespace-images.ts';
import type { PolicyRule } from './v1/policy-rule.ts';

// The rules of the default roles. Names and permissions match those of Kubernetes, because charts rely on them.

export const read = ['get', 'list', 'watch'] as const;
const write = ['create', 'delete', 'deletecollection', 'patch', 'update'] as const;

export function on(group: string, resources: readonly string[], verbs: readonly string[]): PolicyRule {
  return { apiGroups: [group], resources, verbs };
}

function onPaths(...nonResourceURLs: readonly string[]): PolicyRule {
  return { nonResourceURLs, verbs: ['get'] };
}

/** Lists the resources together with the given subresources. */
function withSubresources(resources: readonly string[], parts: readonly string[]): readonly string[] {
  return resources.flatMap((resource) => [resource, ...parts.map((part) => `${resource}/${part}`)]);
}

const podConnections = ['pods/attach', 'pods/exec', 'pods/portforward', 'pods/proxy'];
const scaled = ['deployments', 'replicasets', 'statefulsets'];

/** Read access to a namespace, except for Secrets and RBAC objects. */
export const viewRules: readonly PolicyRule[] = [
  on('', ['configmaps', 'endpoints', 'pods', 'serviceaccounts'], read),
  on('', withSubresources(['persistentvolumeclaims', 'services'], ['status']), read),
  on('', withSubresources(['replicationcontrollers'], ['scale', 'status']), read),
  on('', ['bindings', 'events', 'limitranges', 'namespaces/status', 'pods/log', 'pods/status'], read),
  on('', withSubresources(['resourcequotas'], ['status']), read),
  on('', ['namespaces'], read),
  on('apps', ['controllerrevisions', ...withSubresources(['daemonsets'], ['status'])], read),
  on('apps', withSubresources(scaled, ['scale', 'status']), read),
  on('autoscaling', withSubresources(['horizontalpodautoscalers'], ['status']), read),
  on('batch', withSubresources(['cronjobs', 'jobs'], ['status']), read),
  on(
    'berth.dev',
    [
      'backups',
      'backupschedules',
      'healthreports',
      'imagewatches',
      'loadedimages',
      'restores',
      'routemiddlewares',
      'stackcopies',
      'stackmoves',
      'stackreleases',
    ],
    read,
  ),
  on('berth.dev', ['storedbackups'], ['list']),
  on('discovery.k8s.io', ['endpointslices'], read),
  on('events.k8s.io', ['events'], read),
  on(
    'extensions',
    [
      ...withSubresources(['daemonsets', 'ingresses'], ['status']),
      ...withSubresources(['deployments', 'replicasets'], ['scale', 'status']),
    ],
    read,
  ),
  on('extensions', ['networkpolicies', 'replicationcontrollers/scale'], read),
  on('networking.k8s.io', [...withSubresources(['ingresses'], ['status']), 'networkpolicies'], read),
  on('policy', withSubresources(['poddisruptionbudgets'], ['status']), read),
  on('resource.k8s.io', [...withSubresources(['resourceclaims'], ['status']), 'resourceclaimtemplates'], read),
  on('scheduling.k8s.io', withSubresources(['podgroups'], ['status']), read),
];

/** Write access, reading Secrets, connecting to pods, and impersonating the service accounts of the namespace. */
export const editRules: readonly PolicyRule[] = [
  on('', [...podConnections, 'secrets', 'services/proxy'], read),
  on('', ['serviceaccounts'], ['impersonate']),
  on('', ['pods', ...podConnections], write),
  on('', ['pods/eviction', 'serviceaccounts/token'], ['create']),
  on('', ['configmaps', 'events', 'persistentvolumeclaims', 'secrets', 'serviceaccounts'], write),
  on('', ['replicationcontrollers', 'replicationcontrollers/scale', 'services', 'services/proxy'], write),
  on('apps', ['daemonsets', 'deployments/rollback', ...withSubresources(scaled, ['scale'])], write),
  on('autoscaling', ['horizontalpodautoscalers'], write),
  on('batch', ['cronjobs', 'jobs'], write),
  on(
    'berth.dev',
    [
      'backups',
      'backupschedules',
      'healthreports',
      'imagewatches',
      'restores',
      'routemiddlewares',
      'stackcopies',
      'stackmoves',
      'stackreleases',
    ],
    write,
  ),
  on('berth.dev', ['storedbackups/restore', 'storedbackups/verify'], ['create']),
  on('coordination.k8s.io', ['leases'], [...read, ...write]),
  on('events.k8s.io', ['events'], write),
  // No longer served, but a user can only grant what they have, and old charts still grant these.
  on(
    'extensions',
    ['daemonsets', 'deployments/rollback', 'ingresses', 'networkpolicies', 'replicationcontrollers/scale'],
    write,
  ),
  on('extensions', withSubresources(['deployments', 'replicasets'], ['scale']), write),
  on('networking.k8s.io', ['ingresses', 'networkpolicies'], write),
  on('policy', ['poddisruptionbudgets'], write),
  on('resource.k8s.io', ['resourceclaims', 'resourceclaimtemplates'], write),
  on('scheduling.k8s.io', ['podgroups'], write),
];

/** Managing the roles and role bindings of the namespace. */
export const adminRules: readonly PolicyRule[] = [
  on('authorization.k8s.io', ['localsubjectaccessreviews'], ['create']),
  on('berth.dev', ['storedbackups'], ['delete']),
  on('rbac.authorization.k8s.io', ['rolebindings', 'roles'], [...read, ...write]),
];

/** `kubectl top`. */
export const metricsRules: readonly PolicyRule[] = [on('metrics.k8s.io', ['nodes', 'pods'], read)];

const everything: readonly PolicyRule[] = [
  { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
  { nonResourceURLs: ['*'], verbs: ['*'] },
];

const health = ['/healthz', '/livez', '/readyz'];
const version = ['/version', '/version/'];
const writeEvents = [on('', ['events'], ['create', 'patch', 'update']), on('events.k8s.io', ['events'], write)];

/** The rules of the roles that are not aggregated, by role name. */
export const plainRules: Readonly<Record<string, readonly PolicyRule[]>> = {
  // The timeline shows each user only the objects that they may list.
  'berth:timeline-viewer': [onPaths('/berth/v1/history')],
  // The search finds only the objects that the user may list.
  'berth:search-viewer': [onPaths('/berth/v1/search')],
  // An export holds only the objects that the user may list.
  'berth:export-viewer': [onPaths('/berth/v1/export')],
  'berth:capacity-viewer': [onPaths('/berth/v1/export/capacity')],
  'berth:planner': [{ nonResourceURLs: ['/berth/v1/plan'], verbs: ['post'] }],
  'cluster-admin': everything,
  // The response contains only what the user may list.
  'berth:health-viewer': [onPaths('/berth/v1/health')],
  // The responses contain only what the user may read. A POST tries a connection, which also needs `pods/exec`.
  'berth:policy-viewer': [
    onPaths('/berth/v1/network/policies', '/berth/v1/network/certificates'),
    { nonResourceURLs: ['/berth/v1/network/can-reach'], verbs: ['get', 'post'] },
  ],
  'berth:network-viewer': [onPaths('/berth/v1/network', '/berth/v1/network/sites')],
  'system:auth-delegator': [
    on('authentication.k8s.io', ['tokenreviews'], ['create']),
    on('authorization.k8s.io', ['subjectaccessreviews'], ['create']),
  ],
  'system:basic-user': [
    on('authentication.k8s.io', ['selfsubjectreviews'], ['create']),
    on('authorization.k8s.io', ['selfsubjectaccessreviews', 'selfsubjectrulesreviews'], ['create']),
  ],
  'system:cluster-trust-bundle-discovery': [on('certificates.k8s.io', ['clustertrustbundles'], read)],
  'system:controller:horizontal-pod-autoscaler': [
    on('custom.metrics.k8s.io', ['*'], read),
    on('external.metrics.k8s.io', ['*'], read),
  ],
  'system:discovery': [onPaths('/api', '/api/*', '/apis', '/apis/*', ...health, '/openapi', '/openapi/*', ...version)],
  'system:kube-scheduler': [
    ...writeEvents,
    on('', ['nodes', 'pods', 'namespaces', 'replicationcontrollers', 'services'], read),
    on('', ['pods'], ['delete']),
    on('', ['bindings', 'pods/binding'], ['create']),
    on('', ['pods/status'], ['patch', 'update']),
    on('', ['persistentvolumeclaims', 'persistentvolumes'], read),
    on('apps', ['replicasets', 'statefulsets'], read),
    on('coordination.k8s.io', ['leases'], ['create', 'get', 'list', 'update', 'watch']),
    on('authentication.k8s.io', ['tokenreviews'], ['create']),
    on('authorization.k8s.io', ['subjectaccessreviews'], ['create']),
    on('coordination.k8s.io', ['leasecandidates'], [...read, ...write]),
    on('extensions', ['replicasets'], read),
    on('policy', ['poddisruptionbudgets'], read),
    on('storage.k8s.io', ['csidrivers', 'csinodes', 'csistoragecapacities', 'volumeattachments'], read),
  ],
  'system:kubelet-api-admin': [
    on('', ['nodes'], [...read, 'proxy']),
    on(
      '',
      ['nodes/configz', 'nodes/healthz', 'nodes/log', 'nodes/metrics', 'nodes/pods', 'nodes/proxy', 'nodes/stats'],
      ['*'],
    ),
  ],
  'system:monitoring': [
    onPaths(...health.flatMap((path) => [path, `${path}/*`]), '/metrics', '/metrics/slis', '/flagz', '/statusz'),
  ],
  'system:node-problem-detector': [on('', ['nodes'], ['get']), on('', ['nodes/status'], ['patch']), ...writeEvents],
  'system:persistent-volume-provisioner': [
    on('', ['persistentvolumes'], ['create', 'delete', ...read]),
    on('', ['persistentvolumeclaims'], [...read, 'update']),
    on('storage.k8s.io', ['storageclasses'], read),
    on('', ['events'], ['watch']),
    ...writeEvents,
  ],
  'system:public-info-viewer': [onPaths(...health, ...version)],
  'system:service-account-issuer-discovery': [
    onPaths(...['/.well-known/openid-configuration', '/openid/v1/jwks'].flatMap((path) => [path, `${path}/`])),
  ],
  'system:volume-scheduler': [
    on('', ['persistentvolumes'], [...read, 'patch', 'update']),
    on('', ['persistentvolumeclaims'], [...read, 'patch', 'update']),
    on('storage.k8s.io', ['storageclasses'], read),
  ],
};

export const nodeImageRules: readonly PolicyRule[] = [
  { apiGroups: [nodeImages.group], resources: ['nodeimages'], verbs: ['get', 'list'] },
  {
    apiGroups: [nodeImages.group],
    resources: ['nodeimages/files', 'nodeimages/inspect', 'nodeimages/load'],
    verbs: ['create'],
  },
];

export const namespacePlanRules: readonly PolicyRule[] = [on('berth.dev', ['plans'], ['create'])];

const gatewayGroup = 'gateway.networking.k8s.io';
const gatewayPlurals = [
  'backendtlspolicies',
  'gateways',
  'grpcroutes',
  'httproutes',
  'listenersets',
  'referencegrants',
  'tcproutes',
  'tlsroutes',
  'udproutes',
];
export const gatewayViewRules: readonly PolicyRule[] = [on(gatewayGroup, gatewayPlurals, read)];
export const gatewayEditRules: readonly PolicyRule[] = [on(gatewayGroup, gatewayPlurals, write)];

export const snapshotViewRules: readonly PolicyRule[] = [on('snapshot.storage.k8s.io', ['volumesnapshots'], read)];
export const snapshotEditRules: readonly PolicyRule[] = [on('snapshot.storage.k8s.io', ['volumesnapshots'], write)];
