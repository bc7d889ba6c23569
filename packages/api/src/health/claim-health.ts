import { isNodeReady } from '../core/v1/node.ts';
import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { Pod } from '../core/v1/pod.ts';
import { podClaims } from '../core/v1/pod-claims.ts';
import * as resources from '../resources.ts';
import { failoverCommand } from '../stack/failover-command.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { localVolumeLocation } from '../storage/v1/local-volume.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import { standbyTimeMs } from '../volume/claim-requests.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** Claims that are deleted together with their pods are no problem. */
export function claimsDeletedInUse(list: ListObjects): readonly HealthProblem[] {
  return list(resources.persistentVolumeClaims).flatMap(({ metadata: { deletionTimestamp, name, namespace = '' } }) => {
    if (deletionTimestamp === undefined) return [];
    const user = list(resources.pods).find(
      (pod) =>
        pod.metadata.namespace === namespace &&
        pod.metadata.deletionTimestamp === undefined &&
        pod.spec.nodeName !== undefined &&
        podClaims(pod).some((claim) => claim.name === name),
    );
    if (user === undefined) return [];
    const message = `it is being deleted, and remains only while pod ${user.metadata.name} uses it`;
    return healthProblem(
      'ClaimDeletedInUse',
      { kind: 'PersistentVolumeClaim', namespace, name },
      message,
      deletionTimestamp,
    );
  });
}

/** What the advice on volumes needs. It is built once, because an outage makes many workloads unavailable together. */
export interface ClaimIndex {
  /** By `NAMESPACE/NAME`. */
  readonly claims: ReadonlyMap<string, PersistentVolumeClaim>;
  readonly lostNodes: ReadonlySet<string>;
  /** By the name of a volume whose node is not ready, that node. */
  readonly lostVolumes: ReadonlyMap<string, string>;
}

export function indexClaims(list: ListObjects, listHidden: ListObjects): ClaimIndex {
  const claims = list(resources.persistentVolumeClaims);
  const lostIn = (own: ListObjects) =>
    new Set(own(resources.nodes).flatMap((node) => (isNodeReady(node) ? [] : node.metadata.name)));
  const lost = lostIn(listHidden);
  const volumes = (lost.size === 0 ? [] : listHidden(resources.persistentVolumes)).map(
    (volume) => [volume.metadata.name, localVolumeLocation(volume)?.nodeName ?? ''] as const,
  );
  return {
    claims: new Map(claims.map((claim) => [`${claim.metadata.namespace}/${claim.metadata.name}`, claim])),
    lostNodes: lostIn(list),
    lostVolumes: new Map(volumes.filter(([, node]) => lost.has(node))),
  };
}

/** Replaces the scheduler's reasons for each node with their cause, if the pod's data is on a lost node. */
export function withLostData(problem: HealthProblem, pods: readonly Pod[], index: ClaimIndex): HealthProblem {
  const pod = pods.find(({ metadata }) => metadata.name === problem.pod);
  if (problem.code !== 'PodUnschedulable' || pod === undefined) return problem;
  const [node] = podClaims(pod).flatMap(({ name }) => {
    const claim = index.claims.get(`${pod.metadata.namespace}/${name}`);
    return index.lostVolumes.get(claim?.spec?.volumeName ?? '') ?? [];
  });
  const message = `pod ${problem.pod} cannot start, because its data is on node ${node}, which is not ready`;
  return node === undefined ? problem : { ...problem, message };
}

/** Adds the command that undoes a deletion to the action, if one of these pods waits for a missing claim. */
export function withMissingClaim(problem: HealthProblem, pods: readonly Pod[], index: ClaimIndex): HealthProblem {
  const pod = pods.find(({ spec }) => spec.nodeName === undefined);
  if (pod === undefined || (problem.code !== 'PodUnschedulable' && problem.code !== 'WorkloadUnavailable'))
    return problem;
  const { namespace } = pod.metadata;
  const exists = (name: string): boolean => index.claims.has(`${namespace}/${name}`);
  // An administrator may paste the command, so a user's text gets into it only if it is a name.
  const hints = podClaims(pod)
    .filter(({ isEphemeral, name }) => !isEphemeral && checkDnsSubdomain(name) === undefined && !exists(name))
    .map(({ name }) => `If claim ${name} was deleted by mistake, run "berth restore pvc/${name} -n ${namespace}".`);
  return { ...problem, action: [...hints, problem.action].join(' ') };
}

/**
 * Adds the commands that bring back the data of a workload that may be down because its volumes are on a lost node. A
 * claim does not name its node, so the advice is conditional. A failover from another node is refused.
 */
export function withLostVolumes(problem: HealthProblem, pods: readonly Pod[], index: ClaimIndex): HealthProblem {
  const lost = index.lostNodes;
  if (lost.size === 0 || pods.some(({ spec }) => spec.nodeName !== undefined && !lost.has(spec.nodeName)))
    return problem;
  const { namespace } = problem.subject;
  const claims = pods
    .flatMap(podClaims)
    .flatMap(({ isEphemeral, name }) => (isEphemeral ? [] : (index.claims.get(`${namespace}/${name}`) ?? [])))
    .filter(({ status }) => status?.phase === 'Bound');
  if (claims[0] === undefined) return problem;
  const [node = 'NODE'] = lost.size === 1 ? lost : [];
  const remedy = claims.every((claim) => standbyTimeMs(claim) !== undefined)
    ? `switch it off and run "${failoverCommand(claims[0], node)}"`
    : `run "berth node remove ${node}" if it is lost permanently, and restore the backup that "berth status" then names`;
  const action = `If "berth volume list -n ${namespace}" shows its data on a node that is not ready, start that node, or ${remedy}. ${problem.action}`;
  return { ...problem, action };
}

/**
 * Adds the failover to the problem of a lost node on which stacks have data with standby copies. These stacks stay down
 * until a user acts, so the problem is critical. The command comes first, because notifications shorten an action.
 */
export function withNodeFailover(problem: HealthProblem, list: ListObjects): HealthProblem {
  if (problem.code !== 'NodeNotReady') return problem;
  const { name } = problem.subject;
  const volumes = new Set(
    list(resources.persistentVolumes).flatMap((volume) =>
      localVolumeLocation(volume)?.nodeName === name ? volume.metadata.name : [],
    ),
  );
  const isWaiting = list(resources.persistentVolumeClaims).some(
    (claim) =>
      volumes.has(claim.spec?.volumeName ?? '') &&
      standbyTimeMs(claim) !== undefined &&
      stacksOfClaim(claim, list(resources.pods)).length > 0,
  );
  if (!isWaiting) return problem;
  const action = `If it does not return, switch it off and run "berth node failover ${name}", which starts its stacks on their standby copies. ${problem.action}`;
  return { ...problem, severity: 'Critical', action };
}

/** The stacks that a failover of the claim concerns: its owner, and those whose pods mount it as an external volume. */
export function stacksOfClaim({ metadata }: PersistentVolumeClaim, pods: readonly Pod[]): readonly string[] {
  const users = pods.filter(
    (pod) => pod.metadata.namespace === metadata.namespace && podClaims(pod).some(({ name }) => name === metadata.name),
  );
  return [...new Set([{ metadata }, ...users].flatMap((each) => each.metadata.labels?.[stackLabel] ?? []))];
}
