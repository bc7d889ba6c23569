// `@berth/api/health`: health problems, notifications and the usage history.
export { type HealthReport, healthReportExpiryMs } from '../berth/v1/health-report.ts';
export {
  type ExpiringCertificate,
  expiringCertificateAnnotation,
  expiryMessage,
} from '../health/certificate-health.ts';
export { stacksOfClaim } from '../health/claim-health.ts';
export {
  type ClusterHealth,
  type ControlPlaneHealth,
  clusterHealth,
  type HealthResponse,
  healthKinds,
  type ServerHealth,
} from '../health/cluster-health.ts';
export { proofProblems, stackProofs } from '../health/copy-health.ts';
export {
  clusterSubject,
  type HealthProblem,
  type HealthState,
  healthProblem,
  type ListObjects,
  type ProblemCode,
  problemCodes,
  subjectText,
  worstState,
} from '../health/health-problem.ts';
export { failedExits, jobFailureText } from '../health/job-failure.ts';
export { agentWorkReasons, nodeProblems } from '../health/node-health.ts';
export {
  checkedReceiverUrl,
  isNotificationSecret,
  type NotificationSettings,
  notificationSecret,
  notificationSettingsOf,
  notificationTestPath,
} from '../health/notification-settings.ts';
export { isPodReady, memoryKillReason, standalonePodProblems } from '../health/pod-health.ts';
export { actionTest, dividedProblems, listedProblems, nodeLossConsequences } from '../health/problem-order.ts';
export { releaseProblem, releaseTitle, withLastLine } from '../health/release-health.ts';
export { overdueSchedule } from '../health/schedule-health.ts';
export { stackRemedyOf } from '../health/stack-remedies.ts';
export {
  type LossOutcome,
  mayBeProtected,
  needsFailover,
  needsProtection,
  outcomeText,
  type StackSurvival,
  type StackSurvivalList,
  type SurvivalOutcome,
  survivalOutcomes,
  survivalPath,
} from '../health/stack-survival.ts';
export { inspectStandbys } from '../health/standby-health.ts';
export { trafficProblem, trafficText, watchedRelease } from '../health/traffic-health.ts';
export { problemTexts } from '../health/volume-problems.ts';
export {
  type Consumer,
  type ConsumersResponse,
  type HistoryColumns,
  type HistoryFrame,
  type RevisionHistoryResponse,
  type RolloutMark,
  type RouteHistoryResponse,
  type TrafficColumn,
  trafficColumns,
  type UsageColumn,
  type UsageHistoryResponse,
  usageColumns,
  usageHistoryPath,
} from '../metrics/usage-history.ts';
