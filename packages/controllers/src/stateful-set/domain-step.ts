import {
  type OrdinalStep,
  type Pod,
  podClaims,
  resources,
  type StatefulSet,
  type Stored,
  upgradeDomainLabel,
} from '@berth/api';
import { marksOf } from '@berth/api/rollout';
import type { View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { revisionOfPod } from '../revision-history.ts';
import { markWrites } from '../rollout/revision-writes.ts';
import type { SetReplica, SetTarget } from '../rollout/set-rollout.ts';
import { domainName, ofFirstDomain, upgradeDomains, usableDomains } from '../upgrade-domains.ts';

export interface Replica extends SetReplica {
  readonly ordinal: number;
}

export interface StatefulTarget extends SetTarget<Stored<StatefulSet>> {
  /** By ascending ordinal. */
  readonly replicas: readonly Replica[];
}

export function recordedStep({ history: { present }, serving }: StatefulTarget): OrdinalStep | undefined {
  const { domain } = marksOf(present);
  const isValid = domain !== undefined && 'revision' in domain && domain.revision === String(present?.revision);
  return isValid && serving.rejected === undefined ? domain : undefined;
}

/** Whether every pod exists, and none that is updated or being updated is unavailable. */
export function isUpdateHealthy({ spec }: StatefulSet, replicas: readonly Replica[]): boolean {
  return (
    replicas.length >= (spec.replicas ?? 1) &&
    replicas.every(({ isAvailable, isUpdated, pod }) => isAvailable || !(isUpdated || isDeleting(pod)))
  );
}

/**
 * Records the domain of the next pods to update, from the ordinal `first` on. No pod may change until this returns
 * undefined.
 */
export function domainStepWrites(target: StatefulTarget, first: number): readonly Write[] | undefined {
  const { history, replicas } = target;
  const { present, writes } = history;
  const old = replicas.filter(({ isUpdated, ordinal, pod }) => !isUpdated && ordinal >= first && pod.spec.nodeName);
  const domain = nextStep(target, old);
  const marks = present === undefined ? [] : markWrites(present, { domain });
  if (present === undefined ? domain === undefined : marks.length === 0) return undefined;
  return writes.length > 0 ? writes : marks;
}

function nextStep(target: StatefulTarget, old: readonly Replica[]): OrdinalStep | undefined {
  const { history, replicas, serving, view, workload: set } = target;
  const [label, domainOf] = [upgradeDomainLabel(set.metadata), upgradeDomains(set, view)];
  if (label === undefined || domainOf === undefined || serving.rejected !== undefined) return undefined;
  const confined = (step: OrdinalStep): OrdinalStep =>
    usableDomains(label, set.spec.template.spec, view).has(step.domain) ? step : { ...step, ordinals: [] };
  const recorded = recordedStep(target);
  if (recorded?.label === label && !isUpdateHealthy(set, replicas)) {
    const updated = new Set(replicas.flatMap(({ isUpdated, ordinal }) => (isUpdated ? ordinal : [])));
    return confined({ ...recorded, later: recorded.later.filter((ordinal) => !updated.has(ordinal)) });
  }
  const inTurn = ofFirstDomain(old, ({ pod }) => domainOf(pod.spec.nodeName));
  if (inTurn[0] === undefined) return undefined;
  const later = [...new Set(old).difference(new Set(inTurn))];
  return confined({
    revision: String(history.present?.revision),
    label,
    domain: domainName(label, inTurn[0].pod.spec.nodeName, view),
    // A pod with claims follows its volumes, which may move to another domain.
    ordinals: inTurn.flatMap(({ ordinal, pod }) => (hasPinnedVolume(pod, view) ? [] : ordinal)),
    later: later.flatMap(({ ordinal, pod }) => (revisionOfPod(pod) === set.status?.currentRevision ? ordinal : [])),
  });
}

function hasPinnedVolume(pod: Stored<Pod>, view: View): boolean {
  return podClaims(pod).some(({ name }) => {
    const claim = view.of(resources.persistentVolumeClaims).get(keyOf(pod.metadata.namespace, name));
    return view.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '')?.spec?.nodeAffinity !== undefined;
  });
}
