import { type ConfigKind, type Kind, resources } from '@berth/api';

/** The kinds that agents receive besides pods. */
export const configKinds: Readonly<Record<ConfigKind, Kind>> = {
  ClusterTrustBundle: resources.clusterTrustBundles,
  ConfigMap: resources.configMaps,
  CSIDriver: resources.csiDrivers,
  Namespace: resources.namespaces,
  PersistentVolume: resources.persistentVolumes,
  PersistentVolumeClaim: resources.persistentVolumeClaims,
  PodCertificateRequest: resources.podCertificateRequests,
  RuntimeClass: resources.runtimeClasses,
  Secret: resources.secrets,
  ServiceAccount: resources.serviceAccounts,
  VolumeAttachment: resources.volumeAttachments,
};
