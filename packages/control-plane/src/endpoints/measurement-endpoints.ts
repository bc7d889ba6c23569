import { type Endpoint, type EndpointGroup, json, type Parameter } from './endpoint.ts';

const ofUsers = { callers: { kind: 'users' }, stability: 'stable' } as const;
const ofViewers = { callers: { kind: 'path', defaultRole: 'berth:network-viewer' }, stability: 'stable' } as const;
const onlyNamespace: Parameter = { description: 'Considers only this namespace.' };

const canReach = {
  ...ofUsers,
  path: '/network/can-reach',
  parameters: {
    from: { description: '`pod/NAMESPACE/NAME`, `proxy` or an IPv4 address.', isRequired: true },
    to: { description: '`pod/NAMESPACE/NAME`, `service/NAMESPACE/NAME` or an IPv4 address.', isRequired: true },
    port: { description: 'The number or the name of the port.', isRequired: true },
    protocol: {
      description: 'The protocol.',
      schema: { type: 'string', enum: ['TCP', 'UDP', 'SCTP'], default: 'TCP' },
    },
  },
  response: json('ReachReport'),
} as const;

export const networkEndpoints: EndpointGroup = {
  title: 'Network',
  endpoints: [
    {
      ...ofViewers,
      id: 'getNetwork',
      method: 'GET',
      path: '/network',
      summary: 'Returns the [paths](overlay.md#status) between nodes.',
      parameters: { node: { description: 'Returns only the paths of this node.' } },
      response: json('NetworkStatus'),
      failures: { 404: 'The node is unknown.' },
    },
    {
      ...ofViewers,
      id: 'getSiteNetwork',
      method: 'GET',
      path: '/network/sites',
      summary: 'Summarizes the paths for each pair of zones.',
      response: json('SiteNetwork'),
    },
    {
      ...ofUsers,
      id: 'listRouteCertificates',
      method: 'GET',
      path: '/network/certificates',
      summary:
        'Lists the expiry and issuer of the certificates of routes, in the namespaces whose Ingresses the user may list.',
      parameters: {
        namespace: onlyNamespace,
        host: { description: 'Also says whether the cluster gives this host name HTTPS.' },
      },
      response: json('RouteCertificateList'),
    },
    {
      ...ofUsers,
      id: 'getPolicyStatus',
      method: 'GET',
      path: '/network/policies',
      summary: 'Returns the state of the [network policies](network-policies.md) on each node, and the denied flows.',
      parameters: { namespace: onlyNamespace },
      response: json('PolicyStatusReport'),
      failures: { 403: 'The user may not list the pods and policies of the namespace.' },
    },
    {
      id: 'sealNamespace',
      method: 'POST',
      path: '/seals/{namespace}',
      summary: '[Seals](sealed-namespaces.md) a namespace that has no pods yet, until it is deleted.',
      callers: { kind: 'objects', permission: "`create` on the namespace's `networkpolicies`" },
      stability: 'internal',
      parameters: { namespace: { description: 'The name of the namespace.' } },
      status: 204,
      failures: { 409: 'The namespace has pods, or belongs to the system.' },
    },
    {
      ...canReach,
      id: 'explainConnection',
      method: 'GET',
      summary: '[Explains](network-policies.md#explain-a-verdict) whether the policies allow a connection.',
      failures: { 403: 'The user may not read the source or the destination.' },
    },
    {
      ...canReach,
      id: 'tryConnection',
      method: 'POST',
      summary: 'Explains whether the policies allow a connection, and tries it from the source pod.',
      failures: {
        403: 'The user may not read the source or the destination, or lacks `pods/exec` on the source.',
        503: 'The node of the source cannot be reached, or the cluster is simulated.',
      },
    },
  ],
};

const namespace: Parameter = { description: 'The name of the namespace.' };
const at: Parameter = { description: 'A time of the last hour, in RFC 3339. The default is the latest value.' };

/** `permission` is one on `metrics.k8s.io`. */
function usage(permission: string, endpoint: Pick<Endpoint, 'id' | 'path' | 'summary'> & Partial<Endpoint>): Endpoint {
  return {
    method: 'GET',
    callers: { kind: 'objects', permission: `${permission} in \`metrics.k8s.io\`` },
    stability: 'stable',
    response: json('UsageHistoryResponse'),
    ...endpoint,
  };
}

const listsAll = '`list` on `pods` and `nodes`';
const listsPods = "`list` on the namespace's `pods`";

export const usageEndpoints: EndpointGroup = {
  title: 'Usage',
  endpoints: [
    usage(listsAll, {
      id: 'getClusterUsage',
      path: '/usage/cluster',
      summary: 'Returns the [last hour of usage](api.md#usage-history) of all nodes together.',
    }),
    usage(listsAll, {
      id: 'listClusterConsumers',
      path: '/usage/cluster/consumers',
      summary: 'Lists the largest workloads, pods, namespaces and nodes.',
      parameters: { at },
      response: json('ConsumersResponse'),
    }),
    usage('`get` on the node', {
      id: 'getNodeUsage',
      path: '/usage/nodes/{name}',
      summary: 'Returns the usage of a machine, with the requests of its pods.',
      parameters: { name: { description: 'The name of the node.' } },
    }),
    usage(listsPods, {
      id: 'getNamespaceUsage',
      path: '/usage/namespaces/{namespace}',
      summary: 'Returns the usage of the pods of a namespace.',
      parameters: { namespace },
    }),
    usage(listsPods, {
      id: 'listNamespaceConsumers',
      path: '/usage/namespaces/{namespace}/consumers',
      summary: 'Lists the largest workloads and pods of a namespace.',
      parameters: { namespace, at },
      response: json('ConsumersResponse'),
    }),
    usage(listsPods, {
      id: 'getWorkloadUsage',
      path: '/usage/namespaces/{namespace}/workloads/{resource}/{name}',
      summary: 'Returns the usage of the pods of a controller.',
      parameters: {
        namespace,
        resource: { description: 'The resource of the controller, such as `deployments.apps`.' },
        name: { description: 'The name of the controller.' },
      },
    }),
    usage('`get` on the pod', {
      id: 'getPodUsage',
      path: '/usage/namespaces/{namespace}/pods/{name}',
      summary: 'Returns the usage of a pod.',
      parameters: { namespace, name: { description: 'The name of the pod.' } },
    }),
    usage(listsPods, {
      id: 'getClaimUsage',
      path: '/usage/namespaces/{namespace}/claims/{name}',
      summary: 'Returns the usage of a PersistentVolumeClaim.',
      parameters: { namespace, name: { description: 'The name of the claim.' } },
    }),
    usage(listsPods, {
      id: 'getRouteTraffic',
      path: '/usage/namespaces/{namespace}/routes',
      summary: 'Returns the traffic of each route and Service.',
      parameters: { namespace, services: { description: 'Selects these Services, separated by commas.' } },
      response: json('RouteHistoryResponse'),
    }),
    usage(listsPods, {
      id: 'getRevisionTraffic',
      path: '/usage/namespaces/{namespace}/revisions',
      summary: 'Returns the traffic of ReplicaSets during a canary.',
      parameters: { namespace, replicaSets: { description: 'The names of the ReplicaSets, separated by commas.' } },
      response: json('RevisionHistoryResponse'),
    }),
  ],
};
