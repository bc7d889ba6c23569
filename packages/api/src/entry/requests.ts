// `@berth/api/requests`: the request log.
export {
  type FailureMinute,
  failureMinutesMax,
  type LoggedNamespace,
  type LoggedRelease,
  type MissingRecords,
  type NodeAnswer,
  type NodeQuestion,
  nodeRequestsPath,
  type RequestLogSettings,
  type RouteFailures,
} from '../requests/node-requests.ts';
export { maskedPath, pathGroup } from '../requests/path-groups.ts';
export {
  addTotals,
  detached,
  figuresOf,
  latencyBucket,
  noTotals,
  otherKey,
  pathRank,
  type RequestFigures,
  type RequestTotals,
  requestsOf,
  statusClass,
  type TotalsByKey,
  TotalsTable,
} from '../requests/request-counts.ts';
export { requestTests } from '../requests/request-filter.ts';
export {
  type RequestReason,
  type RequestRecord,
  recordText,
  requestReasons,
  requestRetentionMs,
} from '../requests/request-record.ts';
export {
  gapTexts,
  type NodeRequestRecord,
  type PathFigures,
  type RequestGaps,
  type RequestHistory,
  type RequestList,
  type RequestSummary,
  type RequestView,
  requestRecordsMax,
  requestsPath,
  type UsualPage,
  type UsualPageList,
  usualPages,
} from '../requests/request-responses.ts';
