export {
  type AdmissionAttributes,
  type AdmissionOperation,
  admissionRequest,
  type GroupVersionResource,
} from './admission/admission-attributes.ts';
export {
  checkPodSecurityLabels,
  podSecurityPolicy,
  podViolations,
  podViolationText,
} from './admission/pod-security.ts';
export { podSecuritySettings, podSecuritySettingsNamespace } from './admission/pod-security-settings.ts';
export { mutatedByPolicy } from './admission/policy-mutation.ts';
export { type PolicyOutcome, policyOutcome } from './admission/policy-outcome.ts';
export { conditionsProgram } from './admission/policy-program.ts';
export { conditionsHold, expressionValues } from './admission/policy-run.ts';
export { policyTypeWarnings } from './admission/policy-type-check.ts';
export { type AnyPolicy, type ParamSource, type PolicyContext, policyUses } from './admission/policy-use.ts';
export { hasDynamicAdmission, matchedVersion, mayMatch } from './admission/request-match.ts';
export type { AuthorizeFn } from './admissionregistration/authorizer.ts';
export type * from './admissionregistration/v1/mutating-admission-policy.ts';
export type * from './admissionregistration/v1/mutating-admission-policy-binding.ts';
export type * from './admissionregistration/v1/mutating-webhook-configuration.ts';
export type * from './admissionregistration/v1/parameters.ts';
export type * from './admissionregistration/v1/validating-admission-policy.ts';
export type * from './admissionregistration/v1/validating-admission-policy-binding.ts';
export type * from './admissionregistration/v1/validating-webhook-configuration.ts';
export { type MutatingWebhook, reviewVersions, type ValidatingWebhook } from './admissionregistration/v1/webhook.ts';
export type { WebhookClientConfig } from './admissionregistration/v1/webhook-client-config.ts';
export { annotationChanges, annotationWarnings, checkAnnotationValues } from './annotation/annotation-changes.ts';
export { annotationRule, annotationTable } from './annotation/annotation-table.ts';
export { providerIdError, removeAfterAnnotation, removeAfterError, removeAfterMs } from './annotation/node-removal.ts';
export { shareWeightOf } from './annotation/share-weight.ts';
export { isStopped, stoppedAnnotation, stoppedByRestore } from './annotation/stopped-workloads.ts';
export { customKinds, type WebhookConverter } from './apiextensions/custom-kind.ts';
export type { WebhookConversion } from './apiextensions/v1/custom-resource-conversion.ts';
export {
  type CustomResourceDefinition,
  type CustomResourceDefinitionCondition,
  type CustomResourceDefinitionNames,
  type CustomResourceDefinitionStatus,
  cleanupFinalizer,
  isTerminating,
} from './apiextensions/v1/custom-resource-definition.ts';
export type * from './apiregistration/v1/api-service.ts';
export type { APIService } from './apiregistration/v1/api-service.ts';
export { frontProxyName } from './apiregistration/v1/api-service.ts';
export { type Applied, type ApplyRequest, applyObject } from './apply/applied-object.ts';
export { applyConflict } from './apply/apply-conflict.ts';
export { withControllerManager, withOwnFields } from './apply/derived-ownership.ts';
export { UnmergeableError } from './apply/item-identity.ts';
export { isOwnEntry, ownManager, unknownManager } from './apply/managers.ts';
export { type MergeType, mergeTypeOf } from './apply/merge-type.ts';
export { managedFieldsAfterUpdate } from './apply/tracked-update.ts';
export { podTemplateHash } from './apps/pod-template-hash.ts';
export type * from './apps/v1/controller-revision.ts';
export type * from './apps/v1/daemon-set.ts';
export { templateGenerationAnnotation } from './apps/v1/daemon-set.ts';
export type { Deployment, DeploymentCondition, DeploymentStatus } from './apps/v1/deployment.ts';
export { deployment } from './apps/v1/deployment.ts';
export type { DeploymentSpec, DeploymentStrategy, RollingUpdateDeployment } from './apps/v1/deployment-spec.ts';
export {
  imageDigestsAnnotation,
  type PinnedRevision,
  pinnedRevisionOf,
  recordedDigests,
  runningDigests,
  withPinnedImages,
} from './apps/v1/image-pinning.ts';
export type { ReplicaSet, ReplicaSetCondition, ReplicaSetSpec, ReplicaSetStatus } from './apps/v1/replica-set.ts';
export { replicaSet } from './apps/v1/replica-set.ts';
export type * from './apps/v1/stateful-set.ts';
export type * from './apps/v1/stateful-set-spec.ts';
export {
  type DomainStep,
  type OrdinalStep,
  startDomainAnnotation,
  upgradeDomainLabel,
  upgradeDomainOrder,
} from './apps/v1/upgrade-domains.ts';
export {
  type AuditPolicy,
  type AuditRule,
  auditLevels,
  auditPolicyMessage,
  auditRuleFor,
} from './audit/v1/policy.ts';
export { TokenUsers } from './authentication/token-user.ts';
export {
  authenticationConfigurationMessage,
  type JwtAuthenticator,
  type JwtIssuer,
} from './authentication/v1/authentication-configuration.ts';
export type * from './authentication/v1/self-subject-review.ts';
export { selfSubjectReview } from './authentication/v1/self-subject-review.ts';
export type { TokenRequest } from './authentication/v1/token-request.ts';
export { tokenRequestMessage } from './authentication/v1/token-request.ts';
export type * from './authentication/v1/token-review.ts';
export { tokenReview } from './authentication/v1/token-review.ts';
export type { UserInfo } from './authentication/v1/user-info.ts';
export type { AccessAttributes } from './authorization/v1/access-attributes.ts';
export type * from './authorization/v1/access-reviews.ts';
export {
  localSubjectAccessReview,
  selfSubjectAccessReview,
  subjectAccessReview,
} from './authorization/v1/access-reviews.ts';
export type * from './authorization/v1/rules-review.ts';
export { selfSubjectRulesReview } from './authorization/v1/rules-review.ts';
export type { Scale, ScaleSpec, ScaleStatus } from './autoscaling/v1/scale.ts';
export { replicaSelector, scaleMessage, scaleResource } from './autoscaling/v1/scale.ts';
export type * from './autoscaling/v2/horizontal-pod-autoscaler.ts';
export type * from './autoscaling/v2/metric.ts';
export type * from './autoscaling/v2/metric-status.ts';
export type * from './autoscaling/v2/scaling-behavior.ts';
export { backoffDelay, nextBackoffDelay } from './backoff.ts';
export { type CronSchedule, parseCronSchedule } from './batch/cron-schedule.ts';
export { latestCronTime, nextCronTime } from './batch/cron-time.ts';
export type * from './batch/v1/cron-job.ts';
export { scheduleSinceAnnotation } from './batch/v1/cron-job.ts';
export { isTimeZone } from './batch/v1/cron-job-rules.ts';
export type * from './batch/v1/job.ts';
export type * from './batch/v1/job-spec.ts';
export type * from './batch/v1/pod-failure-policy.ts';
export type * from './batch/v1/success-policy.ts';
export { BoundedMap } from './bounded-map.ts';
export { type CelType, dynType, typeText } from './cel/check/cel-type.ts';
export { compileExpression, expressionCostMax, type Outcome, type Program, untyped } from './cel/expression-program.ts';
export { checkRuleDefinitions } from './cel/schema/rule-definition.ts';
export type { RuleSchema, ValidationRule } from './cel/schema/rule-schema.ts';
export { type RuleOutcome, type SchemaRules, schemaRules } from './cel/schema/schema-rules.ts';
export { ExpressionError } from './cel/syntax/expression-error.ts';
export { type CelValue, Failure } from './cel/value/cel-value.ts';
export { jsonValue } from './cel/value/json-value.ts';
export type * from './certificates/v1/certificate-signing-request.ts';
export { decisionsOf } from './certificates/v1/certificate-signing-request.ts';
export type { ClusterTrustBundle, ClusterTrustBundleSpec } from './certificates/v1/cluster-trust-bundle.ts';
export {
  type PodCertificateRequest,
  type PodCertificateRequestSpec,
  type PodCertificateRequestStatus,
  podCertificateOutcome,
} from './certificates/v1/pod-certificate-request.ts';
export { selectsBundle, trustAnchors } from './certificates/v1/trust-anchors.ts';
export type { Lease, LeaseSpec } from './coordination/v1/lease.ts';
export { lease } from './coordination/v1/lease.ts';
export {
  type AssignedPod,
  defaultContainerName,
  type EndedRun,
  type EndedRunList,
  logsCommand,
  type PodOrigin,
} from './core/ended-runs.ts';
export { summarizerFor } from './core/object-summary.ts';
export { annotatedAppArmorProfile } from './core/v1/app-armor-annotation.ts';
export { restoreIncompleteAnnotation } from './core/v1/backup-annotations.ts';
export type { Binding } from './core/v1/binding.ts';
export { bindingMessage, bindingResource } from './core/v1/binding.ts';
export { pendingNodeSize } from './core/v1/claim-expansion.ts';
export {
  failoverBlockedCondition,
  failoverForceAnnotation,
  failoverFromAnnotation,
  isStandbyOlderThanRestore,
  moveFromAnnotation,
  moveToAnnotation,
  movingCondition,
  olderThanRestoreReason,
  type StandbyRequest,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  standbyTimeMs,
} from './core/v1/claim-requests.ts';
export { defaultAmong, defaultClassAnnotation, namedStorageClass } from './core/v1/class-choice.ts';
export { componentStatus } from './core/v1/component-status.ts';
export type { ConfigMap } from './core/v1/config-map.ts';
export { configMap } from './core/v1/config-map.ts';
export {
  type ConfigSources,
  configValue,
  importedVariables,
  type KeyedVolume,
  keyedFiles,
  type MissingConfig,
} from './core/v1/config-resolution.ts';
export type { Container, ContainerPort } from './core/v1/container.ts';
export type { Lifecycle, LifecycleHandler, SleepAction } from './core/v1/container-lifecycle.ts';
export type * from './core/v1/container-probe.ts';
export type { ContainerResizePolicy, ResourceClaim, ResourceRequirements } from './core/v1/container-resources.ts';
export { isDoneOnSuccess, restartAnnotationKey, restartOnFailure } from './core/v1/container-restart-annotation.ts';
export type * from './core/v1/container-status.ts';
export { dependencyAnnotations, type StartDependency, startDependencies } from './core/v1/dependency-conditions.ts';
export type { EndpointAddress, EndpointPort, EndpointSubset, Endpoints } from './core/v1/endpoints.ts';
export { endpoints } from './core/v1/endpoints.ts';
export type * from './core/v1/engine-settings.ts';
export { engineSettingsKey, engineSettingsOf, isAccountName } from './core/v1/engine-settings.ts';
export type * from './core/v1/environment.ts';
export type { EphemeralContainer } from './core/v1/ephemeral-container.ts';
export type { Event, EventSeries, EventSource } from './core/v1/event.ts';
export { event } from './core/v1/event.ts';
export { type HostPort, hostPorts, portsConflict } from './core/v1/host-ports.ts';
export { isImageReference, shortImageName } from './core/v1/image-reference.ts';
export type * from './core/v1/limit-range.ts';
export type { Namespace, NamespaceCondition, NamespaceSpec, NamespaceStatus } from './core/v1/namespace.ts';
export { namespace, namespaceFinalizer } from './core/v1/namespace.ts';
export {
  type ImageConfiguration,
  type ImageHealthcheck,
  type ImageInspection,
  type ImageNode,
  type InspectedImage,
  imageContent,
  imageDeclarations,
  imageNamespace,
  imageNodeOf,
  isNamespaceImage,
  isSharedImage,
  type ListedImage,
  namespaceImage,
  nodeImages,
  ownerTagPrefix,
  recordedName,
  recordNamespace,
  runsOn,
  sharedImageNamespace,
} from './core/v1/namespace-images.ts';
export type { Node, NodeSpec } from './core/v1/node.ts';
export { isNodeReady, node, zoneOfNode } from './core/v1/node.ts';
export type * from './core/v1/node-affinity.ts';
export { nodeRequirement, selectsNode } from './core/v1/node-selector-match.ts';
export type * from './core/v1/node-status.ts';
export type { LocalObjectReference, ObjectReference } from './core/v1/object-reference.ts';
export {
  awaitsAttach,
  awaitsAttachAnnotation,
  clientSeenAnnotation,
  isOneOff,
  oneOffLabel,
} from './core/v1/one-off-pods.ts';
export type * from './core/v1/persistent-volume.ts';
export { volumeFinalizer } from './core/v1/persistent-volume.ts';
export type * from './core/v1/persistent-volume-claim.ts';
export { claimFinalizer } from './core/v1/persistent-volume-claim.ts';
export type * from './core/v1/persistent-volume-spec.ts';
export { isPinnedTo } from './core/v1/pinned-volume.ts';
export type { Pod } from './core/v1/pod.ts';
export { pod } from './core/v1/pod.ts';
export type * from './core/v1/pod-affinity.ts';
export {
  type Amounts,
  parsed as parsedAmounts,
  podAmounts,
  printed as printedAmounts,
  sumOf as sumOfAmounts,
} from './core/v1/pod-amounts.ts';
export { type PodClaim, podClaims, volumesUnmountedCondition } from './core/v1/pod-claims.ts';
export {
  dependencyGate,
  dependencyName,
  dependentKeys,
  type PodDependency,
  podDependencies,
  readableDependencies,
  schedulingGated,
  waitsForWorkloads,
} from './core/v1/pod-dependencies.ts';
export type { HostAlias, PodDNSConfig, PodDNSConfigOption } from './core/v1/pod-dns.ts';
export { hostnameLengthMax } from './core/v1/pod-dns-validation.ts';
export { isFinalPhase } from './core/v1/pod-phase.ts';
export type { QosClass } from './core/v1/pod-qos.ts';
export { qosClass } from './core/v1/pod-qos.ts';
export {
  bundleProjections,
  type ConfigKind,
  type ConfigReference,
  configKey,
  mayAffectPod,
  podReferences,
  wantsCertificate,
} from './core/v1/pod-references.ts';
export {
  appliedSizes,
  countedSpec,
  type PodSizes,
  podSizes,
  sameSizes,
  withSizes,
} from './core/v1/pod-sizes.ts';
export type { PodOS, PodReadinessGate, PodResourceClaim, PodSchedulingGate, PodSpec } from './core/v1/pod-spec.ts';
export type { HostIP, PodCondition, PodIP, PodResourceClaimStatus, PodStatus } from './core/v1/pod-status.ts';
export type { PodSummary } from './core/v1/pod-summary.ts';
export { podSummary, restartsText } from './core/v1/pod-summary.ts';
export type { PodTemplateSpec } from './core/v1/pod-template.ts';
export type * from './core/v1/pod-template-kind.ts';
export { isInScope, isMeasuredIn, quotaUsage } from './core/v1/quota-usage.ts';
export type * from './core/v1/replication-controller.ts';
export type * from './core/v1/resource-quota.ts';
export { isSafeSysctl } from './core/v1/safe-sysctls.ts';
export type { Secret } from './core/v1/secret.ts';
export { secret } from './core/v1/secret.ts';
export type * from './core/v1/security-context.ts';
export type { Service } from './core/v1/service.ts';
export { service } from './core/v1/service.ts';
export type { ServiceAccount } from './core/v1/service-account.ts';
export { serviceAccount } from './core/v1/service-account.ts';
export { getsNodePorts, needsHealthCheckPort } from './core/v1/service-defaults.ts';
export type { ClientIPConfig, ServicePort, ServiceSpec, SessionAffinityConfig } from './core/v1/service-spec.ts';
export type { LoadBalancerIngress, LoadBalancerStatus, PortStatus, ServiceStatus } from './core/v1/service-status.ts';
export { type Taint, type Toleration, tolerates } from './core/v1/taint.ts';
export {
  agentLabelsAnnotation,
  buildVersionAnnotation,
  hostnameLabel,
  offlineStartLabel,
  offlineStartMinutesMin,
  regionLabel,
  zoneLabel,
} from './core/v1/topology-labels.ts';
export type { TopologySpreadConstraint } from './core/v1/topology-spread.ts';
export type { Volume, VolumeSource } from './core/v1/volume.ts';
export { adoptionOf, conflictOf, switchReason, type VolumeAccess, volumeAccess } from './core/v1/volume-access.ts';
export {
  isNfsOption,
  nfsOptionsKey,
  nfsOptionsOf,
  volumeHandoverAnnotation,
  volumeHandoversOf,
} from './core/v1/volume-annotations.ts';
export type {
  ClusterTrustBundleProjection,
  PodCertificateProjection,
} from './core/v1/volume-certificates.ts';
export type * from './core/v1/volume-claim.ts';
export type * from './core/v1/volume-cloud.ts';
export type * from './core/v1/volume-configuration.ts';
export {
  type CopyLocation,
  isSameLocation,
  volumeHistoryAnnotation,
  volumeHistoryOf,
  withVolumeHistory,
} from './core/v1/volume-history.ts';
export type { EmptyDirVolumeSource, HostPathVolumeSource } from './core/v1/volume-local.ts';
export type { VolumeDevice, VolumeMount } from './core/v1/volume-mount.ts';
export type * from './core/v1/volume-network.ts';
export {
  isPlacement as isVolumePlacement,
  type VolumePlacement,
  volumePlacementAnnotation,
  volumePlacementOf,
} from './core/v1/volume-placement.ts';
export type * from './core/v1/volume-projected.ts';
export { customObjectSchema } from './custom/custom-object-schema.ts';
export type * from './discovery/v1/endpoint-slice.ts';
export { endpointSlice } from './discovery/v1/endpoint-slice.ts';
export {
  captureVersionAnnotation,
  drillCordonAnnotation,
  featureMarkers,
  overlayVersionAnnotation,
  weightsVersionAnnotation,
} from './earlier-releases/node-annotations.ts';
export { backupFailureIn, isCancellationText } from './earlier-releases/reported-texts.ts';
export { historyLock, volumeLock } from './earlier-releases/volume-locks.ts';
export * from './entry/autoscaling.ts';
export * from './entry/backup.ts';
export * from './entry/drill.ts';
export * from './entry/health.ts';
export * from './entry/images.ts';
export * from './entry/ingress.ts';
export * from './entry/maintenance.ts';
export * from './entry/network-policy.ts';
export * from './entry/overlay.ts';
export * from './entry/rollout.ts';
export * from './entry/stack.ts';
export * from './entry/volume-copy.ts';
export { ApiError, isClientError } from './errors/api-error.ts';
export { type FieldError, type FieldErrorKind, fieldErrorText, invalid } from './errors/field-error.ts';
export { FieldErrorList } from './errors/field-error-list.ts';
export {
  type AccessAttempt,
  accessDenied,
  alreadyExists,
  conflict,
  disruptionBudgetExceeded,
  forbidden,
  type GroupResource,
  generateNameConflict,
  methodNotAllowed,
  notFound,
  objectModified,
  pathDenied,
  preconditionFailed,
  qualifiedResource,
} from './errors/object-error.ts';
export {
  badRequest,
  continueExpired,
  gone,
  internalError,
  notAcceptable,
  notImplemented,
  requestEntityTooLarge,
  resourceVersionTooLarge,
  resourceVersionTooOld,
  routeNotFound,
  serviceUnavailable,
  timedOut,
  tooManyRequests,
  unauthorized,
  unsupportedMediaType,
  verbNotAllowed,
} from './errors/request-error.ts';
export type { StatusCause, StatusDetails } from './errors/status.ts';
export { type StatusReason, type StatusReasonInfo, statusReasons } from './errors/status-reason.ts';
export { agentLacks, agentVersion, type Feature, features, podFeatures, supports } from './features/feature-table.ts';
export {
  autoupdateSpecAnnotation,
  defaultFlowSchemas,
  defaultPriorityLevels,
  hasDefaultSpec,
  isMandatoryFlowObject,
} from './flowcontrol/default-flows.ts';
export { matchesFlowSchema } from './flowcontrol/flow-matching.ts';
export type { FlowSchema, FlowSchemaSpec } from './flowcontrol/v1/flow-schema.ts';
export type { PriorityLevelConfiguration } from './flowcontrol/v1/priority-level-configuration.ts';
export { type ChangeRecord, requestsDeletion } from './history/change-record.ts';
export { type IsLiteral, maskedPair } from './history/masked-values.ts';
export {
  type FieldDifference,
  type ObjectDifference,
  objectDifference,
  repeatsSecret,
} from './history/object-difference.ts';
export type * from './ingress/route-filters.ts';
export type * from './ingress/route-table.ts';
export {
  ApiFailure,
  conflictAttemptsMax,
  type FailureCause,
  found,
  type JsonClient,
  type JsonRequest,
  noneIfForbidden,
} from './json-client.ts';
export { JsonPathError, parseJsonPath, parseTemplate } from './json-path/json-path.ts';
export { templateText, valuesAt, valuesAtFields, valueText } from './json-path/path-values.ts';
export type { ApiObject, Stored, StoredMeta } from './kind/api-object.ts';
export { ignoredFields } from './kind/ignored-fields.ts';
export type {
  Disruption,
  GracefulDeletion,
  GroupVersionKind,
  Kind,
  ScalePaths,
  Subresource,
  Verb,
} from './kind/kind.ts';
export { isStored, type KindConversion, storedKind, storedKinds } from './kind/kind-conversion.ts';
export { type DecodedObject, decodeObject, strictDecodingError } from './kind/object-decode.ts';
export { encodeObject, encodeOrdered, frozenEncoding, frozenObject, orderedObject } from './kind/object-encode.ts';
export { applyObjectDefaults, prepareForCreate, prepareForUpdate, withStatus } from './kind/object-lifecycle.ts';
export { columnDefinitions, type IncludeObject, tableRow } from './kind/object-table.ts';
export {
  creationChecks,
  updateChecks,
  validateCreate,
  validateMetadataUpdate,
  validateSpecPart,
  validateStatusUpdate,
  validateUpdate,
  validateVersion,
  withoutInheritedErrors,
} from './kind/object-validation.ts';
export { creationWarnings, objectWarnings } from './kind/object-warnings.ts';
export { patchMediaTypes } from './kind/patch-media-types.ts';
export { decodeProtobufBody } from './kind/protobuf-envelope.ts';
export { fieldReader, unselectableFields } from './kind/selectable-fields.ts';
export type { Column } from './kind/table-column.ts';
export { compareVersions, kubernetesVersion } from './kind/version-order.ts';
export { kindOfName, kindOfObject, kindOfPath, kindOfResource, kinds, kindsOfCategory } from './kinds.ts';
export type { Condition } from './meta/v1/condition.ts';
export type { DeleteOptions, Preconditions } from './meta/v1/delete-options.ts';
export { deleteOptionsMessage } from './meta/v1/delete-options.ts';
export type { LabelSelector, LabelSelectorRequirement } from './meta/v1/label-selector.ts';
export type { ListMeta } from './meta/v1/list-meta.ts';
export { listMeta } from './meta/v1/list-meta.ts';
export type { ObjectList } from './meta/v1/object-list.ts';
export type { ManagedFieldsEntry, ObjectMeta, OwnerReference } from './meta/v1/object-meta.ts';
export type { PartialObjectMetadata, PartialObjectMetadataList } from './meta/v1/partial-object-metadata.ts';
export { partialObjectMetadata } from './meta/v1/partial-object-metadata.ts';
export type { Status } from './meta/v1/status.ts';
export { status as statusMessage } from './meta/v1/status.ts';
export type { Cell, Table, TableColumnDefinition, TableRow } from './meta/v1/table.ts';
export { type NodeMetrics, nodeMetrics } from './metrics/v1beta1/node-metrics.ts';
export { metricsKinds, type PodMetrics, podMetrics } from './metrics/v1beta1/pod-metrics.ts';
export { addressHints, foreignAddressAnnotations, foreignPoolAnnotations } from './network/address-hints.ts';
export {
  type AddressRange,
  addressPoolAnnotation,
  addressPoolsKey,
  checkPoolChanges,
  commandNamePattern,
  interfaceNamePattern,
  type LoadBalancerPool,
  loadBalancerPools,
  noAddressPool,
  type PoolAddress,
  poolAddressSection,
  poolContains,
} from './network/address-pools.ts';
export {
  accountedNamespace,
  gatewayOfService,
  ingressPorts,
  loadBalancersQuota,
  portGrantAnnotation,
} from './network/balancer-owner.ts';
export {
  allNodeAddresses,
  balancingAddress,
  isPrivateRange,
  type PublishedAddresses,
  publicAddressOf,
  publishedAddresses,
  publishedNodes,
} from './network/published-addresses.ts';
export {
  areNodesSites,
  type SiteMember,
  type SiteNetwork,
  type SitePath,
  type SitePathState,
  siteNetworkPath,
  sitePaths,
} from './network/site-network.ts';
export {
  checkDnsZone,
  checkPodClients,
  dnsZoneOf,
  type NetworkSettings,
  networkSettings,
  networkSettingsKey,
  networkSettingValues,
  newClusterNetworkSettings,
  podClientRanges,
  upgradedClusterNetworkSettings,
} from './networking/network-settings.ts';
export type * from './networking/v1/ingress.ts';
export type * from './networking/v1/ingress-backend.ts';
export type * from './networking/v1/ingress-class.ts';
export type * from './networking/v1/ip-address.ts';
export type * from './networking/v1/network-policy.ts';
export type * from './networking/v1/network-policy.ts';
export type * from './networking/v1/service-cidr.ts';
export type * from './node/v1/runtime-class.ts';
export { runtimeScheduling } from './node/v1/runtime-class.ts';
export { bodyMessages } from './openapi/body-messages.ts';
export { type OpenApiDocument, openApiDocument } from './openapi/openapi-document.ts';
export { applyJsonPatch } from './patch/json-patch.ts';
export { lastApplied, withLastApplied } from './patch/last-applied.ts';
export { applyMergePatch } from './patch/merge-patch.ts';
export { PatchError, type PatchErrorKind } from './patch/patch-error.ts';
export { applyStrategicMergePatch } from './patch/strategic-merge-patch.ts';
export { type AppliedVersions, threeWayPatch } from './patch/three-way-patch.ts';
export type { Eviction } from './policy/v1/eviction.ts';
export { evictionMessage } from './policy/v1/eviction.ts';
export type * from './policy/v1/pod-disruption-budget.ts';
export { formatBytes } from './quantity/byte-text.ts';
export { type IntOrString, percentOf, scaledValue } from './quantity/int-or-string.ts';
export {
  addQuantities,
  canonicalQuantity,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
  QuantityError,
  type QuantityStyle,
} from './quantity/quantity.ts';
export { cpuMillis, resourceAmount, wholeAmount } from './quantity/resource-amount.ts';
export { type Access, type AccessedResource, ruleAllows } from './rbac/access.ts';
export { aggregatedRules, isAggregated } from './rbac/aggregation.ts';
export {
  autoupdateAnnotation,
  defaultClusterRoleBindings,
  defaultClusterRoles,
  defaultRoleBindings,
  defaultRoles,
} from './rbac/default-roles.ts';
export { keysOf, keysOfSubjects, serviceAccountGroups, serviceAccountUser } from './rbac/granted-subject.ts';
export { compactRules, missingRules, ruleText } from './rbac/rule-cover.ts';
export type * from './rbac/v1/cluster-role.ts';
export type * from './rbac/v1/cluster-role-binding.ts';
export type * from './rbac/v1/policy-rule.ts';
export type * from './rbac/v1/role.ts';
export type * from './rbac/v1/role-binding.ts';
export type * from './rbac/v1/subject.ts';
export type { DeviceTaintRule, DeviceTaintRuleSpec } from './resource/v1/device-taint-rule.ts';
export * as resources from './resources.ts';
export { awaitedOwners, mergedOwners, seededUid, withOwnerUids } from './restore/restored-owners.ts';
export { completed, mapResumably, type Resumable } from './resumable-work.ts';
export type * from './scheduling/v1/priority-class.ts';
export { systemPriorities } from './scheduling/v1/priority-class.ts';
export type { PodGroup } from './scheduling/v1beta1/pod-group.ts';
export { base64Decode, base64Encode } from './schema/base64.ts';
export { deepEqual } from './schema/deep-equal.ts';
export { applyDefaults } from './schema/defaulting.ts';
export { duplicateFields, endOfString, fieldProblemsInOrder } from './schema/duplicate-fields.ts';
export { given } from './schema/field-builder.ts';
export { validateFields } from './schema/field-validation.ts';
export { type Int64, int64Of, parseExactJson, secondsToMs } from './schema/int64.ts';
export type { Draft, Message } from './schema/message.ts';
export { sameValue } from './schema/semantic-equality.ts';
export { type Decoded, type DecodeError, structuralDecode } from './schema/structural-decode.ts';
export { MergedMap } from './section/merged-map.ts';
export { bucketOf, PersistentMap } from './section/persistent-map.ts';
export {
  barrierTimeoutMs,
  changedEntryKeys,
  type Section,
  type SectionContent,
  type SectionEntries,
  sectionReportBytesMax,
} from './section/section.ts';
export {
  type FieldRequirement,
  type FieldRequirements,
  matchesFields,
  parseFieldQuery,
} from './selector/field-query.ts';
export { parseLabelQuery, SelectorError } from './selector/label-query.ts';
export {
  type LabelOperator,
  type LabelRequirement,
  type LabelRequirements,
  type Labels,
  matchesLabels,
  printLabelRequirements,
  selectsEverything,
  selectsNothing,
} from './selector/label-requirement.ts';
export { labelSelectorTerms } from './selector/label-selector-match.ts';
export { selecting, selectingServices, selectorKeys, serviceSelectorKeys } from './selector/selector-keys.ts';
export type * from './storage/v1/csi-driver.ts';
export type * from './storage/v1/csi-node.ts';
export type * from './storage/v1/csi-storage-capacity.ts';
export {
  type DirectoryFinding,
  type DirectoryRole,
  directoryFindingsOf,
  directoryRoles,
  directorySection,
  provisionedName,
  snapshotRoles,
  validRole,
  withDirectoryFinding,
  withSnapshotFinding,
} from './storage/v1/directory-reports.ts';
export {
  directoryCreatedAnnotation,
  type LocalVolumeLocation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  localVolumeLocation,
  withRemovedNode,
} from './storage/v1/local-volume.ts';
export type * from './storage/v1/storage-class.ts';
export {
  type AssignedTask,
  type HostRestore,
  hostDirectoriesIgnored,
  isResticTask,
  type LocalStageTask,
  type NodeTask,
  nodeTaskPath,
  nodeTasksSection,
  type ResticTask,
  resticSupportId,
  type TaskSource,
  volumeArchivesPath,
} from './storage/v1/task-source.ts';
export type * from './storage/v1/volume-attachment.ts';
export type * from './storage/v1/volume-attributes-class.ts';
export {
  missingDirectoriesAnnotation,
  missingDirectoriesText,
  missingDirectoriesValue,
  spaceRefusalText,
  volumeFaultOf,
  volumeFaultOn,
} from './storage/v1/volume-faults.ts';
export { attachmentName, volumeReferences } from './storage/v1/volume-references.ts';
export {
  type CheckTask,
  type CopyTask,
  copyStartMs,
  type FenceTask,
  type ReleaseTask,
  type RemovalTask,
  type VolumeDirectory,
  type VolumeTask,
  volumeTasks,
  volumeTasksSection,
  withTaskReports,
} from './storage/v1/volume-tasks.ts';
export {
  migratedResourceOf,
  migrationState,
  type StorageVersionMigration,
} from './storagemigration/v1/storage-version-migration.ts';
export { formatAge, formatDuration } from './text/age.ts';
export { parseDurationMs } from './text/duration.ts';
export { checkEndpointAddress } from './text/endpoint-address.ts';
export { checkCidr, isIpAddress, isIpv4 } from './text/ip-address.ts';
export { ipNumberText, nodeIpv6Address, parseNetwork } from './text/ip-number.ts';
export {
  type Cidr,
  cidrContains,
  cidrOf,
  cidrSize,
  formatCidr,
  formatIpv4,
  parseCidr,
  parseIpv4,
} from './text/ipv4.ts';
export { type LinearPattern, linearPattern, patternSteps, patternTokens } from './text/linear-pattern.ts';
export { checkDnsSubdomain, checkDomainPrefixedPath, checkQualifiedName } from './text/name-format.ts';
export { nameRank, searchWords } from './text/name-match.ts';
export { generatedName, nameSuffix, nameSuffixLength } from './text/name-suffix.ts';
export { nameSuggestion } from './text/name-suggestion.ts';
export { pemBlocks, pemText } from './text/pem-blocks.ts';
export { recordedState } from './text/recorded-state.ts';
export {
  addressOfUrl,
  candidateAddresses,
  type ServerEntry,
  type ServerPort,
  serverEntries,
  splitAddress,
} from './text/server-addresses.ts';
export { formatMicroTime, formatTime, parseTime } from './text/time.ts';
export { unreachable } from './unreachable.ts';
export { parseConfiguration } from './yaml/configuration-file.ts';
export { type TextPosition, YamlError } from './yaml/text-cursor.ts';
export { decodeYamlText, readYaml, type YamlDocument } from './yaml/yaml-document.ts';
export type { YamlBounds, YamlNode } from './yaml/yaml-node.ts';
export { formatYaml } from './yaml/yaml-writer.ts';
