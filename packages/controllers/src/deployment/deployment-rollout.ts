import { marksOf, type ReplicaSet, resources, type Stored, waitsForWorkloads } from '@berth/api';
import type { AnyObject, Now, View } from '../controller.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import { expectsJob } from '../rollout/dependency-wait.ts';
import type { Rollout } from '../rollout/rollout.ts';
import { canaryEvidence } from './canary-evidence.ts';
import { currentAnnotations, withRevision } from './deployment-annotations.ts';
import { isComplete, isOverdue } from './deployment-progress.ts';
import { allSets, type ClaimedDeploymentState, specSize, targetOf } from './deployment-state.ts';
import { isScalingEvent } from './proportional-scaling.ts';
import { creationWrites } from './replica-set-writes.ts';
import { rolloutBounds } from './rollout-bounds.ts';
import { awaitsWake, wokenRevision } from './rollout-start.ts';

export type DeploymentRollout = Rollout<Stored<ReplicaSet>>;

export function deploymentRollout(state: ClaimedDeploymentState, view: View, now: Now): DeploymentRollout {
  const { current, deployment, serving } = state;
  const { candidate, restart, stable } = serving;
  const revisions = allSets(state);
  const podsOf = ({ metadata }: AnyObject) => view.of(resources.pods).ownedBy(metadata.uid);
  const isWaking = awaitsWake(state, view) || expectsJob(current, now) || wokenRevision(state, view) !== undefined;
  const hasBegun = restart ? revisions.some((set) => set !== stable && specSize(set) > 0) : specSize(current) > 0;
  return {
    workload: deployment,
    revisions,
    serving,
    newest: current,
    suspension: isWaking ? 'waking' : deployment.spec.paused === true || isScalingEvent(state) ? 'paused' : undefined,
    stopsFirst: !hasBegun && rolloutBounds(deployment).maxSurge === 0,
    // A pod that is lost or evicted meanwhile is replaced from its own revision.
    hasStarted: (set) => specSize(set) > 0 && (hasPassedJobs(set) || !podsOf(set).every(waitsForWorkloads)),
    sample() {
      const target = targetOf(state);
      if (candidate === undefined || isComplete(target, deployment.status ?? {})) return undefined;
      // Without surge, an old pod must stop before a new one can answer.
      if (marksOf(candidate).isUnanswered && specSize(candidate) === 0) return undefined;
      const pods = { fresh: podsOf(candidate), old: target.old.flatMap(podsOf) };
      return { ...pods, ...canaryEvidence(target, view, now), isOverdue: isOverdue(target, now) };
    },
    creationWrites(template) {
      const own = { ...deployment, spec: { ...deployment.spec, template } };
      return creationWrites(state, { deployment: own, current: undefined, old: revisions }, 0, {}, view);
    },
    renumbered(set, number) {
      const before = set.metadata.annotations;
      const annotations =
        set === current ? currentAnnotations(before, deployment.metadata, number) : withRevision(before, number);
      return { ...set, metadata: { ...set.metadata, annotations } };
    },
  };
}
