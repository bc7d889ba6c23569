import { type StackChange, stackChanges } from './change-summary.ts';
import { commitFindings } from './commit-findings.ts';
import type { Check, PlannedStack, ReviewFacts, RunningStack } from './comparison.ts';
import { otherData, unmountedData } from './data-findings.ts';
import { databasePorts, exposureFindings } from './exposure-findings.ts';
import { type Finding, finding } from './findings.ts';
import { inputFindings } from './input-findings.ts';
import { replacedValues, rollbackEffects } from './value-findings.ts';

export interface StackReview {
  readonly changes: readonly StackChange[];
  readonly findings: readonly Finding[];
}

const checks: readonly Check[] = [
  inputFindings,
  commitFindings,
  replacedValues,
  rollbackEffects,
  otherData,
  unmountedData,
  exposureFindings,
  databasePorts,
  (_running, { files }) => (files?.dangers ?? []).map((text) => finding('file-danger', '', text)),
  (_running, _planned, { findings = [] }) => findings,
];

/** Compares the running stack with the planned one. `decide` says what follows from the findings. */
export function review(running: RunningStack, planned: PlannedStack, facts: ReviewFacts): StackReview {
  return { changes: stackChanges(running, planned), findings: checks.flatMap((each) => each(running, planned, facts)) };
}
