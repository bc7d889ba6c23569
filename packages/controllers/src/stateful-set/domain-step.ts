import {
  domainStepAnnotation,
  type Pod,
  podClaims,
  recordedState,
  resources,
  type StatefulSet,
  type Stored,
  upgradeDomainLabel,
} from '@berth/api';
import type { View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { revisionOfPod } from '../revision-history.ts';
import type { RolloutState } from '../rollout/set-rollout.ts';
import { domainName, ofFirstDomain, upgradeDomains, usableDomains } from '../upgrade-domains.ts';

interface Replica {
  readonly ordinal: number;
  readonly pod: Stored<Pod>;
  readonly isAvailable: boolean;
  readonly isUpdated: boolean;
}

/** A pod is deleted before its successor is created, so the ControllerRevision remembers where it ran. */
export interface OrdinalStep {
  /** A ControllerRevision that becomes current again gets a new number, which makes its record void. */
  readonly revision: string;
  readonly label: string;
  readonly domain: string;
  /** The pods that start in this domain. */
  readonly ordinals: readonly number[];
  /** The pods in later domains that have not run the new revision. */
  readonly later: readonly number[];
}

export function recordedStep({ history: { present }, state }: RolloutState): OrdinalStep | undefined {
  if (state.kind === 'rollback') return undefined;
  return recordedState<OrdinalStep>(
    present?.metadata.annotations?.[domainStepAnnotation],
    ({ later, ordinals, revision }) => revision === String(present?.revision) && [later, ordinals].every(Array.isArray),
  );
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
export function domainStepWrites(
  set: Stored<StatefulSet>,
  { first, replicas }: { readonly first: number; readonly replicas: readonly Replica[] },
  rolloutState: RolloutState,
  view: View,
): readonly Write[] | undefined {
  const { present, writes } = rolloutState.history;
  const old = replicas.filter(({ isUpdated, ordinal, pod }) => !isUpdated && ordinal >= first && pod.spec.nodeName);
  const step = nextStep(set, { old, replicas }, rolloutState, view);
  const text = step && JSON.stringify(step);
  const { [domainStepAnnotation]: before, ...others } = present?.metadata.annotations ?? {};
  if (text === before) return undefined;
  if (present === undefined || writes.length > 0) return writes;
  const annotations = { ...others, ...(text && { [domainStepAnnotation]: text }) };
  const object = { ...present, metadata: { ...present.metadata, annotations } };
  return [{ kind: 'update', resource: resources.controllerRevisions.resource, object }];
}

function nextStep(
  set: Stored<StatefulSet>,
  { old, replicas }: { readonly old: readonly Replica[]; readonly replicas: readonly Replica[] },
  rolloutState: RolloutState,
  view: View,
): OrdinalStep | undefined {
  const [label, domainOf] = [upgradeDomainLabel(set.metadata), upgradeDomains(set, view)];
  if (label === undefined || domainOf === undefined || rolloutState.state.kind === 'rollback') return undefined;
  const confined = (step: OrdinalStep): OrdinalStep =>
    usableDomains(label, set.spec.template.spec, view).has(step.domain) ? step : { ...step, ordinals: [] };
  const recorded = recordedStep(rolloutState);
  if (recorded?.label === label && !isUpdateHealthy(set, replicas)) {
    const updated = new Set(replicas.flatMap(({ isUpdated, ordinal }) => (isUpdated ? ordinal : [])));
    return confined({ ...recorded, later: recorded.later.filter((ordinal) => !updated.has(ordinal)) });
  }
  const inTurn = ofFirstDomain(old, ({ pod }) => domainOf(pod.spec.nodeName));
  if (inTurn[0] === undefined) return undefined;
  const later = [...new Set(old).difference(new Set(inTurn))];
  return confined({
    revision: String(rolloutState.history.present?.revision),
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
