import type { EphemeralContainer, Pod } from '@berth/api';
import type { ContainerRole } from './container-identity.ts';
import {
  type ExitedMember,
  isExitedMember,
  isMember,
  isSandbox,
  type ObservedContainer,
  type ObservedMember,
  type ObservedSandbox,
} from './observed-container.ts';
import type { PodWorkerStateView } from './pod-worker-state-view.ts';

/** All inputs to the decisions about one pod. */
export interface PodSituation {
  readonly uid: string;
  readonly goal: PodGoal;
  /** Newest attempt first. */
  readonly sandboxes: readonly ObservedSandbox[];
  /** By container name, newest attempt first. */
  readonly members: ReadonlyMap<string, readonly ObservedMember[]>;
  readonly workerState: PodWorkerStateView;
  /** Monotonic time, used for all delays, so that clock changes do not affect them. */
  readonly nowMs: number;
  /** Milliseconds since the Unix epoch, for displayed times and for deadlines that outlive this process. */
  readonly wallMs: number;
}

export type PodGoal =
  /** Assigned to this node, possibly with a deletion timestamp. */
  | { readonly kind: 'assigned'; readonly pod: Pod }
  /** The object no longer exists; `pod` is what was last known of it, if anything. */
  | { readonly kind: 'gone'; readonly pod: Pod | undefined };

export function podSituation(
  uid: string,
  goal: PodGoal,
  containers: readonly ObservedContainer[],
  workerState: PodWorkerStateView,
  time: { readonly nowMs: number; readonly wallMs: number },
): PodSituation {
  const sandboxes = containers.filter(isSandbox).sort(newestFirst);
  const members = new Map<string, ObservedMember[]>();
  for (const member of containers.filter(isMember).sort(newestFirst)) {
    const known = members.get(member.identity.container);
    if (known === undefined) members.set(member.identity.container, [member]);
    else known.push(member);
  }
  return { uid, goal, sandboxes, members, workerState, ...time };
}

function newestFirst(a: ObservedContainer, b: ObservedContainer): number {
  return b.identity.attempt - a.identity.attempt;
}

/** A container of the specification with the role it plays. */
export interface SpecifiedContainer {
  readonly spec: EphemeralContainer;
  readonly role: Exclude<ContainerRole, 'sandbox'>;
  /** An init container that keeps running beside the others (`restartPolicy: Always`). */
  readonly sidecar: boolean;
}

/** Init containers first, debugging ones last, each group in the order of the specification. */
export function specifiedContainers(pod: Pod): readonly SpecifiedContainer[] {
  const init = (pod.spec.initContainers ?? []).map(
    (spec): SpecifiedContainer => ({ spec, role: 'init', sidecar: spec.restartPolicy === 'Always' }),
  );
  const main = pod.spec.containers.map((spec): SpecifiedContainer => ({ spec, role: 'container', sidecar: false }));
  const debug = (pod.spec.ephemeralContainers ?? []).map(
    (spec): SpecifiedContainer => ({ spec, role: 'debug', sidecar: false }),
  );
  return [...init, ...main, ...debug];
}

/**
 * The current attempt of a container, normally the newest. If that is not running and an equivalent older attempt was
 * restarted externally, the older one counts, since replacing it would gain nothing.
 */
export function currentMember(situation: PodSituation, name: string): ObservedMember | undefined {
  const members = situation.members.get(name) ?? [];
  const [newest] = members;
  const isAsGood = ({ state, identity }: ObservedMember) =>
    state.kind === 'running' &&
    identity.hash === newest?.identity.hash &&
    identity.sandboxId === newest.identity.sandboxId;
  return members.find(isAsGood) ?? newest;
}

/** Superseded attempts that were created but never started. They have no log and will never run. */
export function abandonedMembers(situation: PodSituation): readonly ObservedMember[] {
  return [...situation.members]
    .flatMap(([name, attempts]) => attempts.filter((member) => member !== currentMember(situation, name)))
    .filter(({ state, removed }) => state.kind === 'created' && !removed);
}

/**
 * The newest sandbox, if it is running. An externally restarted sandbox counts as gone, because its namespaces differ from those of
 * the pod's containers.
 */
export function liveSandbox({ sandboxes, workerState }: PodSituation): ObservedSandbox | undefined {
  const newest = sandboxes[0];
  if (newest?.state.kind !== 'running' || newest.removed) return undefined;
  return workerState.runs.get(newest.id)?.isRepeated === true ? undefined : newest;
}

export function isBeingDeleted(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp !== undefined;
}

/** The exited runs whose termination message has not been read yet. */
export function unreadTerminationMessages(situation: PodSituation): readonly UnreadTerminationMessage[] {
  if (situation.goal.pod === undefined) return [];
  return specifiedContainers(situation.goal.pod).flatMap((container) => {
    const ended = situation.members.get(container.spec.name)?.find(isExitedMember);
    const isRead = ended === undefined || situation.workerState.runs.get(ended.id)?.terminationMessage !== undefined;
    return isRead ? [] : [{ container, ended }];
  });
}

interface UnreadTerminationMessage {
  readonly container: SpecifiedContainer;
  readonly ended: ExitedMember;
}
