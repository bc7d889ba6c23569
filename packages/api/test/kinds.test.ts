import { isStored, kindOfName, kindOfObject, kindOfResource, kinds } from '@berth/api';
import { expect, test } from 'vitest';

test('the stable kinds are served', () => {
  const groups = Map.groupBy(kinds, ({ apiVersion }) => apiVersion);
  const served = [...groups].map(
    ([apiVersion, members]) => `${apiVersion}: ${members.map(({ kind }) => kind).join(' ')}`,
  );
  expect(served).toMatchInlineSnapshot(`
    [
      "v1: ConfigMap Endpoints Event LimitRange Namespace Node PersistentVolume PersistentVolumeClaim Pod PodTemplate ReplicationController ResourceQuota Secret Service ServiceAccount",
      "admissionregistration.k8s.io/v1: MutatingAdmissionPolicy MutatingAdmissionPolicyBinding MutatingWebhookConfiguration ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration",
      "apiextensions.k8s.io/v1: CustomResourceDefinition",
      "apiregistration.k8s.io/v1: APIService",
      "apps/v1: ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet",
      "autoscaling/v2: HorizontalPodAutoscaler",
      "autoscaling/v1: HorizontalPodAutoscaler",
      "batch/v1: CronJob Job",
      "berth.dev/v1: Backup BackupSchedule BackupTarget Drill Entrance HealthReport ImageWatch LoadedImage NodeMaintenance Restore RouteMiddleware StackCopy StackMove StackRelease StorageConversion",
      "certificates.k8s.io/v1: CertificateSigningRequest ClusterTrustBundle PodCertificateRequest",
      "coordination.k8s.io/v1: Lease",
      "discovery.k8s.io/v1: EndpointSlice",
      "events.k8s.io/v1: Event",
      "flowcontrol.apiserver.k8s.io/v1: FlowSchema PriorityLevelConfiguration",
      "networking.k8s.io/v1: IPAddress Ingress IngressClass NetworkPolicy ServiceCIDR",
      "node.k8s.io/v1: RuntimeClass",
      "policy/v1: PodDisruptionBudget",
      "rbac.authorization.k8s.io/v1: ClusterRole ClusterRoleBinding Role RoleBinding",
      "resource.k8s.io/v1: DeviceClass DeviceTaintRule ResourceClaim ResourceClaimTemplate ResourceSlice",
      "scheduling.k8s.io/v1beta1: PodGroup",
      "scheduling.k8s.io/v1: PriorityClass",
      "storage.k8s.io/v1: CSIDriver CSINode CSIStorageCapacity StorageClass VolumeAttachment VolumeAttributesClass",
      "storagemigration.k8s.io/v1: StorageVersionMigration",
    ]
  `);
});

test.each(['deployments', 'deployment', 'deploy', 'deployments.apps', 'Deployment', 'DEPLOY'])(
  '"%s" means the Deployment',
  (name) => {
    expect(kindOfName(name)?.kind).toBe('Deployment');
  },
);

test('no two kinds share a name', () => {
  const names = kinds
    .filter(isStored)
    .flatMap(({ plural, singular, shortNames }) => [...new Set([plural, singular, ...shortNames])]);
  expect(new Set(names).size).toBe(names.length);
});

test('kinds are found by resource, and by apiVersion and kind', () => {
  for (const kind of kinds) {
    if (isStored(kind)) expect(kindOfResource(kind.resource)).toBe(kind);
    expect(kindOfObject(kind.apiVersion, kind.kind)).toBe(kind);
  }
  expect(kindOfResource('deployments')).toBeUndefined();
  expect(kindOfObject('v1', 'Deployment')).toBeUndefined();
});

test('`kubectl get all` shows workloads and services', () => {
  const shown = kinds.filter((kind) => kind.categories.includes('all') && isStored(kind));
  expect(shown.map(({ plural }) => plural)).toEqual([
    'pods',
    'replicationcontrollers',
    'services',
    'daemonsets',
    'deployments',
    'replicasets',
    'statefulsets',
    'horizontalpodautoscalers',
    'cronjobs',
    'jobs',
  ]);
});
