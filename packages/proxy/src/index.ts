export { routeLines, ruleLines, sizeLines } from './config-cost.ts';
export { pemOf } from './config-text.ts';
export { type ProxyEntries, routeFaults, ruleFault } from './entry-faults.ts';
export { configFileName, configText, type ProxyPlan, proxyPlan, rejectedEntries, structureOf } from './proxy-plan.ts';
export { type ProxySettings, parseBuild } from './proxy-settings.ts';
export { deletionCommands, serverCommands } from './server-commands.ts';
export { parseStats, type StatRow, statCommand } from './server-stats.ts';
export { TrafficCounter, type TrafficDelta } from './traffic-counter.ts';
