import { backendsOf } from '@berth/compose';
import { isWorkload } from '../records/release-content.ts';
import { withStanding } from './acceptances.ts';
import { type StackChange, stackChanges } from './change-summary.ts';
import { commitFindings } from './commit-findings.ts';
import type { Check, PlannedStack, ReviewFacts, RunningStack } from './comparison.ts';
import { otherData, unmountedData } from './data-findings.ts';
import { lostHosts, publicPorts, unprotectedRoutes } from './exposure-findings.ts';
import { type Findings, finding } from './findings.ts';
import { developmentFiles, inputFindings } from './input-findings.ts';
import { lostVariables } from './lost-variables.ts';
import { earlierSecrets, migratedData, rollbackEffects } from './rollback-findings.ts';
import { replacedValues } from './value-findings.ts';

export interface StackReview extends Findings {
  readonly changes: readonly StackChange[];
  /** The entries of `x-berth-accept`. Absent for a plan without Compose files. */
  readonly committed?: readonly string[] | undefined;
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
  developmentFiles,
  commitFindings,
  lostVariables,
  replacedValues,
  earlierSecrets,
  rollbackEffects,
  migratedData,
  otherData,
  unmountedData,
  lostHosts,
  unprotectedRoutes,
  publicPorts,
  crashOutages,
  (_running, { files }) => (files?.dangers ?? []).map(({ code, message, subject }) => finding(code, subject, message)),
  (_running, _planned, { findings = [] }) => findings,
];

/** `decide` says what follows from them. */
export function findingsOf(
  running: RunningStack,
  planned: PlannedStack,
  facts: ReviewFacts,
  committed: readonly string[] | undefined = planned.files?.accepted,
): Findings {
  const findings = checks.flatMap((each) => each(running, planned, facts));
  return withStanding(findings, running.releases, committed);
}

/** Compares the running stack with the planned one. */
export function review(running: RunningStack, planned: PlannedStack, facts: ReviewFacts): StackReview {
  return {
    changes: stackChanges(running, planned),
    committed: planned.files?.accepted,
    ...findingsOf(running, planned, facts),
  };
}
