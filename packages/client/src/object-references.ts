import {
  type ApiObject,
  labelSelectorTerms,
  type Pod,
  podReferences,
  printLabelRequirements,
  valuesAtFields as valuesAt,
} from '@berth/api';
import { kindOf } from '@berth/api/backup';

/** Another object that an object names. */
export interface Reference {
  readonly kind: string;
  readonly name: string;
  /** Undefined if the reference names no API group. The kind is then found by its name. */
  readonly group?: string | undefined;
  /** Undefined for the namespace of the referring object. */
  readonly namespace?: string | undefined;
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

export { valuesAt };

/** `Job` for the built-in kind, `Job.example.com` for a custom resource. */
export function qualifiedKind(object: ApiObject): string {
  return kindOf({ ...object, metadata: { name: '' } });
}

const routeFields = { 'spec.parentRefs': 'Gateway', 'spec.rules.backendRefs': 'Service' };
const bindingFields = { roleRef: 'Role', subjects: 'ServiceAccount' };

/** By kind, the fields that hold a name or a reference, with the kind that they refer to unless they name another. */
const referringFields: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Pod: { 'spec.nodeName': 'Node' },
  StatefulSet: { 'spec.serviceName': 'Service' },
  HorizontalPodAutoscaler: { 'spec.scaleTargetRef': 'Deployment' },
  Endpoints: { 'metadata.name': 'Service', 'subsets.addresses.targetRef': 'Pod' },
  EndpointSlice: { 'endpoints.targetRef': 'Pod' },
  Ingress: {
    'spec.ingressClassName': 'IngressClass',
    'spec.defaultBackend.service': 'Service',
    'spec.rules.http.paths.backend.service': 'Service',
    'spec.tls.secretName': 'Secret',
  },
  Gateway: { 'spec.gatewayClassName': 'GatewayClass', 'spec.listeners.tls.certificateRefs': 'Secret' },
  HTTPRoute: routeFields,
  GRPCRoute: routeFields,
  TLSRoute: routeFields,
  TCPRoute: routeFields,
  PersistentVolumeClaim: { 'spec.volumeName': 'PersistentVolume', 'spec.storageClassName': 'StorageClass' },
  PersistentVolume: { 'spec.claimRef': 'PersistentVolumeClaim', 'spec.storageClassName': 'StorageClass' },
  VolumeAttachment: { 'spec.nodeName': 'Node', 'spec.source.persistentVolumeName': 'PersistentVolume' },
  ServiceAccount: { secrets: 'Secret', imagePullSecrets: 'Secret' },
  RouteMiddleware: { 'spec.basicAuth.secret': 'Secret' },
  'Middleware.traefik.io': { 'spec.basicAuth.secret': 'Secret' },
  RoleBinding: bindingFields,
  ClusterRoleBinding: bindingFields,
  Event: { involvedObject: 'Pod', regarding: 'Pod', related: 'Pod' },
};

const referringAnnotations = {
  'auth-secret': 'Secret',
  'auth-proxy-set-headers': 'ConfigMap',
  'custom-headers': 'ConfigMap',
};

/** The pod itself, or the pod that a workload's template describes. */
export function podOf(object: ApiObject): Pod | undefined {
  if (qualifiedKind(object) === 'Pod') return object as Pod;
  // The template of a custom resource has not been validated as a pod.
  if (qualifiedKind(object).includes('.')) return undefined;
  const paths = ['spec.template', 'spec.jobTemplate.spec.template', 'template', 'data.spec.template'];
  const { metadata, spec } = fieldsOf(paths.flatMap((path) => valuesAt(object, path))[0]);
  if (!Array.isArray(fieldsOf(spec)['containers'])) return undefined;
  return { metadata: { ...object.metadata, labels: fieldsOf(metadata)['labels'] }, spec } as Pod;
}

/** The objects that an object names, besides its owners, each once. */
export function referencesOf(object: ApiObject): readonly Reference[] {
  const pod = podOf(object);
  const references: Reference[] = [
    ...Object.entries(referringFields[qualifiedKind(object)] ?? {}).flatMap(([path, kind]) =>
      valuesAt(object, path).map((value) => referenceOf(value, kind)),
    ),
    ...(pod === undefined ? [] : podReferences(pod)).map(({ kind, name }) => ({ kind, name })),
    { kind: 'PriorityClass', name: pod?.spec.priorityClassName ?? '' },
    ...Object.entries(referringAnnotations).map(([key, kind]) => {
      const [name = '', namespace] =
        object.metadata.annotations?.[`nginx.ingress.kubernetes.io/${key}`]?.split('/').reverse() ?? [];
      return { kind, name, namespace };
    }),
  ];
  const named = references.filter(({ name }) => name !== '');
  return [...new Map(named.map((each) => [`${each.kind}/${each.namespace}/${each.name}`, each])).values()];
}

export function referenceOf(value: unknown, usualKind = ''): Reference {
  if (typeof value === 'string') return { kind: usualKind, name: value };
  const fields = fieldsOf(value) as Readonly<Record<string, string | undefined>>;
  const { apiGroup, apiVersion, group, kind = usualKind, name = '', namespace } = fields;
  return { kind, name, namespace, group: apiGroup ?? group ?? apiVersion?.replace(/\/?[^/]*$/, '') };
}

/** The selectors for the pods of a node, Service, workload or policy. Undefined if it selects none. */
export function podSelection(
  object: ApiObject,
): { readonly labelSelector?: string; readonly fieldSelector?: string } | undefined {
  const kind = qualifiedKind(object);
  if (kind === 'Node') return { fieldSelector: `spec.nodeName=${object.metadata.name}` };
  const [selector] = valuesAt(object, kind === 'NetworkPolicy' ? 'spec.podSelector' : 'spec.selector');
  if (selector === undefined) return undefined;
  if (/^(?:Deployment|ReplicaSet|StatefulSet|DaemonSet|Job|PodDisruptionBudget|NetworkPolicy)$/.test(kind))
    return { labelSelector: printLabelRequirements(labelSelectorTerms(fieldsOf(selector))) };
  const labelSelector = Object.entries(fieldsOf(selector))
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
  return /^(?:Service|ReplicationController)$/.test(kind) && labelSelector !== '' ? { labelSelector } : undefined;
}
