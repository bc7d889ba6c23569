import { type HealthReport, healthReportExpiryMs } from '../berth/v1/health-report.ts';
import { isNodeReady, zoneOfNode } from '../core/v1/node.ts';
import type { Pod } from '../core/v1/pod.ts';
import type { RouteTraffic } from '../ingress/proxy-section.ts';
import type { Kind } from '../kind/kind.ts';
import type { RouteFailures } from '../requests/node-requests.ts';
import * as resources from '../resources.ts';
import { isCopyNamespace } from '../stack/namespace-seal.ts';
import { volumeNamesOf } from '../stack/volume-wording.ts';
import { volumeFaultOf } from '../storage/v1/volume-faults.ts';
import type { VolumeFileSystem } from '../storage/v1/volume-file-system.ts';
import { formatTime } from '../text/time.ts';
import { backupProblems, withLastBackup } from './backup-health.ts';
import { certificateProblems } from './certificate-health.ts';
import { claimsDeletedInUse, withNodeFailover } from './claim-health.ts';
import { imageUpdateProblems, type ProofHealth, proofProblems, stackProofs } from './copy-health.ts';
import {
  type HealthProblem,
  type HealthState,
  healthProblem,
  type ListObjects,
  type ProblemSubject,
  subjectText,
  worstState,
} from './health-problem.ts';
import { imageProblems } from './image-health.ts';
import { missingBackups } from './missing-backups.ts';
import { networkHealthKinds, networkProblems, trafficProblems } from './network-health.ts';
import { nodeProblems } from './node-health.ts';
import { orderedProblems } from './problem-order.ts';
import { releaseProblems } from './release-health.ts';
import { refusedCopies } from './space-health.ts';
import { withStackRemedies } from './stack-remedies.ts';
import { inspectStandbys, type StandbyHealth } from './standby-health.ts';
import { withVolumeName } from './volume-problems.ts';
import { inspectWorkloads, type WorkloadReplicas } from './workload-health.ts';

export interface ServerHealth {
  readonly name: string;
  readonly state: HealthState;
  readonly ready: boolean;
  /** `leader`, `voter` or `learner`; empty for a follower when the store is etcd. */
  readonly role: string;
  readonly zone: string;
  /** `host:port`. */
  readonly apiAddress: string;
  readonly version: string;
}

/** What only the servers know: their own state, and whether writes work. */
export interface ControlPlaneHealth {
  readonly servers: readonly ServerHealth[];
  readonly problems: readonly HealthProblem[];
}

/** The health model: problems, and the state that they give to each level from workload to cluster. */
export interface ClusterHealth {
  readonly state: HealthState;
  /** RFC 3339. */
  readonly checkedAt: string;
  /** Those that need an action first, then the most severe, then from the control plane down to pods. */
  readonly problems: readonly HealthProblem[];
  readonly controlPlane: { readonly state: HealthState; readonly servers: readonly ServerHealth[] };
  readonly zones: readonly ZoneHealth[];
  readonly nodes: readonly NodeHealth[];
  readonly workloads: readonly (WorkloadReplicas & { readonly state: HealthState })[];
  /** Numbers of pods by the status that kubectl shows for their phase. */
  readonly pods: Readonly<Record<string, number>>;
  /** Absent if no claim asks for a standby copy. */
  readonly standbys?: readonly StandbyHealth[];
  /** Absent if no stack has a backup. */
  readonly proofs?: readonly ProofHealth[];
}

/** The response to `GET /berth/v1/health`. */
export interface HealthResponse extends ClusterHealth {
  readonly clusterId: string;
  readonly servedBy: string;
  readonly revision: number;
  /** Resources that were not considered, because the user may not list them. */
  readonly hidden: readonly string[];
}

/** The kinds that `clusterHealth` reads. */
export const healthKinds: readonly Kind[] = [
  resources.apiServices,
  resources.backups,
  resources.backupSchedules,
  resources.cronJobs,
  resources.daemonSets,
  resources.deployments,
  resources.events,
  resources.healthReports,
  resources.horizontalPodAutoscalers,
  resources.imageWatches,
  resources.jobs,
  resources.loadedImages,
  resources.nodes,
  resources.persistentVolumeClaims,
  resources.persistentVolumes,
  resources.pods,
  resources.replicaSets,
  resources.restores,
  resources.stackCopies,
  resources.stackReleases,
  resources.statefulSets,
  ...networkHealthKinds,
];

export interface NodeHealth {
  readonly name: string;
  readonly zone: string;
  readonly ready: boolean;
  readonly state: HealthState;
  /** Absent while its agent does not report it. */
  readonly volumeFileSystem?: VolumeFileSystem;
}

export interface ZoneHealth {
  readonly name: string;
  readonly nodes: number;
  readonly readyNodes: number;
  readonly state: HealthState;
}

/** Evaluates the health model over the objects that `list` returns, and the recent traffic of the ingress proxies. */
export function clusterHealth(
  listAll: ListObjects,
  controlPlane: ControlPlaneHealth,
  nowMs: number,
  traffic: readonly RouteTraffic[] = [],
  failures: readonly RouteFailures[] = [],
  /** Also the objects that the user may not list. They explain problems of the user's own objects. */
  listHidden: ListObjects = listAll,
): ClusterHealth {
  const list = withoutCopies(listAll);
  const outage = controlPlane.problems.find(({ code }) => code === 'NoLeader' || code === 'WritesFailing');
  const inspected = inspectWorkloads(list, nowMs, outage, listHidden);
  const volumeNames = volumeNamesOf(list(resources.persistentVolumeClaims));
  const { problems: staleStandbys, standbys } = inspectStandbys(list, nowMs);
  const proofs = stackProofs(list);
  const found = orderedProblems([
    ...controlPlane.problems,
    ...unavailableApis(list),
    ...nodeProblems(list(resources.nodes)).map((problem) => withNodeFailover(problem, list)),
    ...inspected.problems,
    ...releaseProblems(list),
    ...networkProblems(list),
    ...certificateProblems(list, nowMs),
    ...trafficProblems(list, traffic, failures, nowMs),
    ...claimsDeletedInUse(list),
    ...lostClaims(list),
    ...unavailableVolumes(list),
    ...backupProblems(list, nowMs),
    ...missingBackups(list, listHidden, nowMs),
    ...proofProblems(list),
    ...imageProblems(list, nowMs),
    ...imageUpdateProblems(list),
    ...staleStandbys,
    ...refusedCopies(list, nowMs),
    ...list(resources.healthReports).flatMap((report) => reportProblems(report, nowMs)),
  ]);
  const problems = withStackRemedies(found, list).map((problem) =>
    problem.subject.kind === 'PersistentVolumeClaim' ? withVolumeName(problem, problem.subject, volumeNames) : problem,
  );
  const bySubject = Map.groupBy(problems, ({ subject }) => subjectText(subject));
  const problemsOf = (subject: ProblemSubject): readonly HealthProblem[] => bySubject.get(subjectText(subject)) ?? [];
  const nodes = list(resources.nodes).map((node): NodeHealth => {
    const { name = '' } = node.metadata;
    const state = worstState(problemsOf({ kind: 'Node', name }));
    return { name, zone: zoneOfNode(node), ready: isNodeReady(node), state };
  });
  const zones = [...Map.groupBy(nodes, ({ zone }) => zone)]
    .filter(([name]) => name !== '')
    .map(([name, members]): ZoneHealth => {
      const subjects = [{ kind: 'Zone', name }, ...members.map((node) => ({ kind: 'Node', name: node.name }))];
      const readyNodes = members.filter(({ ready }) => ready).length;
      return { name, nodes: members.length, readyNodes, state: worstState(subjects.flatMap(problemsOf)) };
    });
  return {
    state: worstState(problems),
    checkedAt: formatTime(nowMs),
    problems,
    controlPlane: { state: worstState(controlPlane.problems), servers: controlPlane.servers },
    zones: zones.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    nodes,
    workloads: inspected.workloads.map((workload) => ({ ...workload, state: worstState(problemsOf(workload)) })),
    pods: podCounts(list(resources.pods)),
    ...(standbys.length > 0 && { standbys: standbys.map((each) => withVolumeName(each, each, volumeNames)) }),
    ...(proofs.length > 0 && { proofs }),
  };
}

/** A copy of a stack is expected to fail, and its rehearsal reports that. */
function withoutCopies(list: ListObjects): ListObjects {
  const copies = new Set(
    list(resources.namespaces).flatMap((each) => (isCopyNamespace(each) ? each.metadata.name : [])),
  );
  if (copies.size === 0) return list;
  return (kind) => list(kind).filter(({ metadata }) => !copies.has(metadata.namespace ?? ''));
}

function unavailableApis(list: ListObjects): readonly HealthProblem[] {
  return list(resources.apiServices).flatMap(({ metadata: { name = '' }, status }) => {
    const available = status?.conditions?.find(({ type }) => type === 'Available');
    if (available?.status !== 'False') return [];
    const message = `the API is unavailable: ${available.message ?? available.reason}`;
    return [
      healthProblem('APIServiceUnavailable', { kind: 'APIService', name }, message, available.lastTransitionTime),
    ];
  });
}

function lostClaims(list: ListObjects): readonly HealthProblem[] {
  return list(resources.persistentVolumeClaims)
    .filter(({ status }) => status?.phase === 'Lost')
    .map((claim) => {
      const { name, namespace = '' } = claim.metadata;
      const message = `volume ${claim.spec?.volumeName} no longer exists or belongs to another claim`;
      return withLastBackup(
        healthProblem('ClaimLost', { kind: 'PersistentVolumeClaim', namespace, name }, message),
        claim,
      );
    });
}

function unavailableVolumes(list: ListObjects): readonly HealthProblem[] {
  return list(resources.persistentVolumeClaims).flatMap((claim) => {
    const fault = volumeFaultOf(claim);
    if (fault === undefined) return [];
    const { name, namespace = '' } = claim.metadata;
    const subject = { kind: 'PersistentVolumeClaim', namespace, name };
    const code = fault.reason === 'DirectoryOutdated' ? 'VolumeOutdated' : 'VolumeUnavailable';
    const problem = withLastBackup(
      healthProblem(code, subject, `it waits ${fault.message}`, fault.lastTransitionTime),
      claim,
    );
    return fault.reason === 'DirectoryMayBeMissing' ? { ...problem, severity: 'Warning' } : problem;
  });
}

const clusterScoped: ReadonlySet<string> = new Set(['Cluster', 'Node', 'Zone']);

function reportProblems(report: HealthReport, nowMs: number): readonly HealthProblem[] {
  const { name, namespace = '' } = report.metadata;
  const { action, message, since, state, subject: named, whenExpired } = report.spec;
  // Only those who may write to kube-system can change the state of a node, a zone or the cluster as an object.
  const subject = namespace === 'kube-system' && clusterScoped.has(named.kind) ? named : { ...named, namespace };
  const expiryMs = healthReportExpiryMs(report, nowMs);
  const source = `health report ${name}`;
  if (expiryMs <= nowMs) {
    if (whenExpired !== 'Warn') return [];
    const expired = `${source} was not renewed`;
    return [{ ...healthProblem('ReportExpired', subject, expired, formatTime(expiryMs)), source: expired }];
  }
  if (state === 'Healthy') return [];
  const problem = healthProblem('Reported', subject, `${source}: ${message ?? state}`, since);
  return [{ ...problem, source, severity: state === 'Critical' ? state : 'Warning', action: action ?? problem.action }];
}

function podCounts(pods: readonly Pod[]): Readonly<Record<string, number>> {
  const groups = Map.groupBy(pods, ({ metadata, status }) => {
    if (status?.reason === 'NodeLost') return 'Unknown';
    return metadata.deletionTimestamp === undefined ? (status?.phase ?? 'Pending') : 'Terminating';
  });
  return Object.fromEntries([...groups].map(([state, { length }]) => [state, length] as const).toSorted());
}
