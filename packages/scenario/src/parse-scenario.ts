import { Field } from './field-reader.ts';
import {
  type Action,
  type Assumption,
  applyModes,
  type Check,
  type ComparisonKind,
  chaosFaults,
  defaultChecks,
  type Limits,
  type Manifest,
  type ObjectPath,
  type Scenario,
  type Step,
  type Target,
} from './scenario.ts';

export const scenarioFields: readonly string[] = ['seed', 'steps', 'checks', 'limits', 'assume'];

const durationMs = (field: Field): number => field.durationMs();
const text = (field: Field): string => field.text();

/** Parses a `Drill` object. Throws a `ScenarioError`. */
export function parseDrill(value: unknown): Scenario & { readonly name: string } {
  const root = new Field(value, '');
  root.keys(['apiVersion', 'kind', 'metadata', 'spec', 'status']);
  root.at('apiVersion').oneOf(['berth.dev/v1']);
  root.at('kind').oneOf(['Drill']);
  const spec = root.at('spec');
  spec.keys(scenarioFields);
  if (spec.at('steps').list().length === 0) spec.at('steps').fail('at least one step');
  return { name: root.at('metadata').at('name').text(), ...readScenario(spec) };
}

/** Reads the fields of a scenario from an object, whose other keys the caller checks. `comparisons` are further checks. */
export function readScenario(spec: Field, comparisons: readonly ComparisonKind[] = []): Scenario {
  const checks = spec
    .at('checks')
    .list()
    .map((check) => readCheck(check, comparisons));
  const all = [...defaultChecks, ...comparisons.map((kind): Check => ({ kind, severity: 'failure' }))];
  return {
    seed: spec.at('seed').isSet ? spec.at('seed').integer(0, 2 ** 31 - 1) : 1,
    steps: spec.at('steps').list().map(readStep),
    checks: checks.length === 0 ? all : checks,
    limits: readLimits(spec.at('limits')),
    assume: spec.at('assume').list().map(readAssumption),
  };
}

const actionReaders: { readonly [Kind in Action['kind']]: (field: Field) => Action & { readonly kind: Kind } } = {
  apply(field) {
    field.keys(['objects', 'mode']);
    const mode = field.at('mode').isSet ? field.at('mode').oneOf(applyModes) : 'client';
    return { kind: 'apply', mode, objects: field.at('objects').list(10_000).map(readManifest) };
  },
  delete: (field) => ({ kind: 'delete', object: readPath(field) }),
  scale(field) {
    field.keys(['object', 'replicas']);
    return {
      kind: 'scale',
      object: readPath(field.at('object')),
      replicas: field.at('replicas').integer(0, 1_000_000),
    };
  },
  addNodes(field) {
    field.keys(['count', 'like']);
    return { kind: 'addNodes', count: field.at('count').integer(1, 5_000), like: field.at('like').text() };
  },
  drain: (field) => ({ kind: 'drain', target: readTarget(field, ['zone', 'node']) }),
  lose: (field) => ({ kind: 'lose', target: readTarget(field, ['zone', 'node', 'server']) }),
  silence: (field) => ({ kind: 'silence', target: readTarget(field, ['zone', 'node']) }),
  cut(field) {
    field.keys(['zone', 'from']);
    const zone = field.at('zone').text();
    if (field.at('from').value === zone) field.at('from').fail('another zone');
    return { kind: 'cut', zone, ...field.at('from').optional('from', text) };
  },
  killContainer: (field) => ({ kind: 'killContainer', ...readPod(field) }),
  deletePod: (field) => ({ kind: 'deletePod', ...readPod(field) }),
  moveLeader(field) {
    if (field.isSet && field.keys().length > 0) field.fail('{}');
    return { kind: 'moveLeader' };
  },
};

const actionKinds = Object.keys(actionReaders) as readonly Action['kind'][];
/** The actions that can be healed, and so may have `for`. */
const lastingKinds: readonly string[] = ['drain', 'lose', 'silence', 'cut'];

function readStep(step: Field): Step {
  const kind = step.choice([...actionKinds, 'wait', 'settle', 'chaos'], ['for']);
  const [field, period] = [step.at(kind), step.at('for')];
  if (kind === 'chaos') return { kind, ...readChaos(field), forMs: period.durationMs() };
  if (period.isSet && !lastingKinds.includes(kind)) period.fail(`no duration, because ${kind} cannot be healed`);
  if (kind === 'wait') return { kind, forMs: field.durationMs() };
  if (kind === 'settle') return { kind, limitMs: field.durationMs() };
  return { kind: 'action', action: actionReaders[kind](field), ...period.optional('forMs', durationMs) };
}

function readChaos(field: Field) {
  field.keys(['faults', 'every', 'concurrent']);
  const faults = field.at('faults').list();
  if (faults.length === 0) field.at('faults').fail(`a list of ${chaosFaults.join(', ')}`);
  const everyMs = field.at('every').durationMs();
  if (everyMs < 1_000) field.at('every').fail('at least 1s');
  const concurrent = field.at('concurrent').isSet ? field.at('concurrent').integer(1, 100) : 1;
  return { faults: faults.map((fault) => fault.oneOf(chaosFaults)), everyMs, concurrent };
}

function readTarget(field: Field, kinds: readonly Target['kind'][]): Target {
  const kind = field.choice(kinds);
  return { kind, name: field.at(kind).text() };
}

function readPath(field: Field): ObjectPath {
  const parts = field.text().split('/');
  const [type = '', first = '', second] = parts;
  if (parts.length < 2 || parts.length > 3 || parts.includes('')) field.fail('TYPE/NAME or TYPE/NAMESPACE/NAME');
  return second === undefined ? { type, name: first } : { type, namespace: first, name: second };
}

function readNamespaced(field: Field): { readonly namespace: string; readonly name: string } {
  const [, namespace, name] = /^([^/]+)\/([^/]+)$/.exec(field.text()) ?? [];
  return namespace === undefined || name === undefined ? field.fail('NAMESPACE/NAME') : { namespace, name };
}

function readPod(field: Field): { readonly namespace: string; readonly pod: string } {
  field.keys(['pod']);
  const { name, namespace } = readNamespaced(field.at('pod'));
  return { namespace, pod: name };
}

function readManifest(field: Field): Manifest {
  field.keys();
  const metadata = field.at('metadata');
  for (const required of [field.at('apiVersion'), field.at('kind'), metadata.at('name')]) required.text();
  metadata.at('namespace').optional('namespace', text);
  return field.value as Manifest;
}

/** For each check, the field that names one object and the field that limits an outage. */
const checkFields: Readonly<Partial<Record<Check['kind'], { readonly subject?: string; readonly limit?: string }>>> = {
  recovered: { subject: 'workload', limit: 'within' },
  endpointGap: { subject: 'service', limit: 'atMost' },
  budgetsHold: { subject: 'budget' },
  scheduled: { subject: 'workload' },
  quorumHolds: { limit: 'within' },
};

function readCheck(check: Field, comparisons: readonly ComparisonKind[]): Check {
  const kind = check.choice([...(Object.keys(checkFields) as readonly Check['kind'][]), ...comparisons], ['severity']);
  const field = check.at(kind);
  const { limit, subject } = checkFields[kind] ?? {};
  if (field.isSet) field.keys([...(subject === undefined ? [] : ['namespace', subject]), ...(limit ? [limit] : [])]);
  return {
    kind,
    severity: check.at('severity').isSet ? check.at('severity').oneOf(['failure', 'warning']) : 'failure',
    ...field.at('namespace').optional('namespace', text),
    ...(subject !== undefined && field.at(subject).isSet ? readNamespaced(field.at(subject)) : {}),
    ...(limit === undefined ? {} : field.at(limit).optional('limitMs', durationMs)),
  };
}

function readLimits(field: Field): Limits {
  if (!field.isSet) return {};
  field.keys(['namespaces', 'nodes', 'duration']);
  return {
    ...field.at('namespaces').optional('namespaces', (names) => names.list().map(text)),
    ...field.at('nodes').optional('nodes', readNodeLimit),
    ...field.at('duration').optional('durationMs', durationMs),
  };
}

export function readNodeLimit(field: Field): number | string {
  if (typeof field.value === 'number') return field.integer(0, 1_000_000);
  return /^(100|\d\d?)%$/.test(String(field.value)) ? field.text() : field.fail('a number or a percentage such as 35%');
}

function readAssumption(field: Field): Assumption {
  field.keys(['image', 'pull', 'readyAfter', 'stopsAfter', 'runsFor']);
  const readyAfter = (after: Field): number =>
    after.value === 'never' ? Number.POSITIVE_INFINITY : after.durationMs();
  return {
    image: field.at('image').text(),
    ...field.at('pull').optional('pullMs', durationMs),
    ...field.at('readyAfter').optional('readyAfterMs', readyAfter),
    ...field.at('stopsAfter').optional('stopsAfterMs', durationMs),
    ...field.at('runsFor').optional('runsForMs', durationMs),
  };
}
