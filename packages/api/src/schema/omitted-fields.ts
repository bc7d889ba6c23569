type OmittedField = readonly [message: string, number: number, name: string, gate: string];

const fileOwners = 'AtomicWriteVolumeUserFields';

/**
 * The fields of Kubernetes feature gates that Berth lacks. They are unknown fields, also in protobuf, and are not stored:
 * a stored field would change the hash of a template that an earlier release accepted without it.
 */
export const omittedFields: readonly OmittedField[] = [
  ['batch.v1.JobSpec', 17, 'scheduling', 'WorkloadWithJob'],
  ['core.v1.ClusterTrustBundleProjection', 6, 'user', fileOwners],
  ['core.v1.ConfigMapVolumeSource', 5, 'defaultUser', fileOwners],
  ['core.v1.DownwardAPIVolumeFile', 5, 'user', fileOwners],
  ['core.v1.DownwardAPIVolumeSource', 3, 'defaultUser', fileOwners],
  ['core.v1.EmptyDirVolumeSource', 3, 'mode', 'EmptyDirVolumeMode'],
  ['core.v1.GRPCAction', 3, 'mode', 'GRPCContainerProbeTLS'],
  ['core.v1.HTTPGetAction', 6, 'protocol', 'H2CContainerProbe'],
  ['core.v1.KeyToPath', 4, 'user', fileOwners],
  ['core.v1.NodeSpec', 8, 'podPreemptionPolicy', 'InPlacePodVerticalScalingSchedulerPreemption'],
  ['core.v1.NodeSystemInfo', 12, 'runningInUserNamespace', 'KubeletInUserNamespace'],
  ['core.v1.PersistentVolumeClaimStatus', 10, 'healthStatus', 'CSIVolumeHealth'],
  ['core.v1.PodCertificateProjection', 8, 'user', fileOwners],
  ['core.v1.PodSpec', 44, 'evictionResponders', 'EvictionRequestAPI'],
  ['core.v1.PodStatus', 18, 'extendedResourceClaimStatus', 'DRAExtendedResource'],
  ['core.v1.PodStatus', 21, 'nodeAllocatableResourceClaimStatuses', 'DRANodeAllocatableResources'],
  ['core.v1.PodStatus', 22, 'volumeHealth', 'CSIVolumeHealth'],
  ['core.v1.ProjectedVolumeSource', 3, 'defaultUser', fileOwners],
  ['core.v1.ResourceHealth', 6, 'message', 'ResourceHealthStatusMessage'],
  ['core.v1.SecretVolumeSource', 5, 'defaultUser', fileOwners],
  ['core.v1.ServiceAccountTokenProjection', 4, 'user', fileOwners],
  ['core.v1.VolumeMount', 8, 'bindMountOptions', 'VolumeBindMountOptions'],
  ['core.v1.VolumeMountStatus', 5, 'volumeStatus', 'ImageVolumeWithDigest'],
  ['scheduling.v1beta1.PodGroupSpec', 1, 'parentCompositePodGroupName', 'CompositePodGroup'],
  ['scheduling.v1beta1.PodGroupSpec', 5, 'resourceClaims', 'DRAWorkloadResourceClaims'],
  ['scheduling.v1beta1.PodGroupSpec', 9, 'preemptionPolicy', 'PodGroupPreemptionPolicy'],
  ['scheduling.v1beta1.PodGroupStatus', 2, 'resourceClaimStatuses', 'DRAWorkloadResourceClaims'],
];
