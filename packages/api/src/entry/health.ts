// `@berth/api/health`: health problems, notifications and the usage history.

export { type HealthReport, healthReportExpiryMs } from '../berth/v1/health-report.ts';
export {
  type ClusterHealth,
  type ControlPlaneHealth,
  clusterHealth,
  type HealthResponse,
  healthKinds,
  type ServerHealth,
} from '../health/cluster-health.ts';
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
export { inspectStandbys } from '../health/standby-health.ts';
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
