import { resources } from '@berth/api';
import {
  type Check,
  type CheckResult,
  type ComparisonKind,
  type Finding,
  isComparison,
  type PlanRequest,
  type PlanRun,
  type Report,
  withFindings,
} from '@berth/scenario';
import { ClusterState } from '../comparison/cluster-state.ts';
import { Comparison, listed, type PlanChanges } from '../comparison/comparison.ts';
import { Connections, compareConnections } from '../comparison/connection-changes.ts';
import { compareData } from '../comparison/data-changes.ts';
import { compareReplacement, type ForkAtRest } from '../comparison/pod-replacement.ts';
import { compareRoutes } from '../comparison/route-changes.ts';
import { compareSafeguards } from '../comparison/safeguard-changes.ts';
import { type RoutePair, routeResources, ServedRoutes } from '../comparison/served-routes.ts';
import { compareServices, isOfProxy } from '../comparison/service-changes.ts';
import { compareSharedSecrets } from '../comparison/shared-secrets.ts';
import { compareWakes } from '../comparison/sleeping-workloads.ts';
import { compareStableRevisions } from '../comparison/stable-revisions.ts';
import { compareTemplates } from '../comparison/template-changes.ts';
import { compareWithheldGateways } from '../comparison/withheld-gateways.ts';
import { compareZones } from '../comparison/zone-changes.ts';
import type { Fork } from '../fork/fork.ts';
import type { RecordedWrite } from '../fork/object-writes.ts';
import { assumedCertificate } from '../model/route-stand-ins.ts';

/** A run that has ended, and the forks that it is compared with. */
export interface FinishedRun {
  readonly fork: Fork;
  readonly request: PlanRequest;
  readonly report: Report;
  readonly writes: readonly RecordedWrite[];
  /** The subjects whose measured findings will not be reported. */
  readonly unknown: ReadonlySet<string>;
  /** The state before the first step, and that which the cluster settles in without the steps. */
  readonly original: ClusterState;
  readonly before: ClusterState;
  baseline(): Promise<ForkAtRest>;
  lose(zone: string, moment: 'before' | 'after'): Promise<{ readonly fork: Fork; readonly report: Report }>;
}

export type ComparedReport = Report &
  Required<Pick<PlanRun, 'notJudged' | 'notes'>> & { readonly limitsReached: readonly string[] };

const applicationText =
  'what the applications do, such as their responses, their crashes and their use of Secret values';
const changeKinds: readonly string[] = ['apply', 'delete', 'scale', 'addNodes'];

export function hasChanges({ steps }: Pick<PlanRequest, 'steps'>): boolean {
  return steps.some((step) => step.kind === 'action' && changeKinds.includes(step.action.kind));
}

/** The steps before the first fault, if there are both changes and faults, and no change follows a fault. */
export function changesBeforeFaults({ eachZone, steps }: PlanRequest): PlanRequest['steps'] | undefined {
  const at = steps.findIndex((step) => hasFaults({ steps: [step] }));
  const [first, rest] = at < 0 ? [steps, []] : [steps.slice(0, at), steps.slice(at)];
  return (eachZone || at >= 0) && hasChanges({ steps: first }) && !hasChanges({ steps: rest }) ? first : undefined;
}

function hasFaults({ steps }: Pick<PlanRequest, 'steps'>): boolean {
  return steps.some(
    (step) => step.kind === 'chaos' || (step.kind === 'action' && !changeKinds.includes(step.action.kind)),
  );
}

/** The resources without which a check judges nothing. */
const neededResources: Readonly<Record<ComparisonKind, readonly { readonly resource: string }[]>> = {
  routesServed: [
    resources.ingresses,
    resources.services,
    resources.endpointSlices,
    resources.pods,
    resources.networkPolicies,
  ],
  connectionsAllowed: [resources.services, resources.endpointSlices, resources.pods, resources.networkPolicies],
  podsReplaceable: [resources.pods, resources.deployments],
  dataKept: [resources.persistentVolumeClaims],
  zonesSurvivable: [resources.pods],
};

/** Adds the checks that compare the fork before and after the steps. */
export async function comparedReport(run: FinishedRun): Promise<ComparedReport> {
  const { fork, report, request } = run;
  if (!request.checks.some(({ kind }) => isComparison(kind)))
    return { ...report, notJudged: [applicationText], notes: [], limitsReached: [] };
  const comparison = new Comparison(run.before, new ClusterState(fork), changesOf(run));
  const { after, before } = comparison;
  const checks = request.checks.filter((check) => isJudged(comparison, run, check));
  const has = (kind: ComparisonKind): boolean => checks.some((check) => check.kind === kind);
  const hasRoutes = [before, after].some((state) =>
    routeResources.some((resource) => state.of(resource).list().length > 0),
  );
  const options = {
    nowMs: fork.state.header.wallMs,
    certificate: hasRoutes ? await assumedCertificate(fork.world) : {},
    original: run.original,
  };
  const routes = { before: new ServedRoutes(before, options), after: new ServedRoutes(after, options) };
  const earlier = new Connections(before);
  const connections = { before: earlier, after: new Connections(after, earlier) };
  const failing = new Set(
    report.findings
      .filter(({ lasting, severity, subject }) => severity === 'failure' && lasting > 0 && !run.unknown.has(subject))
      .map(({ subject }) => subject),
  );
  if (has('routesServed')) {
    compareRoutes(comparison, routes);
    const judged = compareWithheldGateways(comparison, routes, run.original);
    compareServices(comparison, connections, routes, judged);
    compareStableRevisions(comparison, routes);
    if (hasFaults(request)) await compareWakes(comparison, fork);
  }
  if (
    after.withheld.has(resources.configMaps.resource, 'kube-system') &&
    after.of(resources.networkPolicies).list().length > 0
  )
    comparison.notJudged.add('whether the cluster enforces network policies, which the plan assumes');
  if (has('connectionsAllowed')) {
    compareConnections(comparison, connections);
    compareSharedSecrets(comparison, connections);
  }
  if (has('dataKept')) compareData(comparison);
  if (has('podsReplaceable')) {
    await compareReplacement(comparison, fork, { baseline: run.baseline, failing, hasFaults: hasFaults(request) });
    compareTemplates(comparison, fork.state.header.usage);
    compareSafeguards(comparison);
  }
  if (has('zonesSurvivable')) {
    const lose = async (zone: string, moment: 'before' | 'after') => {
      const loss = await run.lose(zone, moment);
      return { report: loss.report, routes: new ServedRoutes(new ClusterState(loss.fork), options) };
    };
    const unplaced = comparison.findings.filter(({ id }) => id?.endsWith(':placement')).map(({ subject }) => subject);
    await compareZones(comparison, { fork, routes, lose, failing: new Set([...failing, ...unplaced]) });
  }
  const measured = report.findings.filter((finding) => !isHarmless(finding, run, routes, connections.after));
  return mergedReport(run, comparison, checks, measured);
}

function changesOf({ request, writes }: FinishedRun): PlanChanges {
  const applied = request.steps.flatMap((step) =>
    step.kind === 'action' && step.action.kind === 'apply' ? step.action : [],
  );
  const deployed = applied.flatMap(({ mode, objects }) => (mode === 'stack' ? objects : []));
  const stacks = new Set(deployed.map(({ metadata }) => metadata.namespace ?? request.namespace));
  const isPruned = ({ before, name }: RecordedWrite): boolean =>
    stacks.has(name.namespace ?? '') && before?.metadata.labels?.['berth.dev/stack'] !== undefined;
  const scopes = new Set(
    writes.map(({ kind, name }) => (kind.resource === resources.namespaces.resource ? name.name : name.namespace)),
  );
  // The settings of the whole cluster are in kube-system.
  const isGlobal = scopes.has(undefined) || scopes.has('kube-system');
  return {
    deleted: new Set(
      writes.filter((write) => write.access.verb === 'delete' && !isPruned(write)).map(({ subject }) => subject),
    ),
    deployed: new Set(
      deployed.map(
        ({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.namespace ?? request.namespace}/${metadata.name}`,
      ),
    ),
    concerns: (namespace) => isGlobal || scopes.has(namespace),
  };
}

/** Whether a comparison applies to this plan and can run. If it cannot, that is recorded. */
function isJudged({ after, notJudged }: Comparison, { fork, request, writes }: FinishedRun, { kind }: Check): boolean {
  if (!isComparison(kind) || (kind === 'podsReplaceable' && writes.length === 0)) return false;
  const namespaces = new Set(writes.flatMap(({ name }) => name.namespace ?? []));
  const hidden = neededResources[kind].filter(({ resource }) =>
    namespaces.size === 0
      ? after.withheld.has(resource)
      : namespaces.values().some((each) => after.withheld.has(resource, each)),
  );
  if (kind === 'zonesSurvivable') {
    if (!hasChanges(request) || hasFaults(request)) return false;
    if (fork.state.source.placement === 'none')
      notJudged.add('the loss of a zone, because you may not list all pods and nodes');
    const zones = new Set(fork.model.nodes.values().map(({ zone }) => zone));
    if (fork.state.source.placement === 'none' || zones.size < 2) return false;
  }
  if (hidden.length > 0)
    notJudged.add(
      `the check ${kind}, because you may not list ${listed(
        hidden.map(({ resource }) => resource),
        5,
      )}`,
    );
  return hidden.length === 0;
}

/** What the observer measures as an outage, although no user would notice it. */
function isHarmless(
  finding: Finding,
  { before, report, request }: FinishedRun,
  routes: RoutePair,
  { access, state }: Connections,
): boolean {
  const [, namespace = '', name = ''] = finding.subject.split('/');
  // While a workload grows, its budget asks for pods that have not started yet.
  if (finding.check === 'budgetsHold')
    return (
      finding.lasting === 0 &&
      !hasFaults(request) &&
      report.workloads.every(
        (each) => each.namespace !== namespace || each.lowest >= Math.min(each.readyAtStart, each.desired),
      )
    );
  // The proxy's Services come and go with the routes, and no modelled node reports their ports.
  const earlier =
    finding.check === 'endpointGap' ? before.of(resources.services).get(`${namespace}/${name}`) : undefined;
  if (earlier !== undefined && isOfProxy(earlier) && !hasFaults(request)) return true;
  const service =
    finding.check === 'endpointGap' && finding.lasting > 0
      ? state.of(resources.services).get(`${namespace}/${name}`)
      : undefined;
  if (service?.spec.type === 'ExternalName') return true;
  // The status of a route has no problem with a backend that sleeps.
  const isAsleep = (port: NonNullable<NonNullable<typeof service>['spec']['ports']>[number]): boolean =>
    service !== undefined &&
    state.sleepingBehind(service).length > 0 &&
    access.backendsOf(service, port).every(({ workload }) => workload?.isAsleep === true) &&
    routes.after.outcomes.backendProblems({ namespace, name, port: port.port }).length === 0;
  return service?.spec.ports?.some(isAsleep) === true;
}

function mergedReport(
  { fork, report, request }: FinishedRun,
  comparison: Comparison,
  checks: readonly Check[],
  measured: readonly Finding[],
): ComparedReport {
  const { namespaces } = request.limits;
  const gaps = new Set(
    measured.filter(({ check, lasting }) => check === 'endpointGap' && lasting > 0).map(({ subject }) => subject),
  );
  const compared = comparison.findings.flatMap((finding): readonly Finding[] => {
    const check = checks.find(({ kind }) => kind === finding.check);
    const [, namespace, name] = finding.subject.split('/');
    const isOutside = name !== undefined && namespaces?.includes(namespace ?? '') === false;
    if (isOutside || (gaps.has(finding.subject) && finding.emptyService !== undefined)) return [];
    return [
      check?.severity === 'warning' && finding.severity === 'failure' ? { ...finding, severity: 'warning' } : finding,
    ];
  });
  const findings = [...measured, ...compared];
  const dropped = report.findings.filter((finding) => !measured.includes(finding));
  const results = [
    ...report.checks.map((check): CheckResult => {
      const isCleared = [dropped, measured].map((own) => own.some((each) => each.check === check.kind));
      return isCleared[0] && !isCleared[1] ? { ...check, holds: true } : check;
    }),
    ...checks.map((check) => ({
      ...check,
      holds: !compared.some((each) => each.check === check.kind && each.severity === 'failure'),
    })),
  ];
  const firstFault = report.effects.findIndex(({ kind }) => kind === 'fault');
  const atMs = report.effects.at(firstFault)?.atMs ?? 0;
  const effects = report.effects.toSpliced(
    firstFault < 0 ? report.effects.length : firstFault,
    0,
    ...comparison.effects.map((effect) => ({ ...effect, atMs })),
  );
  const hidden = fork.state.withheld.resources.length > 0 || fork.state.source.placement !== 'exact';
  return {
    ...withFindings({ ...report, effects, checks: results }, findings),
    notes: [...comparison.notes],
    notJudged: [
      applicationText,
      ...(hidden ? ['the effects on objects that you may not list'] : []),
      ...comparison.notJudged,
    ],
    limitsReached: [...comparison.limitsReached],
  };
}
