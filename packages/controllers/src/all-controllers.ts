import { autoscalerController } from './autoscaler/autoscaler-controller.ts';
import { sleepingWorkloadController } from './autoscaler/sleeping-workload-controller.ts';
import { backupController } from './backup/backup-controller.ts';
import { backupScheduleController } from './backup/backup-schedule-controller.ts';
import { scheduledProofController } from './backup/scheduled-proofs.ts';
import { certificateRequestExpiryController, podCertificateExpiryController } from './certificate-request-expiry.ts';
import { completionController } from './completed-containers.ts';
import { configRolloutController } from './config-rollout.ts';
import type { Controller } from './controller.ts';
import { cronJobController } from './cron-job/cron-job-controller.ts';
import { crdController } from './custom-resource/crd-controller.ts';
import { storageMigrationController } from './custom-resource/storage-migration-controller.ts';
import { daemonSetController } from './daemon-set/daemon-set-controller.ts';
import { localApiServiceController, systemPriorityController } from './default-objects.ts';
import { deploymentController } from './deployment/deployment-controller.ts';
import { disruptionBudgetController } from './disruption/disruption-budget-controller.ts';
import { dnsServiceController } from './endpoints/dns-service-controller.ts';
import { endpointMirroringController } from './endpoints/endpoint-mirroring-controller.ts';
import { endpointSliceController } from './endpoints/endpoint-slice-controller.ts';
import { endpointsObjectController } from './endpoints/endpoints-controller.ts';
import { kubernetesServiceController } from './endpoints/kubernetes-service-controller.ts';
import { serviceAddressController } from './endpoints/service-address-controller.ts';
import { eventExpiryController } from './event-expiry.ts';
import { defaultFlowsController, flowSchemaStatusController } from './flow-control.ts';
import { garbageCollector } from './garbage-collector/garbage-collector.ts';
import { healthReportExpiryController } from './health-report-expiry.ts';
import { imagePinningController } from './image-pinning.ts';
import { jobController } from './job/job-controller.ts';
import { loadBalancerController } from './load-balancer/load-balancer-controller.ts';
import { loadedImageController } from './loaded-images.ts';
import { nodeMaintenanceController } from './maintenance/maintenance-controller.ts';
import { extensionAuthenticationController } from './namespace/extension-authentication.ts';
import { namespaceController } from './namespace/namespace-controller.ts';
import { rootCaController, serviceAccountController } from './namespace/namespace-defaults.ts';
import { accountSecretsController } from './namespace/service-account-secrets.ts';
import { systemNamespacesController } from './namespace/system-namespaces.ts';
import { networkSettingsController } from './network-settings.ts';
import { nodeLifecycleController } from './node-lifecycle/node-lifecycle-controller.ts';
import { nodeRemovalController } from './node-lifecycle/node-removal-controller.ts';
import { podDependencyController } from './order/pod-dependency.ts';
import { podGarbageCollector } from './pod-garbage-collector.ts';
import { policyStatusController } from './policy-status.ts';
import { proxyAddresses } from './proxy/proxy-addresses.ts';
import { proxyEndpointsController } from './proxy/proxy-endpoints-controller.ts';
import { proxyServiceController } from './proxy/proxy-service-controller.ts';
import { replicationControllerOwner } from './replica-set/replica-owner.ts';
import { replicaSetController } from './replica-set/replica-set-controller.ts';
import { resourceQuotaController } from './resource-quota.ts';
import { restoreController } from './restore/restore-controller.ts';
import { retainedConfigController } from './retained-config.ts';
import { defaultRolesController } from './roles/default-roles-controller.ts';
import { roleAggregationController } from './roles/role-aggregation-controller.ts';
import { ingressClassController } from './routes/ingress/default-classes.ts';
import { certificateCopyController } from './routes/status/certificate-copy-controller.ts';
import { entranceStatusController } from './routes/status/entrance-status.ts';
import { routeStatusController } from './routes/status/route-status-controller.ts';
import { areRoutesCompiled, routeCompiler } from './routes/table/route-compiler.ts';
import type { ControllerSettings } from './settings.ts';
import { localSources } from './snapshot/claim-filling.ts';
import { snapshotContentController } from './snapshot/content-controller.ts';
import { snapshotController } from './snapshot/snapshot-controller.ts';
import { stackCopyController } from './stack-copy.ts';
import { stackMoveController } from './stack-move/stack-move-controller.ts';
import { statefulSetController } from './stateful-set/stateful-set-controller.ts';
import { storageConversionController } from './storage-conversion/conversion-controller.ts';
import { attachmentController } from './volume/attachment-controller.ts';
import { claimController } from './volume/claim-controller.ts';
import { defaultClassController } from './volume/default-class.ts';
import { ephemeralClaimController } from './volume/ephemeral-claims.ts';
import { unusedClaimController } from './volume/unused-claims.ts';
import { volumeController } from './volume/volume-controller.ts';
import { adoptionController } from './volume-copy/adoption-controller.ts';
import { copyCleanupController } from './volume-copy/copy-cleanup-controller.ts';
import { volumeMoveController } from './volume-copy/move-controller.ts';
import { standbyController } from './volume-copy/standby-controller.ts';

/** They need a backup target, which a fork does not have. */
export const backupControllers: readonly Controller[] = [backupController, backupScheduleController];

/** All controllers of a cluster. The order does not matter: they interact only through the store. */
export function allControllers(settings: ControllerSettings): readonly Controller[] {
  return [
    systemNamespacesController,
    crdController,
    storageMigrationController,
    localApiServiceController,
    systemPriorityController,
    defaultRolesController,
    roleAggregationController,
    defaultFlowsController,
    flowSchemaStatusController,
    serviceAccountController,
    rootCaController(settings),
    accountSecretsController(settings),
    extensionAuthenticationController(settings),
    kubernetesServiceController(settings),
    dnsServiceController(settings),
    networkSettingsController,
    serviceAddressController(settings),
    deploymentController(settings),
    daemonSetController,
    statefulSetController,
    jobController,
    cronJobController,
    disruptionBudgetController,
    autoscalerController,
    sleepingWorkloadController,
    configRolloutController,
    retainedConfigController,
    imagePinningController,
    loadedImageController,
    podDependencyController,
    replicaSetController(settings),
    replicaSetController(settings, replicationControllerOwner),
    nodeLifecycleController(settings),
    nodeRemovalController(settings),
    nodeMaintenanceController,
    resourceQuotaController,
    policyStatusController,
    podGarbageCollector(settings),
    defaultClassController,
    ephemeralClaimController,
    claimController(localSources),
    unusedClaimController,
    volumeController,
    attachmentController,
    ...backupControllers,
    restoreController,
    volumeMoveController,
    standbyController,
    copyCleanupController,
    adoptionController,
    storageConversionController,
    snapshotController,
    snapshotContentController,
    stackCopyController,
    scheduledProofController,
    stackMoveController,
    completionController,
    endpointSliceController,
    endpointsObjectController,
    endpointMirroringController,
    loadBalancerController,
    ingressClassController,
    ...[
      certificateCopyController,
      routeStatusController(proxyAddresses),
      entranceStatusController(proxyAddresses),
      proxyServiceController(routeCompiler),
    ].map((controller) => ({ ...controller, isReady: areRoutesCompiled })),
    proxyEndpointsController,
    namespaceController,
    garbageCollector,
    eventExpiryController(settings),
    healthReportExpiryController,
    certificateRequestExpiryController,
    podCertificateExpiryController,
  ];
}
