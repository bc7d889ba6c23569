// `@berth/api/drill`: drills.
export {
  activeDrillFaults,
  type Drill,
  type DrillAgentReport,
  type DrillEffect,
  type DrillFault,
  type DrillStatus,
  drillSection,
  isDrillFinished,
} from '../berth/v1/drill.ts';
