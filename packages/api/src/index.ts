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
export { conditionsProgram } from './admission/policy-program.ts';
export { conditionsHold, expressionValues } from './admission/policy-run.ts';
export { policyTypeWarnings } from './admission/policy-type-check.ts';
export { type ParamSource, type PolicyContext, type PolicyUse, policyUses } from './admission/policy-use.ts';
export { admissionVerdict, type Finding, type PolicyVerdict } from './admission/policy-verdict.ts';
export { hasDynamicAdmission, matchedVersion, mayMatch } from './admission/request-match.ts';
export type { AuthorizeFn } from './admissionregistration/authorizer.ts';
export type { MutatingAdmissionPolicy } from './admissionregistration/v1/mutating-admission-policy.ts';
export type { ValidatingAdmissionPolicy } from './admissionregistration/v1/validating-admission-policy.ts';
export type { ValidatingAdmissionPolicyBinding } from './admissionregistration/v1/validating-admission-policy-binding.ts';
export { type MutatingWebhook, reviewVersions, type ValidatingWebhook } from './admissionregistration/v1/webhook.ts';
export { annotationChanges, annotationWarnings, checkAnnotationValues } from './annotation/annotation-changes.ts';
export { annotationRule, annotationTable } from './annotation/annotation-table.ts';
export { removeAfterAnnotation, removeAfterMs } from './annotation/node-removal.ts';
export { shareWeightOf } from './annotation/share-weight.ts';
export { isStopped, stoppedAnnotation, stoppedByRestore } from './annotation/stopped-workloads.ts';
export { customKinds, type WebhookConverter } from './apiextensions/custom-kind.ts';
export {
  type CustomResourceDefinition,
  type CustomResourceDefinitionCondition,
  type CustomResourceDefinitionNames,
  type CustomResourceDefinitionStatus,
  cleanupFinalizer,
  isTerminating,
} from './apiextensions/v1/custom-resource-definition.ts';
export { type APIService, frontProxyName } from './apiregistration/v1/api-service.ts';
export { applyObject } from './apply/applied-object.ts';
export { applyConflict } from './apply/apply-conflict.ts';
export { withControllerManager, withOwnFields } from './apply/derived-ownership.ts';
export { UnmergeableError } from './apply/item-identity.ts';
export { isOwnEntry, ownManager, unknownManager } from './apply/managers.ts';
export { type MergeType, mergeTypeOf } from './apply/merge-type.ts';
export { managedFieldsAfterUpdate } from './apply/tracked-update.ts';
export { podTemplateHash } from './apps/pod-template-hash.ts';
export type { ControllerRevision } from './apps/v1/controller-revision.ts';
export { type DaemonSet, type DaemonSetStatus, templateGenerationAnnotation } from './apps/v1/daemon-set.ts';
export type { Deployment, DeploymentCondition, DeploymentStatus } from './apps/v1/deployment.ts';
export type { DeploymentSpec, DeploymentStrategy } from './apps/v1/deployment-spec.ts';
export {
  imageDigestsAnnotation,
  type PinnedRevision,
  pinnedRevisionOf,
  recordedDigests,
  runningDigests,
  withPinnedImages,
} from './apps/v1/image-pinning.ts';
export type { ReplicaSet, ReplicaSetStatus } from './apps/v1/replica-set.ts';
export type { StatefulSet, StatefulSetStatus } from './apps/v1/stateful-set.ts';
export {
  type DomainStep,
  type OrdinalStep,
  startDomainAnnotation,
  upgradeDomainLabel,
  upgradeDomainOrder,
} from './apps/v1/upgrade-domains.ts';
export { type AuditPolicy, type AuditRule, auditLevels, auditPolicyMessage, auditRuleFor } from './audit/v1/policy.ts';
export { TokenUsers } from './authentication/token-user.ts';
export {
  authenticationConfigurationMessage,
  type JwtAuthenticator,
  type JwtIssuer,
} from './authentication/v1/authentication-configuration.ts';
export { selfSubjectReview } from './authentication/v1/self-subject-review.ts';
export { type TokenRequest, tokenRequestMessage } from './authentication/v1/token-request.ts';
export { tokenReview } from './authentication/v1/token-review.ts';
export type { UserInfo } from './authentication/v1/user-info.ts';
export type { AccessAttributes } from './authorization/v1/access-attributes.ts';
export {
  localSubjectAccessReview,
  type SubjectAccessReviewSpec,
  selfSubjectAccessReview,
  subjectAccessReview,
} from './authorization/v1/access-reviews.ts';
export { type SelfSubjectRulesReview, selfSubjectRulesReview } from './authorization/v1/rules-review.ts';
export { replicaSelector, type Scale, scaleMessage, scaleResource } from './autoscaling/v1/scale.ts';
export type {
  HorizontalPodAutoscaler,
  HorizontalPodAutoscalerSpec,
  HorizontalPodAutoscalerStatus,
} from './autoscaling/v2/horizontal-pod-autoscaler.ts';
export type {
  CrossVersionObjectReference,
  MetricIdentifier,
  MetricSpec,
  MetricTarget,
  ObjectMetricSource,
  PodsMetricSource,
} from './autoscaling/v2/metric.ts';
export type { MetricStatus, MetricValueStatus } from './autoscaling/v2/metric-status.ts';
export type { HPAScalingPolicy, HPAScalingRules } from './autoscaling/v2/scaling-behavior.ts';
export { backoffDelay, nextBackoffDelay } from './backoff.ts';
export { parseCronSchedule } from './batch/cron-schedule.ts';
export { latestCronTime, nextCronTime } from './batch/cron-time.ts';
export { type CronJob, type CronJobSpec, type CronJobStatus, scheduleSinceAnnotation } from './batch/v1/cron-job.ts';
export { isTimeZone } from './batch/v1/cron-job-rules.ts';
export type { Job, JobCondition, JobStatus } from './batch/v1/job.ts';
export { checkJobUpdate } from './batch/v1/job-rules.ts';
export type { PodFailurePolicyRule } from './batch/v1/pod-failure-policy.ts';
export type { BackupFile, BackupFileList } from './berth/v1/backup-files.ts';
export {
  type ConversionPhase,
  type ConversionPlan,
  type ConversionReport,
  isConversionFinished,
  type StorageConversion,
  type StorageConversionSpec,
  type StorageConversionStatus,
} from './berth/v1/storage-conversion.ts';
export { BoundedMap } from './bounded-map.ts';
export { Failure } from './cel/value/cel-value.ts';
export {
  type CertificateSigningRequest,
  type CertificateSigningRequestCondition,
  decisionsOf,
} from './certificates/v1/certificate-signing-request.ts';
export type { ClusterTrustBundle } from './certificates/v1/cluster-trust-bundle.ts';
export {
  type PodCertificateRequest,
  type PodCertificateRequestStatus,
  podCertificateOutcome,
} from './certificates/v1/pod-certificate-request.ts';
export { selectsBundle, trustAnchors } from './certificates/v1/trust-anchors.ts';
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
export { type Binding, bindingMessage, bindingResource } from './core/v1/binding.ts';
export { pendingNodeSize } from './core/v1/claim-expansion.ts';
export { defaultAmong, defaultClassAnnotation, namedStorageClass } from './core/v1/class-choice.ts';
export { componentStatus } from './core/v1/component-status.ts';
export { type ConfigMap, configMap } from './core/v1/config-map.ts';
export {
  type ConfigSources,
  configValue,
  importedVariables,
  type KeyedVolume,
  keyedFiles,
  type MissingConfig,
} from './core/v1/config-resolution.ts';
export type { Container, ContainerPort } from './core/v1/container.ts';
export type { Lifecycle, LifecycleHandler } from './core/v1/container-lifecycle.ts';
export type { HTTPGetAction, Probe, ProbeHandler } from './core/v1/container-probe.ts';
export type { ResourceRequirements } from './core/v1/container-resources.ts';
export type { ContainerState, ContainerStateTerminated, ContainerStatus } from './core/v1/container-status.ts';
export { dependencyAnnotations, type StartDependency, startDependencies } from './core/v1/dependency-conditions.ts';
export type { EndpointAddress, EndpointPort, EndpointSubset, Endpoints } from './core/v1/endpoints.ts';
export type { EnvVar, EnvVarSource, ResourceFieldSelector } from './core/v1/environment.ts';
export type { EphemeralContainer } from './core/v1/ephemeral-container.ts';
export type { Event } from './core/v1/event.ts';
export { type HostPort, hostPorts, portsConflict } from './core/v1/host-ports.ts';
export { digestsOf, type ImageOrigin, imageOrigin } from './core/v1/image-origin.ts';
export {
  abbreviatedImage,
  formatImage,
  hasDigest,
  imageBaseName,
  imageTag,
  isImageId,
  isImageReference,
  isPinnedImage,
  isSameImage,
  isSameRepository,
  parseImage,
  repositoryOf,
  shortImageName,
  withDefaultTag,
  withDigest,
} from './core/v1/image-reference.ts';
export type { LimitRange, LimitRangeItem } from './core/v1/limit-range.ts';
export {
  type Namespace,
  type NamespaceSpec,
  type NamespaceStatus,
  namespace,
} from './core/v1/namespace.ts';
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
  isOwnerTag,
  isSharedImage,
  type ListedImage,
  namespaceImage,
  nodeImages,
  ownerTagPrefix,
  recordedName,
  recordNamespace,
  runsOn,
  sharedImageNamespace,
  sharedLayers,
  withoutNamespace,
} from './core/v1/namespace-images.ts';
export { isNodeReady, type Node, type NodeSpec, zoneOfNode } from './core/v1/node.ts';
export type { NodeAffinity, NodeSelector, NodeSelectorTerm } from './core/v1/node-affinity.ts';
export { nodeRequirement, selectsNode } from './core/v1/node-selector-match.ts';
export type { NodeCondition, NodeStatus, NodeSystemInfo } from './core/v1/node-status.ts';
export type { ObjectReference } from './core/v1/object-reference.ts';
export { type PersistentVolume, volumeFinalizer } from './core/v1/persistent-volume.ts';
export {
  claimFinalizer,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type PersistentVolumeClaimStatus,
} from './core/v1/persistent-volume-claim.ts';
export type { PersistentVolumeSpec } from './core/v1/persistent-volume-spec.ts';
export { type Pod, pod } from './core/v1/pod.ts';
export type { Affinity, PodAffinity, PodAffinityTerm } from './core/v1/pod-affinity.ts';
export {
  type Amounts,
  parsed as parsedAmounts,
  podAmounts,
  printed as printedAmounts,
  sumOf as sumOfAmounts,
} from './core/v1/pod-amounts.ts';
export { type PodClaim, podClaims, volumesUnmountedCondition } from './core/v1/pod-claims.ts';
export {
  dependenciesError,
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
export { configSecrets, podSecrets, secretContents } from './core/v1/pod-secrets.ts';
export { appliedSizes, countedSpec, type PodSizes, podSizes, sameSizes, withSizes } from './core/v1/pod-sizes.ts';
export type { PodSpec } from './core/v1/pod-spec.ts';
export type { PodCondition, PodStatus } from './core/v1/pod-status.ts';
export { podSummary } from './core/v1/pod-summary.ts';
export type { PodTemplateSpec } from './core/v1/pod-template.ts';
export { isInScope, isMeasuredIn, quotaUsage } from './core/v1/quota-usage.ts';
export type { ReplicationController } from './core/v1/replication-controller.ts';
export type { ResourceQuota } from './core/v1/resource-quota.ts';
export { isSafeSysctl } from './core/v1/safe-sysctls.ts';
export type { Secret } from './core/v1/secret.ts';
export type { PodSecurityContext, SELinuxOptions, SecurityContext } from './core/v1/security-context.ts';
export type { Service } from './core/v1/service.ts';
export type { ServiceAccount } from './core/v1/service-account.ts';
export { getsNodePorts, needsHealthCheckPort } from './core/v1/service-defaults.ts';
export type { ServicePort, ServiceSpec } from './core/v1/service-spec.ts';
export { type Taint, type Toleration, tolerates } from './core/v1/taint.ts';
export {
  agentLabelsAnnotation,
  buildVersionAnnotation,
  hostnameLabel,
  offlineStartLabel,
  regionLabel,
  zoneLabel,
} from './core/v1/topology-labels.ts';
export type { TopologySpreadConstraint } from './core/v1/topology-spread.ts';
export type { Volume, VolumeSource } from './core/v1/volume.ts';
export type { ClusterTrustBundleProjection, PodCertificateProjection } from './core/v1/volume-certificates.ts';
export type { PersistentVolumeClaimSpec } from './core/v1/volume-claim.ts';
export type { DownwardAPIVolumeFile, KeyToPath } from './core/v1/volume-configuration.ts';
export type { EmptyDirVolumeSource, HostPathVolumeSource } from './core/v1/volume-local.ts';
export type { VolumeMount } from './core/v1/volume-mount.ts';
export type { NFSVolumeSource } from './core/v1/volume-network.ts';
export type { ServiceAccountTokenProjection, VolumeProjection } from './core/v1/volume-projected.ts';
export type { Endpoint, EndpointHints, EndpointSlice, EndpointSlicePort } from './discovery/v1/endpoint-slice.ts';
export { ApiError, isClientError } from './errors/api-error.ts';
export { type FieldError, fieldErrorText, invalid } from './errors/field-error.ts';
export { FieldErrorList } from './errors/field-error-list.ts';
export {
  accessDenied,
  alreadyExists,
  conflict,
  disruptionBudgetExceeded,
  forbidden,
  generateNameConflict,
  methodNotAllowed,
  notFound,
  objectModified,
  pathDenied,
  preconditionFailed,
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
} from './errors/request-error.ts';
export type { StatusReason, StatusReasonInfo } from './errors/status-reason.ts';
export {
  agentVersion,
  type Feature,
  features,
  supports,
} from './features/feature-table.ts';
export { minimumVersion } from './features/minimum-version.ts';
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
export { type FieldDifference, objectDifference, repeatsSecret } from './history/object-difference.ts';
export type {
  AuthDestination,
  BasicAuthFilter,
  ConcurrencyLimitFilter,
  CorsPolicy,
  ExternalAuth,
  HeaderChanges,
  HeaderValue,
  PathFilter,
  PathRewrite,
  RateLimitFilter,
  RedirectStatus,
  ResponseHeadersFilter,
  RouteAffinity,
  RouteFilter,
  SchemeRedirectFilter,
  ServicePortReference,
  SourcesFilter,
  UrlRedirectFilter,
} from './ingress/route-filters.ts';
export type {
  HostPattern,
  PathMatch,
  ProxyCertificate,
  ProxyChallenge,
  ProxyClusterAddresses,
  ProxyFrontend,
  ProxyHost,
  ProxyRoute,
  ProxyRule,
  ProxyTlsHost,
  RouteAction,
  RouteSource,
  RouteTable,
  RouteTableEntry,
  RouteTarget,
  ValueMatch,
} from './ingress/route-table.ts';
export { conflictAttemptsMax, type FailureCause, type JsonClient, type JsonRequest } from './json-client.ts';
export { valuesAtFields } from './json-path/path-values.ts';
export type { ApiObject, Stored } from './kind/api-object.ts';
export { ignoredFields } from './kind/ignored-fields.ts';
export type { Disruption, GroupVersionKind, Kind, ScalePaths, Subresource, Verb } from './kind/kind.ts';
export { isStored, type KindConversion, storedKind, storedKinds } from './kind/kind-conversion.ts';
export { decodeObject, strictDecodingError } from './kind/object-decode.ts';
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
export { compareVersions, kubernetesVersion } from './kind/version-order.ts';
export { kindOfName, kindOfObject, kindOfResource, kinds } from './kinds.ts';
export { shortListLengthMax } from './meta/json-annotation.ts';
export type { BasicCondition } from './meta/v1/basic-condition.ts';
export type { Condition } from './meta/v1/condition.ts';
export { type DeleteOptions, deleteOptionsMessage } from './meta/v1/delete-options.ts';
export type { LabelSelector } from './meta/v1/label-selector.ts';
export { listMeta } from './meta/v1/list-meta.ts';
export type { ObjectList } from './meta/v1/object-list.ts';
export type { ManagedFieldsEntry, ObjectMeta, OwnerReference } from './meta/v1/object-meta.ts';
export { annotationsBytesMax, annotationsFit } from './meta/v1/object-meta-validation.ts';
export { partialObjectMetadata } from './meta/v1/partial-object-metadata.ts';
export { type Status, status as statusMessage } from './meta/v1/status.ts';
export type { Table, TableColumnDefinition, TableRow } from './meta/v1/table.ts';
export { type NodeMetrics, nodeMetrics } from './metrics/v1beta1/node-metrics.ts';
export { metricsKinds, type PodMetrics, podMetrics } from './metrics/v1beta1/pod-metrics.ts';
export { retiredNodeAnnotations } from './migrations/node-annotations.ts';
export { backupFailureIn, isCancellationText } from './migrations/reported-texts.ts';
export { addressHints, foreignAddressAnnotations, foreignPoolAnnotations } from './network/address-hints.ts';
export {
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
  isolationPolicyName,
  type RefusedFlow,
  type SealEntry,
  type SealOpenings,
  sealOpeningSection,
  sealPath,
  sealSection,
} from './network-policy/seal-section.ts';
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
export type { HTTPIngressPath, Ingress } from './networking/v1/ingress.ts';
export type { IngressBackend } from './networking/v1/ingress-backend.ts';
export type { IngressClass } from './networking/v1/ingress-class.ts';
export type { IPAddress } from './networking/v1/ip-address.ts';
export type {
  IPBlock,
  NetworkPolicy,
  NetworkPolicyPeer,
  NetworkPolicyPort,
  NetworkPolicySpec,
} from './networking/v1/network-policy.ts';
export type { ServiceCIDR } from './networking/v1/service-cidr.ts';
export { type RuntimeClass, runtimeScheduling } from './node/v1/runtime-class.ts';
export { bodyMessages } from './openapi/body-messages.ts';
export { openApiDocument } from './openapi/openapi-document.ts';
export { applyJsonPatch } from './patch/json-patch.ts';
export { lastApplied, withLastApplied } from './patch/last-applied.ts';
export { applyMergePatch } from './patch/merge-patch.ts';
export { PatchError, type PatchErrorKind } from './patch/patch-error.ts';
export { applyStrategicMergePatch } from './patch/strategic-merge-patch.ts';
export { threeWayPatch } from './patch/three-way-patch.ts';
export { type Eviction, evictionMessage } from './policy/v1/eviction.ts';
export type { PodDisruptionBudget, PodDisruptionBudgetStatus } from './policy/v1/pod-disruption-budget.ts';
export {
  previousFeatures,
  previousHelloFields,
  previousJoinFields,
  previousOverlayFields,
  unstatedJoinVersion,
} from './previous-release/expected-fields.ts';
export { formatBytes } from './quantity/byte-text.ts';
export { scaledValue } from './quantity/int-or-string.ts';
export {
  addQuantities,
  canonicalQuantity,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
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
export type { ClusterRole } from './rbac/v1/cluster-role.ts';
export type { ClusterRoleBinding } from './rbac/v1/cluster-role-binding.ts';
export type { PolicyRule } from './rbac/v1/policy-rule.ts';
export type { Role } from './rbac/v1/role.ts';
export type { RoleBinding } from './rbac/v1/role-binding.ts';
export type { RoleRef } from './rbac/v1/subject.ts';
export type { DeviceTaintRule } from './resource/v1/device-taint-rule.ts';
export * as resources from './resources.ts';
export { awaitedOwners, mergedOwners, seededUid, withOwnerUids } from './restore/restored-owners.ts';
export { savedClaims } from './restore/saved-claims.ts';
export { isRestoredDirectory, isTimeZoneFile, sealObstacle } from './restore/seal-obstacles.ts';
export { isContainedKind, isWorkloadKind, podTemplateIn, withinSeal } from './restore/sealed-objects.ts';
export { completed, mapResumably, type Resumable } from './resumable-work.ts';
export { rolloutStateOf } from './rollout/rollout-state.ts';
export { type PriorityClass, systemPriorities } from './scheduling/v1/priority-class.ts';
export type { PodGroup } from './scheduling/v1beta1/pod-group.ts';
export { base64Decode, base64Encode } from './schema/base64.ts';
export { deepEqual } from './schema/deep-equal.ts';
export { applyDefaults } from './schema/defaulting.ts';
export { duplicateFields, endOfString, fieldProblemsInOrder } from './schema/duplicate-fields.ts';
export { given } from './schema/field-builder.ts';
export { validateFields } from './schema/field-validation.ts';
export { type Int64, int64Of, secondsToMs } from './schema/int64.ts';
export type { Draft, Message } from './schema/message.ts';
export { sameValue } from './schema/semantic-equality.ts';
export { structuralDecode } from './schema/structural-decode.ts';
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
export { type FieldRequirements, matchesFields, parseFieldQuery } from './selector/field-query.ts';
export { parseLabelQuery, SelectorError } from './selector/label-query.ts';
export {
  type LabelRequirement,
  type LabelRequirements,
  type Labels,
  matchesLabels,
  printLabelRequirements,
} from './selector/label-requirement.ts';
export { labelSelectorTerms } from './selector/label-selector-match.ts';
export { selectingServices, serviceSelectorKeys } from './selector/selector-keys.ts';
export {
  expiredSets,
  leastUsefulSet,
  nextExpiryMs,
  type StoredSet,
  snapshotOfLabel,
  snapshotSetLabel,
  storedSets,
} from './snapshot/release-sets.ts';
export {
  completionAnnotationKey,
  completionsAnnotation,
  hasScript,
  isDoneOnSuccess,
  isMarkedComplete,
  restartAnnotationKey,
  restartOnFailure,
  scriptPods,
} from './stack/container-restart-annotation.ts';
export {
  type EngineSettings,
  engineSettingsKey,
  engineSettingsOf,
  engineSettingsPrefix,
  isAccountName,
  type ProcessLimit,
  parseEngineSettings,
  type VolumeSeed,
} from './stack/engine-settings.ts';
export { failoverCommand } from './stack/failover-command.ts';
export {
  type CopySource,
  copyOfAnnotation,
  copySourceOf,
  isCopyNamespace,
  isSealed,
  type RefusedConnection,
  sealAnnotation,
} from './stack/namespace-seal.ts';
export {
  awaitsAttach,
  awaitsAttachAnnotation,
  clientSeenAnnotation,
  isOneOff,
  oneOffLabel,
} from './stack/one-off-pods.ts';
export { killedReason, type StopCause, stopCauseText, stoppedReason, withStopCause } from './stack/stop-causes.ts';
export { composeVolumeAnnotation, pathLabel, volumeLabelOf } from './stack/volume-labels.ts';
export { holdsData, type NamedVolume, namedVolumes, resolveVolume } from './stack/volume-lookup.ts';
export { type VolumeNames, volumeNamesOf, withVolumeNames } from './stack/volume-wording.ts';
export type { ConversionTask, SwitchResult } from './storage/v1/conversion-task.ts';
export type { CSIDriver, CSIDriverSpec } from './storage/v1/csi-driver.ts';
export type { CSINode, CSINodeDriver } from './storage/v1/csi-node.ts';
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
  disposableAnnotation,
  isDisposable,
  type LocalVolumeLocation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  localVolumeLocation,
  withRemovedNode,
} from './storage/v1/local-volume.ts';
export type { StorageClass } from './storage/v1/storage-class.ts';
export {
  type AssignedTask,
  type HostRestore,
  hostDirectoriesIgnored,
  isResticTask,
  type LocalStageTask,
  type NodeTask,
  nodeTaskPath,
  nodeTasksSection,
  type RecoveredLog,
  type ResticTask,
  type TaskSource,
  volumeArchivesPath,
} from './storage/v1/task-source.ts';
export type { VolumeAttachment } from './storage/v1/volume-attachment.ts';
export { type Departure, departuresOf, overtakingText } from './storage/v1/volume-departures.ts';
export {
  backupDamageText,
  missingDirectoriesAnnotation,
  missingDirectoriesText,
  missingDirectoriesValue,
  spaceRefusalText,
  volumeFaultOf,
  volumeFaultOn,
} from './storage/v1/volume-faults.ts';
export {
  conversionStallMs,
  describeFileSystem,
  fileSystemSection,
  oldDataRemedy,
  spaceState,
  storageCommand,
  type VolumeFileSystem,
  volumeFileSystemOf,
} from './storage/v1/volume-file-system.ts';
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
export { linearPattern, patternSteps, patternTokens } from './text/linear-pattern.ts';
export { checkDnsLabel, checkDnsSubdomain, checkDomainPrefixedPath, checkQualifiedName } from './text/name-format.ts';
export { nameRank, searchWords } from './text/name-match.ts';
export { generatedName, nameSuffix } from './text/name-suffix.ts';
export { nameSuggestion } from './text/name-suggestion.ts';
export { pemBlocks, pemText } from './text/pem-blocks.ts';
export { credentialsIn, isSecretName, masked, replacesCredential, secretsOf } from './text/secret-masking.ts';
export {
  addressOfUrl,
  candidateAddresses,
  type ServerEntry,
  serverEntries,
  splitAddress,
} from './text/server-addresses.ts';
export { shellWord } from './text/shell-word.ts';
export { formatMicroTime, formatTime } from './text/time.ts';
export { compareVersionNumbers, isVersionAtLeast, versionNumbers } from './text/version-number.ts';
export { lossSinceText, lossText } from './text/write-loss.ts';
export { unreachable } from './unreachable.ts';
export { restoreIncompleteAnnotation } from './volume/backup-annotations.ts';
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
  standbyAnnotations,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  standbyTimeMs,
  switchedByAnnotation,
} from './volume/claim-requests.ts';
export {
  excludedMountsAnnotation,
  isDeclaredDisposable,
  isExcludedClaim,
  parseExcludedMounts,
} from './volume/disposable-data.ts';
export { isWithin } from './volume/host-directories.ts';
export { copyMarginBytes, copyMemoryBytesMin, diskReserveShare, reserveBytes } from './volume/node-reserves.ts';
export { isPinnedTo } from './volume/pinned-volume.ts';
export { ownVolume, safeBackupsAnnotation, safeBackupsOf } from './volume/safe-backups.ts';
export { adoptionOf, conflictOf, switchReason, volumeAccess } from './volume/volume-access.ts';
export {
  isNfsOption,
  nfsOptionsKey,
  nfsOptionsOf,
  volumeHandoverAnnotation,
  volumeHandoversOf,
} from './volume/volume-annotations.ts';
export {
  type CopyLocation,
  isSameLocation,
  type SwitchRequest,
  setAsideDirectory,
  volumeHistoryAnnotation,
  volumeHistoryOf,
  withVolumeHistory,
} from './volume/volume-history.ts';
export {
  isPlacement as isVolumePlacement,
  type VolumePlacement,
  volumePlacementAnnotation,
  volumePlacementOf,
} from './volume/volume-placement.ts';
export { parseConfiguration } from './yaml/configuration-file.ts';
export { type TextPosition, YamlError } from './yaml/text-cursor.ts';
export type { YamlDocument } from './yaml/yaml-document.ts';
export type { YamlNode } from './yaml/yaml-node.ts';
