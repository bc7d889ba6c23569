import { Field, ScenarioFieldError } from './field-reader.ts';
import { readNodeLimit } from './parse-scenario.ts';
import { durationText } from './report.ts';
import { actionKindsOf, nodesAllowed } from './run-scenario.ts';
import { type Action, type ChaosFault, chaosFaults, type Scenario } from './scenario.ts';

/** Namespace and name of the ConfigMap with the ceiling. Without it, drills are off. */
export const drillCeilingKey = 'kube-system/berth-drills';
/** A namespace opts in to drills with this label and the value `allowed`. */
export const drillLabel = 'berth.dev/drills';

/** The faults that Berth can undo, with their names in chaos steps and in the ceiling. */
const reversibleFaults: Readonly<Partial<Record<Action['kind'], ChaosFault>>> = {
  killContainer: 'kill-container',
  deletePod: 'delete-pod',
  drain: 'drain-node',
  silence: 'silence-node',
  moveLeader: 'move-leader',
};

const durationMsMax = 24 * 3_600_000;

/** The most that any drill may do on a real cluster. */
export interface Ceiling {
  readonly nodes: number | string;
  readonly durationMs: number;
  readonly faults: readonly ChaosFault[];
}

/** Reads the data of the ConfigMap. Throws a `ScenarioError`. */
export function parseCeiling(data: Readonly<Record<string, string>> = {}): Ceiling {
  const root = new Field(data, 'data');
  root.keys(['nodes', 'duration', 'faults']);
  const { faults, nodes = '' } = data;
  const durationMs = root.at('duration').durationMs();
  if (durationMs <= 0 || durationMs > durationMsMax) root.at('duration').fail('more than 0s and at most 24h');
  const possible = chaosFaults.filter((fault) => Object.values(reversibleFaults).includes(fault));
  return {
    nodes: readNodeLimit(new Field(/^\d+$/.test(nodes) ? Number(nodes) : nodes, 'data.nodes')),
    durationMs,
    faults: faults?.split(',').map((name) => new Field(name.trim(), 'data.faults').oneOf(possible)) ?? possible,
  };
}

/** A scenario whose limits are all set. */
export interface BoundedScenario extends Scenario {
  readonly limits: { readonly namespaces: readonly string[]; readonly nodes: number; readonly durationMs: number };
}

/** Fills in the limits that the scenario omits. Throws a `ScenarioError` if it goes beyond the ceiling. */
export function withinCeiling(scenario: Scenario, ceiling: Ceiling, nodeCount: number): BoundedScenario {
  const { namespaces = [], nodes = ceiling.nodes, durationMs = ceiling.durationMs } = scenario.limits;
  const reject = (field: string, why: string): never => {
    throw new ScenarioFieldError(`spec.${field}`, why);
  };
  const expectListed = (field: string, namespace: string | undefined): void => {
    if (namespace !== undefined && !namespaces.includes(namespace))
      reject(field, `the namespace ${namespace} is not in limits.namespaces`);
  };
  if (namespaces.length === 0) reject('limits.namespaces', 'a drill on a real cluster must list its namespaces');
  if (nodesAllowed(nodes, nodeCount) > nodesAllowed(ceiling.nodes, nodeCount))
    reject('limits.nodes', `${nodes} is above the ceiling of ${ceiling.nodes}`);
  if (durationMs > ceiling.durationMs)
    reject(
      'limits.duration',
      `${durationText(durationMs)} is above the ceiling of ${durationText(ceiling.durationMs)}`,
    );
  let stepsMs = 0;
  for (const [index, step] of scenario.steps.entries()) {
    for (const kind of actionKindsOf(step)) {
      const fault = reversibleFaults[kind];
      if (fault === undefined)
        reject(`steps[${index}]`, `Berth cannot undo ${kind}; use ${Object.keys(reversibleFaults).join(', ')}`);
      else if (!ceiling.faults.includes(fault))
        reject(`steps[${index}]`, `the ceiling allows only ${ceiling.faults.join(', ')}, not ${fault}`);
    }
    if (step.kind === 'action' && 'pod' in step.action) expectListed(`steps[${index}]`, step.action.namespace);
    if (step.kind !== 'settle') stepsMs += step.forMs ?? 0;
  }
  if (stepsMs >= durationMs)
    reject('steps', `they take ${durationText(stepsMs)}, and must end before the limit of ${durationText(durationMs)}`);
  for (const [index, { namespace }] of scenario.checks.entries()) expectListed(`checks[${index}]`, namespace);
  return { ...scenario, limits: { namespaces, nodes: nodesAllowed(nodes, nodeCount), durationMs } };
}
