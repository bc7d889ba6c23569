import { type ApiObject, type Kind, localVolumeLocation, podClaims, resources } from '@berth/api';
import {
  type ClusterHealth,
  type ControlPlaneHealth,
  type HealthProblem,
  type ListObjects,
  subjectText,
} from '@berth/api/health';
import { copyLocations, copyStateOf } from '@berth/api/volume-copy';

/** One check of the health model, as notifications need it. */
export interface Observation {
  /** By a key that stays the same while a problem lasts, in the order of the health model. */
  readonly problems: ReadonlyMap<string, HealthProblem>;
  /** Whether an upgrade or a reboot is stopping machines on purpose. */
  readonly isRestarting: boolean;
  /** Whether this check would have found the problem if it still existed. */
  covers(problem: HealthProblem): boolean;
  /** The nodes that have the problem's pod, volumes or image. */
  nodesOf(problem: HealthProblem): readonly string[];
}

/** Any one server can be the only one that knows of these. */
const knownToOneServer: ReadonlySet<string> = new Set(['AbandonedServer', 'AdmissionBlocked', 'ServerFlagsDiffer']);

/** Whether a quorum has committed the test write of this check. */
export function acceptsWrites({ problems }: Pick<ControlPlaneHealth, 'problems'>): boolean {
  return !problems.some(({ code }) => code === 'NoLeader' || code === 'WritesFailing');
}

export function observeProblems(health: ClusterHealth, list: ListObjects): Omit<Observation, 'isRestarting'> {
  const problems = new Map<string, HealthProblem>();
  for (const problem of health.problems) {
    const key = `${problem.code} ${identityOf(problem, list)}`;
    if (!problems.has(key)) problems.set(key, problem);
  }
  const isCurrent = acceptsWrites(health);
  return {
    problems,
    covers: (problem) => isCurrent && isObservable(problem, health),
    nodesOf: (problem) => nodesOf(problem, list),
  };
}

function nodesOf({ pod: podName, subject }: HealthProblem, list: ListObjects): readonly string[] {
  if (subject.kind === 'Node') return [subject.name];
  const named = <T extends ApiObject>(kind: Kind<T>, name: string | undefined) =>
    name === undefined
      ? undefined
      : list(kind).find(({ metadata }) => metadata.name === name && metadata.namespace === subject.namespace);
  if (subject.kind === 'LoadedImage') return Object.keys(named(resources.loadedImages, subject.name)?.copies ?? {});
  const pod = named(resources.pods, podName);
  if (pod?.spec.nodeName !== undefined) return [pod.spec.nodeName];
  const claims = subject.kind === 'PersistentVolumeClaim' ? [subject] : pod ? podClaims(pod) : [];
  return list(resources.persistentVolumes).flatMap((volume) => {
    const claim = volume.spec?.claimRef;
    if (claim?.namespace !== subject.namespace || !claims.some(({ name }) => name === claim?.name)) return [];
    const copies = pod ? [] : copyLocations(copyStateOf(volume));
    return [localVolumeLocation(volume) ?? [], copies].flat().map(({ nodeName }) => nodeName);
  });
}

function identityOf({ code, source, subject }: HealthProblem, list: ListObjects): string {
  if (source !== undefined) return `${subjectText(subject)} ${source.slice(0, 300)}`;
  if (code !== 'BackupFailed') return subjectText(subject);
  // The next failed backup takes the place of this one, which is not a recovery.
  const { name, namespace } = subject;
  const backup = list(resources.backups).find(
    ({ metadata: each }) => each.name === name && each.namespace === namespace,
  );
  return `${namespace} ${backup?.spec.scope} ${backup?.spec.target}`;
}

function isObservable({ code, pod, subject }: HealthProblem, health: ClusterHealth): boolean {
  const { controlPlane, nodes, workloads } = health;
  if (knownToOneServer.has(code)) return controlPlane.servers.every(({ ready }) => ready);
  if (code === 'RequestsFailing') return nodes.some(({ ready }) => ready);
  const machines = subject.kind === 'Server' ? controlPlane.servers : subject.kind === 'Node' ? nodes : [];
  if (machines.some(({ name, ready }) => name === subject.name && !ready)) return false;
  // A pod that is starting or terminating has no problem yet, although its workload has not recovered.
  const { desired = 0, ready = 0 } =
    workloads.find((each) => each.name === subject.name && subjectText(each) === subjectText(subject)) ?? {};
  if (code === 'WorkloadUnavailable') return ready > 0 || desired === 0;
  return pod === undefined || ready >= desired;
}
