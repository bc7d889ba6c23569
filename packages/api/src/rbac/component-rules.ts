import { on, read } from './default-rules.ts';
import type { PolicyRule } from './v1/policy-rule.ts';

// The roles of Kubernetes' own components. Berth's servers and agents do not use them, but manifests of add-ons bind them.

const follow = ['list', 'watch'];
const recordEvents = ['', 'events.k8s.io'].map((group) => on(group, ['events'], ['create', 'patch', 'update']));
const reviews = [
  on('authentication.k8s.io', ['tokenreviews'], ['create']),
  on('authorization.k8s.io', ['subjectaccessreviews'], ['create']),
];
const requestCertificates = on('certificates.k8s.io', ['certificatesigningrequests'], ['create', ...read]);
const manage = ['create', 'delete', 'get', 'patch', 'update'];

function named(name: string, rule: PolicyRule): PolicyRule {
  return { ...rule, resourceNames: [name] };
}

const approvers = ['kube-apiserver-client', 'kube-apiserver-client-kubelet', 'kubelet-serving', 'legacy-unknown'].map(
  (signer) => [
    `system:certificates.k8s.io:${signer}-approver`,
    [named(`kubernetes.io/${signer}`, on('certificates.k8s.io', ['signers'], ['approve']))],
  ],
);

const nodeClients = ['nodeclient', 'selfnodeclient'].map((kind) => [
  `system:certificates.k8s.io:certificatesigningrequests:${kind}`,
  [on('certificates.k8s.io', [`certificatesigningrequests/${kind}`], ['create'])],
]);

/** The rules of ClusterRoles, by role name. */
export const componentRules: Readonly<Record<string, readonly PolicyRule[]>> = {
  ...Object.fromEntries([...approvers, ...nodeClients]),
  'system:heapster': [on('', ['events', 'namespaces', 'nodes', 'pods'], read), on('extensions', ['deployments'], read)],
  'system:kube-aggregator': [on('', ['endpoints', 'services'], read)],
  'system:kube-controller-manager': [
    ...recordEvents,
    ...reviews,
    on('*', ['*'], follow),
    on('', ['configmaps', 'namespaces'], ['get']),
    on('', ['secrets'], ['create', 'delete', 'get', 'update']),
    on('', ['serviceaccounts'], ['create', 'get', 'update']),
    on('', ['serviceaccounts/token'], ['create']),
    on('coordination.k8s.io', ['leases'], ['create']),
    named('kube-controller-manager', on('coordination.k8s.io', ['leases'], ['get', 'update'])),
  ],
  'system:kube-dns': [on('', ['endpoints', 'services'], follow)],
  'system:node': [
    ...reviews,
    requestCertificates,
    on('', ['configmaps', 'secrets', 'services'], read),
    on('', ['endpoints', 'persistentvolumeclaims', 'persistentvolumes'], ['get']),
    on('', ['events'], ['create', 'patch', 'update']),
    on('', ['nodes'], ['create', 'patch', 'update', ...read]),
    on('', ['nodes/status', 'pods/status'], ['patch', 'update']),
    on('', ['persistentvolumeclaims/status'], ['get', 'patch', 'update']),
    on('', ['pods'], ['create', 'delete', ...read]),
    on('', ['pods/eviction', 'serviceaccounts/token'], ['create']),
    on('authorization.k8s.io', ['localsubjectaccessreviews'], ['create']),
    on('coordination.k8s.io', ['leases'], manage),
    on('node.k8s.io', ['runtimeclasses'], read),
    on('storage.k8s.io', ['csidrivers'], read),
    on('storage.k8s.io', ['csinodes'], manage),
    on('storage.k8s.io', ['volumeattachments'], ['get']),
  ],
  'system:node-bootstrapper': [requestCertificates],
  'system:node-proxier': [
    ...recordEvents,
    on('', ['endpoints', 'services'], follow),
    on('', ['nodes'], read),
    on('discovery.k8s.io', ['endpointslices'], follow),
    on('networking.k8s.io', ['servicecidrs'], follow),
  ],
};

/** The rules of the Role in `kube-system` that a component uses for leader election. */
export function leaderElectionRules(component: string): readonly PolicyRule[] {
  return [
    on('', ['configmaps'], ['watch']),
    named(component, on('', ['configmaps'], ['get', 'update'])),
    on('coordination.k8s.io', ['leasecandidates', 'leases'], ['create', 'update', ...read]),
  ];
}
