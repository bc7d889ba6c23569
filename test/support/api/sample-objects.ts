import { metadata, template, workload } from './sample-specs.ts';

const name = 'web';
const reclaim = { accessModes: ['ReadWriteOnce'] };
const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name };
const job = { template: { spec: { containers: [{ name, image: 'web:1' }], restartPolicy: 'Never' } } };
const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] };
const webhook = {
  name: 'gate.example.com',
  clientConfig: { url: 'https://gate.example.com/admit' },
  rules: [rule],
  sideEffects: 'None',
  admissionReviewVersions: ['v1'],
};
const deviceClaim = { requests: [{ name: 'gpu', exactly: { deviceClassName: 'gpu.example.com' } }] };
const mutatingPolicy = {
  matchConstraints: { resourceRules: [rule] },
  mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{}' } }],
  reinvocationPolicy: 'Never',
};

/** The fields that a valid object needs besides its name, by kind. */
const sampleBodies: Readonly<Record<string, object>> = {
  'events.k8s.io/v1 Event': {
    eventTime: '2026-05-02T10:00:00.000000Z',
    type: 'Normal',
    reportingController: 'example.com/agent',
    reportingInstance: 'agent-1',
    action: 'Start',
    reason: 'Started',
    regarding: { kind: 'Pod', namespace: metadata.namespace, name },
  },
  APIService: { spec: { group: 'example.com', version: 'v1', groupPriorityMinimum: 100, versionPriority: 10 } },
  CertificateSigningRequest: { spec: { request: 'eA==', signerName: 'example.com/own', usages: ['client auth'] } },
  ClusterRoleBinding: { roleRef: { ...roleRef, kind: 'ClusterRole' }, subjects: [{ kind: 'User', name: 'ann' }] },
  ClusterTrustBundle: {
    spec: { trustBundle: '-----BEGIN CERTIFICATE-----\neA==\n-----END CERTIFICATE-----\n' },
  },
  ControllerRevision: { revision: 3, data: { spec: {} } },
  CronJob: { spec: { schedule: '*/5 * * * *', jobTemplate: { spec: job } } },
  CSINode: { spec: { drivers: [] } },
  CSIStorageCapacity: { storageClassName: 'fast', capacity: '10Gi' },
  CustomResourceDefinition: {
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
    },
  },
  DaemonSet: { spec: workload },
  Deployment: { spec: workload },
  StorageVersionMigration: { spec: { resource: { resource: 'secrets' } } },
  DeviceTaintRule: {
    spec: { deviceSelector: { pool: name }, taint: { key: 'example.com/broken', effect: 'NoExecute' } },
  },
  Endpoints: {},
  EndpointSlice: { addressType: 'IPv4', endpoints: [] },
  Event: { involvedObject: { kind: 'Pod', namespace: metadata.namespace, name } },
  FlowSchema: { spec: { priorityLevelConfiguration: { name }, rules: [] } },
  HorizontalPodAutoscaler: { spec: { scaleTargetRef: { kind: 'Deployment', name }, maxReplicas: 5 } },
  Ingress: { spec: { defaultBackend: { service: { name, port: { number: 80 } } } } },
  IngressClass: { spec: { controller: 'example.com/ingress' } },
  IPAddress: { spec: { parentRef: { resource: 'services', namespace: metadata.namespace, name } } },
  Job: { spec: job },
  LimitRange: { spec: { limits: [{ type: 'Container', default: { cpu: '1' } }] } },
  MutatingAdmissionPolicy: { spec: mutatingPolicy },
  MutatingAdmissionPolicyBinding: { spec: { policyName: name } },
  MutatingWebhookConfiguration: { webhooks: [webhook] },
  NetworkPolicy: { spec: { podSelector: {}, ingress: [{ from: [{ podSelector: {} }] }] } },
  PersistentVolume: { spec: { ...reclaim, capacity: { storage: '1Gi' }, hostPath: { path: '/data' } } },
  PersistentVolumeClaim: { spec: { ...reclaim, resources: { requests: { storage: '1Gi' } } } },
  Pod: { spec: template.spec },
  PodCertificateRequest: {
    spec: {
      signerName: 'example.com/own',
      podName: name,
      podUID: 'a',
      serviceAccountName: 'default',
      serviceAccountUID: 'b',
      nodeName: 'n1',
      nodeUID: 'c',
      stubPKCS10Request: 'eA==',
    },
  },
  PodDisruptionBudget: { spec: { minAvailable: 1, selector: { matchLabels: { app: name } } } },
  PodGroup: { spec: { schedulingPolicy: { gang: { minCount: 2 } } } },
  PodTemplate: { template },
  PriorityClass: { value: 1000 },
  PriorityLevelConfiguration: { spec: { type: 'Limited', limited: {} } },
  ReplicaSet: { spec: workload },
  ReplicationController: { spec: { template } },
  ResourceClaim: { spec: { devices: deviceClaim } },
  ResourceClaimTemplate: { spec: { spec: { devices: deviceClaim } } },
  ResourceQuota: { spec: { hard: { pods: '10' } } },
  ResourceSlice: {
    spec: { driver: 'gpu.example.com', pool: { name, generation: 1, resourceSliceCount: 1 }, nodeName: name },
  },
  Role: { rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] },
  RoleBinding: { roleRef, subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: metadata.namespace }] },
  Backup: { spec: {} },
  BackupSchedule: { spec: { schedule: '0 3 * * *', keep: { daily: 7 } } },
  Restore: {
    spec: {
      claims: [
        {
          name: 'data',
          source:
            '{"id":"1","target":"t","backup":"b","backupUid":"2","namespace":"n","snapshot":"s","directory":"d","bytes":1,"replaces":"","signature":"3"}',
        },
      ],
    },
  },
  BackupTarget: { spec: { url: '/backups', secretName: 'backups' } },
  StackCopy: { spec: { stack: 'sample', planSecrets: ['plan'], planSha256: '0' } },
  StackMove: { spec: { stack: 'sample', mode: 'Failover' } },
  StackRelease: { spec: { stack: 'sample', sequence: 1, planSecrets: ['plan'], planSha256: '0' } },
  StorageConversion: { spec: { action: 'UseLoopFile' } },
  NodeMaintenance: { spec: { nodeName: 'node-1' } },
  Drill: { spec: { steps: [{ wait: '1s' }] } },
  HealthReport: { spec: { subject: { kind: 'Deployment', name: 'web' }, state: 'Warning' } },
  ImageWatch: { spec: { suspend: true } },
  LoadedImage: {
    spec: { image: 'berth.local/default/web:1', architecture: 'amd64', contentId: 'a', namespaceUid: 'u' },
  },
  RouteMiddleware: { spec: { compress: {} } },
  RuntimeClass: { handler: 'runc' },
  Service: { spec: { ports: [{ port: 80 }] } },
  ServiceCIDR: { spec: { cidrs: ['10.97.0.0/16'] } },
  StatefulSet: { spec: { ...workload, serviceName: name } },
  StorageClass: { provisioner: 'example.com/disk' },
  ValidatingAdmissionPolicy: {
    spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'object.data.size() < 3' }] },
  },
  ValidatingAdmissionPolicyBinding: { spec: { policyName: name, validationActions: ['Deny'] } },
  ValidatingWebhookConfiguration: { webhooks: [webhook] },
  VolumeAttachment: { spec: { attacher: 'disk.example.com', nodeName: 'n1', source: { persistentVolumeName: 'pv' } } },
  VolumeAttributesClass: { driverName: 'example.com/disk' },
};

/** The body of a small valid object; versions with other fields than the preferred one have their own. */
export function sampleBody({ apiVersion, kind }: { readonly apiVersion: string; readonly kind: string }): object {
  return sampleBodies[`${apiVersion} ${kind}`] ?? sampleBodies[kind] ?? {};
}

/** Most kinds take any name. */
const sampleNames: Readonly<Record<string, string>> = {
  APIService: 'v1.example.com',
  CustomResourceDefinition: 'widgets.example.com',
  IPAddress: '10.96.0.200',
  StackRelease: 'sample.1',
};

export function sampleName({ kind }: { readonly kind: string }, usual: string): string {
  return sampleNames[kind] ?? usual;
}
