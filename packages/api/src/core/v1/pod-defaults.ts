import { deepEqual } from '../../schema/deep-equal.ts';
import type { Draft } from '../../schema/message.ts';
import type { Container } from './container.ts';
import type { Pod } from './pod.ts';
import { fillPodResources } from './pod-resources-validation.ts';
import type { PodSpec } from './pod-spec.ts';
import type { PodStatus } from './pod-status.ts';
import type { Volume } from './volume.ts';

/** `serviceAccount` is the old name of `serviceAccountName`. Both are returned; the new one takes precedence. */
export function fillPodSpec(spec: Draft<PodSpec>): void {
  const account = spec.serviceAccountName ?? spec.serviceAccount;
  if (account === undefined) return;
  spec.serviceAccountName = account;
  spec.serviceAccount = account;
}

/** Defaults that apply to pods but not to templates, so that templates stay as they were written. */
export function fillPod({ spec }: Draft<Pod>): void {
  spec.enableServiceLinks ??= true;
  for (const container of [...(spec.initContainers ?? []), ...(spec.containers ?? [])]) {
    fillRequests(container);
    if (spec.hostNetwork === true) fillHostPorts(container);
  }
  fillPodResources(spec);
  if ((spec.terminationGracePeriodSeconds ?? 0) < 0) spec.terminationGracePeriodSeconds = 1;
  if (spec.volumes?.some(({ ephemeral }) => ephemeral !== undefined) === true)
    Object.assign(spec, { volumes: spec.volumes.map(withClaimDefaults) });
}

/**
 * The defaults of an ephemeral volume's claim. Templates do not store them: that would change the hash of workloads that
 * were stored without them, and restart their pods.
 */
export function withClaimDefaults(volume: Volume): Volume {
  const claim = volume.ephemeral?.volumeClaimTemplate;
  if (claim === undefined) return volume;
  return {
    ...volume,
    ephemeral: { volumeClaimTemplate: { metadata: {}, ...claim, spec: { volumeMode: 'Filesystem', ...claim.spec } } },
  };
}

/**
 * Turns `matchLabelKeys` and `mismatchLabelKeys` into selector requirements, using the labels of the new pod.
 * Idempotent.
 */
export function mergeLabelKeys({ metadata: { labels = {} }, spec: { affinity } }: Draft<Pod>): void {
  const terms = [affinity?.podAffinity, affinity?.podAntiAffinity].flatMap((rules) => [
    ...(rules?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
    ...(rules?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ podAffinityTerm }) => podAffinityTerm),
  ]);
  for (const { labelSelector: selector, matchLabelKeys = [], mismatchLabelKeys = [] } of terms) {
    if (selector === undefined) continue;
    const { matchExpressions: present = [] } = selector;
    const requirements = (keys: readonly string[], operator: string) =>
      keys.filter((key) => Object.hasOwn(labels, key)).map((key) => ({ key, operator, values: [labels[key] ?? ''] }));
    const added = [...requirements(matchLabelKeys, 'In'), ...requirements(mismatchLabelKeys, 'NotIn')].filter(
      (requirement) => !present.some((other) => deepEqual(other, requirement)),
    );
    if (added.length > 0) selector.matchExpressions = [...present, ...added];
  }
}

/** `podIP` is the first of `podIPs`. Clients may send either; if they differ, `podIP` takes precedence. */
export function fillPodStatus(status: Draft<PodStatus>): void {
  const first = status.podIPs?.[0]?.ip;
  if (status.podIP !== undefined && status.podIP !== first) status.podIPs = [{ ip: status.podIP }];
  else if (first !== undefined) status.podIP = first;
}

/** A missing request defaults to the limit. */
function fillRequests({ resources }: Draft<Container>): void {
  if (resources?.limits === undefined) return;
  resources.requests = { ...resources.limits, ...resources.requests };
}

function fillHostPorts({ ports }: Draft<Container>): void {
  for (const port of ports ?? []) port.hostPort ??= port.containerPort;
}
