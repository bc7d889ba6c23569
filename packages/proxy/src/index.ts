export type { ChosenEndpoints } from './backend-servers.ts';
export { namespaceOfEntry, rulesOfEntry, withClosedNamespaces } from './closed-namespaces.ts';
export {
  expressionCopies,
  filterExpressions,
  routeLines,
  ruleExpressions,
  ruleLines,
  sizeLines,
} from './config-cost.ts';
export { pemOf } from './config-text.ts';
export { ConnectionFailures, externalFailure, tlsFailure } from './connection-failures.ts';
export { changedBackends } from './endpoint-changes.ts';
export { type ProxyEntries, routeFaults, ruleFault } from './entry-faults.ts';
export { reportedFaults } from './fault-report.ts';
export { type HoldNotice, type HoldSubject, heldNoticeMs, openNoticeMs, parseNotice } from './hold-script.ts';
export { ratesCommand, ratesFileName } from './limit-rules.ts';
export { hashFault, isCostly, parseUsers } from './password-hashes.ts';
export { configFileName, configText, type ProxyPlan, proxyPlan, rejectedEntries, structureOf } from './proxy-plan.ts';
export { type ProxySettings, parseBuild } from './proxy-settings.ts';
export { type LineNumber, type LoggedRequest, parseRequestLine } from './request-lines.ts';
export { requestLogDescriptor } from './request-log.ts';
export { unknownVariables } from './request-variables.ts';
export { routeServices } from './route-filters.ts';
export { deletionCommands, drainedServers, hasPreviews, serverCommands } from './server-commands.ts';
export { parseStats, type StatRow, statCommand } from './server-stats.ts';
export { TrafficCounter, type TrafficDelta } from './traffic-counter.ts';
export { expressionStepsMax } from './value-checks.ts';
