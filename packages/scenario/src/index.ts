export { withFindings, withoutExistingProblems } from './checks.ts';
export {
  type Driver,
  type Observation,
  observedResources,
  type Performed,
  ScenarioAborted,
  type StepEffect,
} from './driver.ts';
export { Field, ScenarioError } from './field-reader.ts';
export { controllerOf, Observer, podControllers } from './observer.ts';
export { parseDrill, readScenario } from './parse-scenario.ts';
export * from './plan.ts';
export * from './report.ts';
export { type RunOptions, runScenario } from './run-scenario.ts';
export * from './scenario.ts';
