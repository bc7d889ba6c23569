import { ScenarioError } from './field-reader.ts';
import type { Check, Scenario } from './scenario.ts';

/** The objects that checks can name, as `NAMESPACE/NAME`, and the namespaces. */
export type KnownNames = Readonly<Record<'workload' | 'service' | 'budget' | 'namespace', ReadonlySet<string>>>;

const nearestMax = 3;
/** Only the start of a longer name is compared. */
const comparedLengthMax = 128;

/** `; the nearest names are A, B`, or an empty string if none is known. */
export function nearestNames(name: string, known: Iterable<string>): string {
  const nearest = [...known]
    .map((each) => ({ each, distance: editDistance(name, each) }))
    .sort((a, b) => a.distance - b.distance || (a.each < b.each ? -1 : 1))
    .slice(0, nearestMax)
    .map(({ each }) => each);
  return nearest.length === 0
    ? ''
    : `; the nearest ${nearest.length === 1 ? 'name is' : 'names are'} ${nearest.join(', ')}`;
}

/** Levenshtein's distance. */
function editDistance(left: string, right: string): number {
  const columns = [...right.slice(0, comparedLengthMax)];
  let row = Array.from({ length: columns.length + 1 }, (_, at) => at);
  for (const character of left.slice(0, comparedLengthMax)) {
    const next = [(row[0] ?? 0) + 1];
    for (const [at, other] of columns.entries())
      next.push(Math.min((next[at] ?? 0) + 1, (row[at + 1] ?? 0) + 1, (row[at] ?? 0) + Number(character !== other)));
    row = next;
  }
  return row.at(-1) ?? 0;
}

const subjectsOfChecks: Readonly<Partial<Record<Check['kind'], keyof KnownNames>>> = {
  recovered: 'workload',
  scheduled: 'workload',
  endpointGap: 'service',
  budgetsHold: 'budget',
};

const subjectsOfKinds: ReadonlyMap<string, keyof KnownNames> = new Map([
  ...['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet', 'ReplicationController', 'Job', 'Pod'].map(
    (kind) => [kind, 'workload'] as const,
  ),
  ['Service', 'service'],
  ['PodDisruptionBudget', 'budget'],
]);

/**
 * Throws a `ScenarioError` if a check or a limit names something that does not exist and that no step creates, because
 * it would hold whatever happens. `namespace` is that of the applied objects that name none.
 */
export function expectNames({ checks, limits, steps }: Scenario, existing: KnownNames, namespace = 'default'): void {
  const known = {
    workload: new Set(existing.workload),
    service: new Set(existing.service),
    budget: new Set(existing.budget),
    namespace: new Set(existing.namespace),
  };
  const used = new Set([...known.workload, ...known.service, ...known.budget].map((key) => key.split('/')[0]));
  const applied = steps.flatMap((step) =>
    step.kind === 'action' && step.action.kind === 'apply' ? step.action.objects : [],
  );
  for (const { kind, metadata } of applied) {
    const subject = subjectsOfKinds.get(kind);
    if (kind === 'Namespace') known.namespace.add(metadata.name);
    else used.add(metadata.namespace ?? namespace);
    if (subject !== undefined) known[subject].add(`${metadata.namespace ?? namespace}/${metadata.name}`);
  }
  const expect = (field: string, subject: keyof KnownNames, name: string): void => {
    if (!known[subject].has(name))
      throw new ScenarioError(`${field}: ${subject} "${name}" not found${nearestNames(name, known[subject])}`);
  };
  for (const [index, name] of limits.namespaces?.entries() ?? [])
    expect(`limits.namespaces[${index}]`, 'namespace', name);
  for (const [index, check] of checks.entries()) {
    const [field, subject] = [`checks[${index}].${check.kind}`, subjectsOfChecks[check.kind]];
    if (check.namespace === undefined) continue;
    if (check.name !== undefined && subject !== undefined) expect(field, subject, `${check.namespace}/${check.name}`);
    expect(field, 'namespace', check.namespace);
    if (!used.has(check.namespace))
      throw new ScenarioError(`${field}: the namespace "${check.namespace}" has no workload, Service or budget`);
  }
}
