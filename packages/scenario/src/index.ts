export { type BoundedScenario, drillCeilingKey, drillLabel, parseCeiling, withinCeiling } from './ceiling.ts';
export { withFindings, withoutExistingProblems } from './checks.ts';
export { type DrainedNodes, Drains, isMovable } from './drains.ts';
export {
  type Driver,
  type Observation,
  observedResources,
  type Performed,
  ScenarioAborted,
  type StepEffect,
} from './driver.ts';
export { Field, ScenarioError, ScenarioFieldError } from './field-reader.ts';
export { beginMaintenances, type MaintainedNodes, type MaintenanceApi } from './maintenances.ts';
export { expectNames, nearestNames } from './names.ts';
export { controllerOf, Observer, podControllers } from './observer.ts';
export { parseDrill } from './parse-scenario.ts';
export {
  type FreeCapacity,
  type PlanRequest,
  type PlanResult,
  type PlanRun,
  type PlanSource,
  parsePlanRequest,
  planExitCodes,
  secretNamespacesOf,
  type UpgradeResult,
  verdictOf,
} from './plan.ts';
export { lossVerdictOf, passedText, withAccepted, withIdentifiers } from './plan-verdict.ts';
export {
  effectText,
  podFaultEffect,
  type RealTime,
  realQuietMs,
  runningContainerIds,
  waitInRealTime,
} from './real-time.ts';
export {
  type CheckResult,
  counted,
  durationText,
  type Finding,
  type Grade,
  type Report,
  type WorkloadResult,
} from './report.ts';
export { actionKindsOf, runScenario } from './run-scenario.ts';
export {
  type Action,
  type ApplyMode,
  type Assumption,
  type Check,
  type ComparisonKind,
  defaultChecks,
  isComparison,
  type Manifest,
  type ObjectPath,
  type Scenario,
  type Step,
  type Target,
} from './scenario.ts';
