import { labelSelectorTerms, matchesLabels, type Pod, podClaims, resources, startDependencies } from '@berth/api';
import {
  actionKindsOf,
  type Check,
  type Finding,
  isComparison,
  type PlanRequest,
  type PlanRun,
  type Report,
  type Scenario,
  withFindings,
} from '@berth/scenario';
import { ClusterState, idOf } from '../comparison/cluster-state.ts';
import { listed } from '../comparison/comparison.ts';
import type { Fork } from '../fork/fork.ts';

const { podDisruptionBudgets, priorityClasses, runtimeClasses, services } = resources;

/** What a run cannot tell because of its user's permissions. Subjects are named as in findings. */
export interface Unjudged {
  /** The subjects whose measurements may be wrong in either direction, so that their findings mean nothing. */
  readonly unknown: ReadonlySet<string>;
  /** Also those that were measured under favourable assumptions: they can fail, but cannot pass. */
  readonly unproven: ReadonlySet<string>;
  readonly reasons: readonly string[];
}

const workloadSubject = /^(?!servers$|service\/|poddisruptionbudget\/)/;
/** The kinds of the subjects that each check depends on. Without an entry, it does not depend on running pods. */
const subjectKinds: Readonly<Partial<Record<Finding['check'], RegExp>>> = {
  quorumHolds: /^servers$/,
  scheduled: workloadSubject,
  recovered: workloadSubject,
  zonesSurvivable: workloadSubject,
  endpointGap: /^service\//,
  budgetsHold: /^poddisruptionbudget\//,
  routesServed: /^service\//,
  connectionsAllowed: /^service\//,
};

/** After these actions, a pod takes the place of an equal one. */
const inPlaceActions: readonly string[] = ['deletePod', 'killContainer', 'moveLeader'];

export function hasZoneFaults({ steps }: Scenario): boolean {
  return steps.some(
    (step) =>
      step.kind === 'action' &&
      (step.action.kind === 'cut' || (step.action.kind === 'lose' && step.action.target.kind === 'zone')),
  );
}

export function unjudgedIn(fork: Fork, request: PlanRequest, { pods, workloads }: Report): Unjudged {
  const { header, source, withheld } = fork.state;
  const state = new ClusterState(fork);
  const isPlaced = source.placement !== 'none';
  const lacking = workloads.filter(({ id, pending }) => {
    if (!isPlaced && pending.length > 0) return true;
    const workload = withheld.resources.length > 0 ? state.workloads.get(id) : undefined;
    if (workload === undefined || workload.isIdle) return false;
    return lacksClass(state, workload.template) || workload.pods.some((pod) => lacksVolume(state, pod));
  });
  const needsRoom =
    pods.created > 0 && request.steps.flatMap(actionKindsOf).some((kind) => !inPlaceActions.includes(kind));
  const unplaced = workloads.filter(
    ({ desired, isUnrelated, pending }) =>
      !isPlaced && (pending.length > 0 || (needsRoom && desired > 0 && !isUnrelated)),
  );
  const [lackingIds = [], unplacedIds = []] = [lacking, unplaced].map((each) => each.map(({ id }) => id));
  const others = lackingIds.filter((id) => !unplacedIds.includes(id));
  const lacksServers = header.servers.length === 0 && Object.keys(header.withheld).length > 0 && hasZoneFaults(request);
  const unknown = withDependents(state, lackingIds);
  return {
    unknown,
    unproven: new Set([...unknown, ...withDependents(state, unplacedIds), ...(lacksServers ? ['servers'] : [])]),
    reasons: [
      ...(unplacedIds.length > 0
        ? [`whether the pods of ${listed(unplacedIds)} find a node, which needs the role berth:capacity-viewer`]
        : []),
      ...(others.length > 0 ? [`${listed(others)}, whose pods need a volume or class that you may not list`] : []),
      ...(lacksServers ? ['whether the servers keep their quorum, because you may not list them'] : []),
    ],
  };
}

function lacksClass({ of, withheld }: ClusterState, { spec }: Pod): boolean {
  const lacks = ({ resource }: { readonly resource: string }, name = ''): boolean =>
    name !== '' && withheld.has(resource) && of(resource).get(name) === undefined;
  return lacks(priorityClasses, spec.priorityClassName) || lacks(runtimeClasses, spec.runtimeClassName);
}

function lacksVolume(state: ClusterState, pod: Pod): boolean {
  return podClaims(pod).some(({ name }) => state.withheld.hidesVolume(state, pod.metadata.namespace ?? '', name));
}

/** The workloads, those that wait for them, and the Services and budgets of all these. */
function withDependents(state: ClusterState, ids: readonly string[]): ReadonlySet<string> {
  const subjects = new Set(ids);
  for (const id of subjects) {
    const workload = state.workloads.get(id);
    if (workload === undefined) continue;
    const { namespace, pods, template } = workload;
    for (const other of state.workloads.values())
      if (startDependencies(other.template).some(({ kind, name }) => idOf(kind, { ...other, name }) === id))
        subjects.add(other.id);
    const selects = (selector: Parameters<typeof labelSelectorTerms>[0] | undefined): boolean =>
      selector !== undefined &&
      [template, ...pods].some(({ metadata }) => matchesLabels(labelSelectorTerms(selector), metadata.labels));
    for (const { kind, metadata, spec } of state.of(services).list(namespace))
      if (selects(spec.selector && { matchLabels: spec.selector })) subjects.add(idOf(kind, metadata));
    for (const { kind, metadata, spec } of state.of(podDisruptionBudgets).list(namespace))
      if (selects(spec?.selector)) subjects.add(idOf(kind, metadata));
  }
  return subjects;
}

/**
 * A fork reports no failure that withheld objects may have caused, and no pass for a check that depends on them. Such a
 * check moves to `unjudgedChecks`, unless it fails for another reason.
 */
export function withoutUnjudged(run: PlanRun, { reasons, unknown, unproven }: Unjudged, { limits }: Scenario): PlanRun {
  if (unproven.size === 0) return run;
  const findings = run.findings.flatMap((finding) => {
    const { check, emptyService = '' } = finding;
    // The other findings of these comparisons do not depend on running pods.
    const subject = check === 'routesServed' || check === 'connectionsAllowed' ? emptyService : finding.subject;
    const isUnknown = unknown.has(subject) && subjectKinds[check]?.test(subject) === true;
    return isUnknown ? rejectedPods(finding, run) : finding;
  });
  const appliesTo = ({ kind, name, namespace }: Check, subject: string): boolean => {
    const [, ownNamespace, ownName] = subject.split('/');
    const scope = namespace === undefined ? limits.namespaces : [namespace];
    const isInScope = ownNamespace === undefined || (scope?.includes(ownNamespace) ?? true);
    return subjectKinds[kind]?.test(subject) === true && isInScope && (name ?? ownName) === ownName;
  };
  const isJudged = (check: PlanRun['checks'][number]): boolean => {
    const fails = findings.some(
      (each) => each.check === check.kind && (isComparison(check.kind) || appliesTo(check, each.subject)),
    );
    // A Service without pods fails other checks, and only keeps this one from evaluating its policies.
    const doubtful = check.kind === 'connectionsAllowed' ? unknown : unproven;
    return (fails && !check.holds) || !doubtful.values().some((subject) => appliesTo(check, subject));
  };
  return {
    ...run,
    ...withFindings(run, findings),
    workloads: run.workloads.map((each) => (unknown.has(each.id) ? { ...each, isUnjudged: true } : each)),
    checks: run.checks.filter(isJudged),
    unjudgedChecks: run.checks
      .filter((each) => !isJudged(each))
      .map(({ holds: _, measuredMs: _ms, ...check }) => check),
    notJudged: [...(run.notJudged ?? []), ...reasons],
  };
}

/** The pods that a quota rejects are missing wherever the others would be placed. */
function rejectedPods(finding: Finding, { workloads }: Report): readonly Finding[] {
  const workload = workloads.find(({ id }) => id === finding.subject);
  if (workload === undefined || finding.check !== 'recovered') return [];
  const { causes, desired, id, pending, readyAtEnd } = workload;
  const lasting = pending.reduce((left, { count }) => left - count, desired - readyAtEnd);
  const rejection = causes.find((cause) => cause.includes(' is forbidden: ') && !/(Priority|Runtime)Class/.test(cause));
  if (rejection === undefined || lasting <= 0) return [];
  return [{ ...finding, lasting, message: `${id} lacks ${lasting} of ${desired} pods: ${rejection}` }];
}
