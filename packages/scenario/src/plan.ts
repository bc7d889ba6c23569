import type { StackSurvival } from '@berth/api/health';
import { Field } from './field-reader.ts';
import { readScenario, scenarioFields } from './parse-scenario.ts';
import type { Finding, Report } from './report.ts';
import { type Check, comparisonKinds, type Scenario } from './scenario.ts';

/** A scenario to run on forks. This is the body of `POST /berth/v1/plan`. */
export interface PlanRequest extends Scenario {
  /** The namespace of objects that name none. */
  readonly namespace: string;
  /** Runs the scenario once for each zone, and loses that zone after the steps. */
  readonly eachZone: boolean;
  /** The number of runs of each scenario, with consecutive seeds. */
  readonly seeds: number;
  /** Anything that is not simulated is a failure. */
  readonly strict: boolean;
  /** Also reports what this version of Berth cannot read or would rewrite. */
  readonly upgrade: boolean;
  /** The identifiers of findings that are intended. */
  readonly accept?: readonly string[];
}

/** Throws a `ScenarioError`. */
export function parsePlanRequest(value: unknown): PlanRequest {
  const root = new Field(value, '');
  root.keys([...scenarioFields, 'namespace', 'eachZone', 'seeds', 'strict', 'upgrade', 'accept']);
  const flag = (name: string): boolean => root.at(name).isSet && root.at(name).boolean();
  return {
    ...readScenario(root, comparisonKinds),
    namespace: root.at('namespace').isSet ? root.at('namespace').text() : 'default',
    eachZone: flag('eachZone'),
    seeds: root.at('seeds').isSet ? root.at('seeds').integer(1, 100) : 1,
    strict: flag('strict'),
    upgrade: flag('upgrade'),
    ...root.at('accept').optional('accept', (ids) => ids.list().map((id) => id.text())),
  };
}

const kindsWithCertificates: readonly string[] = ['Ingress', 'Gateway', 'ListenerSet', 'HTTPRoute', 'GRPCRoute'];

/**
 * The namespaces whose Secret values a plan needs, to see whether applying a Secret changes it, and whether the
 * certificate of a changed route is valid. An export has them only if the user may read them.
 */
export function secretNamespacesOf({ checks, namespace, steps }: PlanRequest): readonly string[] {
  const objects = steps.flatMap((step) =>
    step.kind === 'action' && step.action.kind === 'apply' ? step.action.objects : [],
  );
  const kinds = ['Secret', ...(checks.some(({ kind }) => kind === 'routesServed') ? kindsWithCertificates : [])];
  return [
    ...new Set(
      objects.filter(({ kind }) => kinds.includes(kind)).map(({ metadata }) => metadata.namespace ?? namespace),
    ),
  ];
}

/** The state that was forked. */
export interface PlanSource {
  readonly clusterId: string;
  readonly revision: number;
  /** RFC 3339. */
  readonly time: string;
  /** The version of Berth that wrote it, if known. */
  readonly version: string;
  readonly nodes: number;
  readonly pods: number;
  /** `approximate`: the pods of other users are only reserved capacity. `none`: placement is not judged. */
  readonly placement: 'exact' | 'approximate' | 'none';
}

/** The share of a zone's allocatable resources that no pod requests, from 0 to 1. */
export interface FreeCapacity {
  readonly zone: string;
  readonly cpu: number;
  readonly memory: number;
}

export interface PlanRun extends Report {
  /** The zone that this run loses, with `eachZone`. */
  readonly zone?: string;
  readonly seed: number;
  /** At the end, over the nodes that can take pods. */
  readonly free: readonly FreeCapacity[];
  readonly assumed: readonly string[];
  readonly notSimulated: readonly string[];
  /** What no check has judged. This and the next fields are absent in the results of earlier servers. */
  readonly notJudged?: readonly string[];
  /** The checks that depend on objects that the user may not list. They are not in `checks`, and not in the grade. */
  readonly unjudgedChecks?: readonly Check[];
  /** Consequences that are probably intended. */
  readonly notes?: readonly string[];
  /** The findings that the request accepts. They do not affect the grade. */
  readonly accepted?: readonly Finding[];
}

export interface UpgradeResult {
  readonly unreadable: readonly { readonly object: string; readonly message: string }[];
  readonly rewritten: readonly { readonly object: string; readonly message: string }[];
}

export const planExitCodes = { passed: 0, failed: 1, notRun: 2, notSettled: 4 } as const;

export interface PlanResult {
  readonly source: PlanSource;
  /** The version of Berth whose controllers ran. */
  readonly plannedBy: string;
  readonly runs: readonly PlanRun[];
  readonly upgrade?: UpgradeResult;
  /** What the plan's losses mean for the stacks, before its changes. It does not affect the verdict. */
  readonly stacks?: readonly StackSurvival[];
  readonly verdict: 'passed' | 'failed' | 'notSettled';
}

/** A cluster that has not settled is judged only by rejected writes, because its other problems may still pass. */
export function verdictOf({ runs, upgrade }: Pick<PlanResult, 'runs' | 'upgrade'>): PlanResult['verdict'] {
  const fails = ({ findings, isSettled }: PlanRun): boolean =>
    findings.some(({ check, severity }) => severity === 'failure' && (isSettled || check === 'write'));
  if (runs.some(fails) || (upgrade?.unreadable.length ?? 0) > 0) return 'failed';
  return runs.every(({ isSettled }) => isSettled) ? 'passed' : 'notSettled';
}
