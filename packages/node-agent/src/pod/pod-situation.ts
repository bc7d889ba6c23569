import type { EphemeralContainer, Pod } from '@berth/api';
import type { ContainerRole } from './container-identity.ts';
import {
  isMember,
  isSandbox,
  type ObservedContainer,
  type ObservedMember,
  type ObservedSandbox,
} from './observed-container.ts';
import type { PodMemoryView } from './pod-memory.ts';

/** All that a decision about one pod may depend on. */
export interface PodSituation {
  readonly uid: string;
  readonly goal: PodGoal;
  /** Newest attempt first. */
  readonly sandboxes: readonly ObservedSandbox[];
  /** By container name, newest attempt first. */
  readonly members: ReadonlyMap<string, readonly ObservedMember[]>;
  readonly memory: PodMemoryView;
  /** Monotonic: every waiting is counted with it, whatever happens to the clock on the wall. */
  readonly nowMs: number;
  /** Milliseconds since the Unix epoch: for times that people read, and for deadlines that outlive this process. */
  readonly wallMs: number;
}

export type PodGoal =
  /** Assigned to this node (and perhaps marked for deletion: its metadata tell). */
  | { readonly kind: 'assigned'; readonly pod: Pod }
  /** The object no longer exists; `pod` is what was last known of it, if anything. */
  | { readonly kind: 'gone'; readonly pod: Pod | undefined };

export function podSituation(
  uid: string,
  goal: PodGoal,
  containers: readonly ObservedContainer[],
  memory: PodMemoryView,
  time: { readonly nowMs: number; readonly wallMs: number },
): PodSituation {
  const sandboxes = containers.filter(isSandbox).sort(newestFirst);
  const members = new Map<string, ObservedMember[]>();
  for (const member of containers.filter(isMember).sort(newestFirst)) {
    const known = members.get(member.identity.container);
    if (known === undefined) members.set(member.identity.container, [member]);
    else known.push(member);
  }
  return { uid, goal, sandboxes, members, memory, ...time };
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
 * The attempt of a container that counts: the newest, running or not. One before it takes its place when somebody has started that again and the
 * newest does not run: to end it for another of the same kind would help nobody.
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

/** Attempts that were made and never started, and whose place another has taken: nobody will start them, and they have no log. */
export function abandonedMembers(situation: PodSituation): readonly ObservedMember[] {
  return [...situation.members]
    .flatMap(([name, attempts]) => attempts.filter((member) => member !== currentMember(situation, name)))
    .filter(({ state, removed }) => state.kind === 'created' && !removed);
}

/**
 * The sandbox that can be used: the newest, when it runs. One that was started again has other namespaces than those in which the containers of
 * the pod run, and counts as gone.
 */
export function liveSandbox({ sandboxes, memory }: PodSituation): ObservedSandbox | undefined {
  const newest = sandboxes[0];
  if (newest?.state.kind !== 'running' || newest.removed) return undefined;
  return memory.runs.get(newest.id)?.isRepeated === true ? undefined : newest;
}

export function isBeingDeleted(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp !== undefined;
}
