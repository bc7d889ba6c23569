import { backendsOf } from '../convert/routed-workloads.ts';
import { isWorkload } from '../records/release-content.ts';
import { type StackChange, stackChanges } from './change-summary.ts';
import { commitFindings } from './commit-findings.ts';
import type { Check, PlannedStack, ReviewFacts, RunningStack } from './comparison.ts';
import { otherData, unmountedData } from './data-findings.ts';
import { databasePorts, exposureFindings } from './exposure-findings.ts';
import { type Finding, finding } from './findings.ts';
import { inputFindings } from './input-findings.ts';
import { migratedData, replacedValues, rollbackEffects } from './value-findings.ts';

export interface StackReview {
  readonly changes: readonly StackChange[];
  readonly findings: readonly Finding[];
}

/** Reported once: when the service or its route is new, or when it no longer starts its new replica first. */
const crashOutages: Check = ({ objects }, planned) =>
  (planned.files?.outages ?? []).flatMap(({ message, remedy, service }) => {
    const before = objects.filter(isWorkload).find(({ metadata }) => metadata.name === service);
    const isRouted = (all: typeof objects): boolean => backendsOf(service, all).length > 0;
    const wasSafe = before?.kind === 'Deployment' && before.spec.strategy?.type !== 'Recreate';
    const isNew = before === undefined || wasSafe || isRouted(objects) !== isRouted(planned.objects);
    return isNew ? finding('crash-outage', '', message, remedy) : [];
  });

const checks: readonly Check[] = [
  inputFindings,
  commitFindings,
  replacedValues,
  rollbackEffects,
  migratedData,
  otherData,
  unmountedData,
  exposureFindings,
  databasePorts,
  crashOutages,
  (_running, { files }) => (files?.dangers ?? []).map((text) => finding('file-danger', '', text)),
  (_running, _planned, { findings = [] }) => findings,
];

/** Compares the running stack with the planned one. `decide` says what follows from the findings. */
export function review(running: RunningStack, planned: PlannedStack, facts: ReviewFacts): StackReview {
  return { changes: stackChanges(running, planned), findings: checks.flatMap((each) => each(running, planned, facts)) };
}
