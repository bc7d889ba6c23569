import { type Pod, resources } from '@berth/api';
import { controllerOf } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import {
  type DisruptionBudget,
  type Explanation,
  type Headroom,
  type NodeLoss,
  type RebalanceLimits,
  type RebalancePlan,
  type SchedulingView,
  type Session,
  schedulingView,
} from '@berth/scheduler';
import type { Timers } from '@berth/world';
import { budgetChange, budgetResource } from './budget-change.ts';
import { claimView } from './claim-view.ts';
import { driversChange } from './drivers-change.ts';
import type { ClusterChange, SchedulerConfig } from './placement-engine.ts';
import type { AvoidedNode, PodFailures } from './pod-failures.ts';
import { sessionFor, takeStep } from './session-step.ts';
import { namespaceChange, slimNode, slimPod } from './slim-object.ts';

const { pods } = resources;

/** The number of objects loaded before yielding to other work. */
const sliceLength = 500;
/** A tenth of the score range. A smaller gain is not worth evicting a pod. */
export const gainDefault = 100;

export interface PlacementQuestionsOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'revision'>;
  /** The same configuration as the running scheduler. */
  readonly schedulers: readonly SchedulerConfig[];
  readonly timers: Pick<Timers, 'sleep'>;
  /** Without it, no node is avoided. */
  readonly podFailures?: Pick<PodFailures, 'avoidedBy' | 'viewOf'>;
}

/** A result, and the revision of the cluster state that it is based on. */
export interface Answered<T> {
  readonly revision: number;
  readonly answer: T;
}

/** A move, with the pod identified by namespace and name. */
export interface PlannedMove {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The UID of the pod's controller. */
  readonly owner: string;
  readonly from: string;
  readonly to: string;
  readonly gain: number;
}

/**
 * Answers what-if questions about scheduling. Each question uses its own session, built from this server's cache. It
 * does not disturb the running scheduler or change anything, and any server can answer, even without a leader.
 */
export class PlacementQuestions {
  readonly #options: PlacementQuestionsOptions;
  /** Sessions are built one at a time, because each may take a second in a large cluster. */
  #busy: Promise<unknown> = Promise.resolve();

  constructor(options: PlacementQuestionsOptions) {
    this.#options = options;
  }

  /** Undefined when there is no such pod. */
  async explain(
    namespace: string,
    name: string,
  ): Promise<Answered<Explanation & { readonly avoided: readonly AvoidedNode[] }> | undefined> {
    const pod = this.#options.cache.of(pods).get(`${namespace}/${name}`);
    if (pod === undefined) return undefined;
    const { uid } = pod.metadata;
    const { answer, revision } = await this.#ask((session) => session.explain(uid), uid);
    return answer === undefined
      ? undefined
      : { revision, answer: { ...answer, avoided: this.#options.podFailures?.avoidedBy(pod) ?? [] } };
  }

  async rebalance(
    limits: RebalanceLimits,
  ): Promise<Answered<Omit<RebalancePlan, 'moves'> & { readonly moves: readonly PlannedMove[] }>> {
    const names = this.#namesOfPods();
    const { revision, answer } = await this.#ask((session) => session.planMoves(limits));
    const moves = answer.moves.map((move) => {
      const metadata = names.get(move.uid) ?? {};
      const { namespace = '', name = '' } = metadata;
      return { namespace, name, owner: controllerOf({ metadata })?.uid ?? '', ...move };
    });
    return { revision, answer: { ...answer, moves } };
  }

  /** How many more pods like this one fit; undefined when there is no such pod. */
  async headroom(namespace: string, name: string, replicasMax: number): Promise<Answered<Headroom> | undefined> {
    const pod = this.#options.cache.of(pods).get(`${namespace}/${name}`);
    return pod === undefined ? undefined : this.#ask((session) => session.headroom(unplaced(pod), replicasMax));
  }

  /** What would become of the pods of these nodes if all of them were lost together; `stranded` are `namespace/name`. */
  async nodeLoss(nodes: readonly string[]): Promise<Answered<NodeLoss>> {
    const names = this.#namesOfPods();
    const { revision, answer } = await this.#ask((session) => session.nodeLoss(nodes));
    const stranded = answer.stranded.map((uid) => {
      const { namespace = '', name = '' } = names.get(uid) ?? {};
      return `${namespace}/${name}`;
    });
    return { revision, answer: { ...answer, stranded } };
  }

  /** For each group of nodes, the UIDs of the pods that would find no other node if only that group were lost. */
  async strandedBy(groups: readonly (readonly string[])[]): Promise<readonly (readonly string[])[]> {
    return (await this.#ask((session) => groups.map((nodes) => session.nodeLoss(nodes).stranded))).answer;
  }

  /** For each group of nodes, where the replacements of its pods would go if only that group were lost, by UID. */
  async replacements(groups: readonly (readonly string[])[]): Promise<readonly ReadonlyMap<string, string>[]> {
    const placedBy = (session: Session, nodes: readonly string[]): ReadonlyMap<string, string> => {
      const placed = new Map<string, string>();
      session.nodeLoss(nodes, (uid, nodeName) => placed.set(uid, nodeName));
      return placed;
    };
    return (await this.#ask((session) => groups.map((nodes) => placedBy(session, nodes)))).answer;
  }

  /** For each new pod by itself: why it would stay pending, or undefined. */
  async refusals(newPods: readonly Pod[]): Promise<readonly (string | undefined)[]> {
    const refusalOf = (session: Session, pod: Pod): string | undefined => {
      const step = (change: ClusterChange, decisions: number) =>
        takeStep(session, { changes: [change], decisions, reviews: 0 }, () => 0);
      const view = schedulingView(pod);
      const { rejected } = step({ kind: 'pod', pod: view }, 1);
      step({ kind: 'pod-gone', uid: view.uid }, 0);
      return rejected.find(({ uid }) => uid === view.uid)?.message;
    };
    return (await this.#ask((session) => newPods.map((pod) => refusalOf(session, pod)))).answer;
  }

  #namesOfPods(): ReadonlyMap<string, Pod['metadata']> {
    return new Map(
      this.#options.cache
        .of(pods)
        .list()
        .map(({ metadata }) => [metadata.uid, metadata]),
    );
  }

  /** `excludedUid` is the pod that the question is about, if any. */
  #ask<T>(question: (session: Session) => T, excludedUid?: string): Promise<Answered<T>> {
    const asked = this.#busy.then(async () => {
      const { cache, schedulers, timers } = this.#options;
      const { revision } = cache;
      const changes = this.#snapshot(excludedUid);
      const session = sessionFor(schedulers);
      for (let from = 0; from < changes.length; from += sliceLength) {
        if (from > 0) await timers.sleep(0);
        takeStep(session, { changes: changes.slice(from, from + sliceLength), decisions: 0, reviews: 0 }, () => 0);
      }
      return { revision, answer: question(session) };
    });
    this.#busy = asked.catch(() => undefined);
    return asked;
  }

  #snapshot(excludedUid: string | undefined): readonly ClusterChange[] {
    const { cache, podFailures } = this.#options;
    return [
      ...cache.of(resources.namespaces).list().map(namespaceChange),
      ...cache
        .of(resources.nodes)
        .list()
        .map((node): ClusterChange => ({ kind: 'node', node: slimNode(node) })),
      ...cache
        .of(budgetResource)
        .list()
        .map((budget): ClusterChange => budgetChange(budget as object as DisruptionBudget)),
      ...cache.of(resources.csiNodes).list().map(driversChange),
      ...cache
        .of(resources.persistentVolumeClaims)
        .list()
        .map((claim): ClusterChange => ({ kind: 'claim', claim: claimView(cache, claim, excludedUid) })),
      ...cache
        .of(pods)
        .list()
        // Bound pods avoid nodes too, or the rebalancer would plan moves that the scheduler does not make.
        .map((pod): ClusterChange => {
          const view = slimPod(cache, pod);
          return { kind: 'pod', pod: podFailures?.viewOf(pod, view) ?? view };
        }),
    ];
  }
}

function unplaced(pod: Pod): SchedulingView {
  const { nodeName: _, ...view } = schedulingView(pod);
  return view;
}
