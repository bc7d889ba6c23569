import type { Kind } from '../../packages/api/src/index.ts';
import { sampleBody, sampleName } from '../support/api/sample-objects.ts';
import { kindSchemas } from './schema-fields.ts';

export interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels: object };
}

export interface Seed {
  /** The kind, with a suffix if it has several versions or seeds. */
  readonly name: string;
  readonly kind: Kind;
  readonly object: Manifest;
  /** Objects that use the seed, and are created after it. */
  readonly users: readonly Manifest[];
}

export const namespace = 'team-0';
const subject = 'subject';
const labels = { app: 'web' };
const selector = { matchLabels: labels };
const container = { name: 'web', image: 'web:1', ports: [{ containerPort: 80 }] };
const podSpec = { containers: [container], volumes: [{ name: 'web', emptyDir: {} }], terminationGracePeriodSeconds: 1 };
const ports = [{ name: 'web', port: 80 }];
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const listeners = [{ name: 'web', port: 80, protocol: 'HTTP' }];
const route = { spec: { parentRefs: [{ name: 'web' }], rules: [{ backendRefs: ports }] } };
const job = { template: { metadata: { labels }, spec: { ...podSpec, restartPolicy: 'Never' } } };
const roleRef = { apiGroup: 'rbac.authorization.k8s.io', name: subject };
const subjects = [{ kind: 'User', name: 'ann' }];
const podRules = {
  resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
};

const manifest = (kind: string, name: string, body: object, metadata: object = {}): Manifest => ({
  ...body,
  kind,
  metadata: { name, labels, ...metadata },
});
const podWith = (spec: object): Manifest => manifest('Pod', 'user', { spec: { ...podSpec, ...spec } });
const mounting = (volume: object): Manifest => podWith({ volumes: [{ name: 'web', ...volume }] });

function workload(owner: string): { readonly selector: object; readonly template: object } {
  return {
    selector: { matchLabels: { owner } },
    template: { metadata: { labels: { ...labels, owner } }, spec: podSpec },
  };
}

function ingress(host: string, name: string): object {
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name, port: { number: 80 } } } }];
  return { spec: { rules: [{ host: `${host}.example.com`, http: { paths } }] } };
}

/** Every case starts with these. The quota keeps a count from creating objects without end. */
export const contextObjects: readonly Manifest[] = [
  manifest('Namespace', namespace, {}),
  manifest('ResourceQuota', 'web', { spec: { hard: { pods: '8', persistentvolumeclaims: '8' } } }),
  manifest('Deployment', 'web', { spec: { ...workload('web'), replicas: 2 } }),
  manifest('Service', 'web', { spec: { selector: labels, ports } }),
  manifest('Service', 'service-0', { spec: { ports } }),
  manifest('Ingress', 'web', ingress('web', 'web')),
  manifest('Gateway', 'web', { spec: { gatewayClassName: 'berth', listeners } }),
  manifest('NetworkPolicy', 'web', { spec: { podSelector: {}, ingress: [{ from: [{ podSelector: selector }] }] } }),
  manifest('ConfigMap', 'web', { data: { web: 'web' } }),
  manifest('Role', 'web', {}),
  manifest('DeviceClass', 'gpu.example.com', { spec: {} }),
];

const replicated = { spec: { ...workload(subject), replicas: 2 } };

/** The seeds of the kinds whose sample is missing, or has no effect in the context. */
const bodies: Readonly<Record<string, readonly object[]>> = {
  Pod: [{ spec: podSpec }],
  Deployment: [replicated],
  ReplicaSet: [replicated],
  ReplicationController: [{ spec: { template: workload(subject).template } }],
  DaemonSet: [{ spec: workload(subject) }],
  StatefulSet: [
    {
      spec: {
        ...replicated.spec,
        serviceName: 'web',
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    },
  ],
  Job: [{ spec: job }],
  CronJob: [{ spec: { schedule: '* * * * *', jobTemplate: { spec: job } } }],
  Service: [
    {
      spec: {
        type: 'LoadBalancer',
        allocateLoadBalancerNodePorts: false,
        selector: labels,
        ports: [{ name: 'web', port: 81 }],
      },
    },
    { spec: { type: 'NodePort', selector: labels, ports } },
    { spec: { clusterIP: 'None', selector: labels, ports } },
  ],
  Endpoints: [{ subsets: [{ addresses: [{ ip: '192.0.2.1' }], ports }] }],
  EndpointSlice: [{ addressType: 'IPv4', endpoints: [{ addresses: ['192.0.2.1'] }], ports }],
  Ingress: [ingress(subject, 'web')],
  NetworkPolicy: [
    {
      spec: { podSelector: {}, ingress: [{ from: [{ podSelector: selector }], ports: [{ port: 80 }] }], egress: [{}] },
    },
  ],
  ValidatingAdmissionPolicy: [{ spec: { matchConstraints: podRules, validations: [{ expression: 'true' }] } }],
  GatewayClass: [{ spec: { controllerName: 'example.com/own' } }],
  Gateway: [{ spec: { gatewayClassName: 'berth', listeners } }],
  ListenerSet: [{ spec: { parentRef: { name: 'web' }, listeners } }],
  HTTPRoute: [route],
  GRPCRoute: [route],
  TCPRoute: [route],
  UDPRoute: [route],
  TLSRoute: [{ spec: { ...route.spec, hostnames: ['tls.example.com'] } }],
  ReferenceGrant: [
    { spec: { from: [{ group: '', kind: 'HTTPRoute', namespace }], to: [{ group: '', kind: 'Service' }] } },
  ],
  BackendTLSPolicy: [
    {
      spec: {
        targetRefs: [{ group: '', kind: 'Service', name: 'web' }],
        validation: { hostname: 'web.example.com', wellKnownCACertificates: 'System' },
      },
    },
  ],
  VolumeSnapshot: [{ spec: { source: { persistentVolumeClaimName: 'web' } } }],
  VolumeSnapshotClass: [{ driver: 'example.com', deletionPolicy: 'Delete' }],
  VolumeSnapshotContent: [
    {
      spec: {
        driver: 'example.com',
        deletionPolicy: 'Delete',
        source: { volumeHandle: 'web' },
        volumeSnapshotRef: { name: 'web', namespace },
      },
    },
  ],
};

const subjectIngress = manifest('Ingress', 'user', ingress('user', subject));
const withoutSelector = [manifest('Service', subject, { spec: { ports } }), subjectIngress];
const claimUser = mounting({ persistentVolumeClaim: { claimName: subject } });

/** By default, a plain pod is created, which passes the seed's quotas, limits and policies. */
const users: Readonly<Record<string, readonly Manifest[]>> = {
  Service: [subjectIngress, podWith({})],
  Endpoints: withoutSelector,
  EndpointSlice: withoutSelector,
  ConfigMap: [mounting({ configMap: { name: subject } })],
  Secret: [mounting({ secret: { secretName: subject } })],
  PersistentVolumeClaim: [claimUser],
  PersistentVolume: [
    manifest('PersistentVolumeClaim', subject, { spec: { ...claim, storageClassName: '' } }),
    claimUser,
  ],
  StorageClass: [
    manifest('PersistentVolumeClaim', subject, { spec: { ...claim, storageClassName: subject } }),
    claimUser,
  ],
  ServiceAccount: [podWith({ serviceAccountName: subject })],
  RuntimeClass: [podWith({ runtimeClassName: subject })],
  PriorityClass: [podWith({ priorityClassName: subject })],
  PodGroup: [podWith({ schedulingGroup: { podGroupName: subject } })],
  ResourceClaim: [podWith({ resourceClaims: [{ name: 'web', resourceClaimName: subject }] })],
  ResourceClaimTemplate: [podWith({ resourceClaims: [{ name: 'web', resourceClaimTemplateName: subject }] })],
  Role: [manifest('RoleBinding', 'user', { roleRef: { ...roleRef, kind: 'Role' }, subjects })],
  ClusterRole: [manifest('RoleBinding', 'user', { roleRef: { ...roleRef, kind: 'ClusterRole' }, subjects })],
  RouteMiddleware: [
    manifest('Ingress', 'user', ingress('user', 'web'), {
      annotations: { 'traefik.ingress.kubernetes.io/router.middlewares': subject },
    }),
  ],
  ValidatingAdmissionPolicy: [
    manifest('ValidatingAdmissionPolicyBinding', 'user', {
      spec: { policyName: subject, validationActions: ['Warn'] },
    }),
    podWith({}),
  ],
};

export const seeds: readonly Seed[] = [...Map.groupBy(kindSchemas.keys(), ({ kind }) => kind)].flatMap(
  ([name, versions]) =>
    versions
      .flatMap((kind) => {
        const sample = JSON.parse(
          JSON.stringify(sampleBody(kind)).replaceAll('"namespace":"default"', `"namespace":"${namespace}"`),
        );
        return (bodies[name] ?? [sample]).map((body) => ({ kind, body }));
      })
      .map(({ body, kind }, at) => ({
        name: at === 0 ? name : `${name}#${at + 1}`,
        kind,
        object: manifest(
          name,
          sampleName(kind, subject),
          { apiVersion: kind.apiVersion, ...body },
          {
            labels: { ...labels, 'kubernetes.io/service-name': subject },
            ...(kind.namespaced && { namespace }),
          },
        ),
        users: users[name] ?? [podWith({})],
      })),
);
