// Keeps the secret values of a stack out of the statuses and events in which the agent quotes its programs.
import {
  type ContainerStatus,
  configSecrets,
  masked,
  type Pod,
  type PodStatus,
  podReferences,
  podSecrets,
  secretContents,
} from '@berth/api';
import { stackLabel } from '@berth/api/stack';
import type { ConfigView } from './config-store.ts';

type ContainerState = NonNullable<ContainerStatus['state']>;

/** Masks a text that a program of the pod has written. */
export type OutputMask = (pod: Pod, text: string) => string;

/** Other pods keep their messages, as in Kubernetes. */
export function outputMask(config: ConfigView): OutputMask {
  // A failing check is repeated every few seconds, and a config may have 1 MiB.
  const known = new WeakMap<object, readonly string[]>();
  const once = <T extends object>(object: T | undefined, secretsOf: (object: T) => readonly string[]) => {
    if (object !== undefined && !known.has(object)) known.set(object, secretsOf(object));
    return (object && known.get(object)) ?? [];
  };
  return (pod, text) => {
    if (pod.metadata.labels?.[stackLabel] === undefined) return text;
    const contents = podReferences(pod).flatMap(({ kind, name, namespace }) => {
      if (kind === 'Secret') return once(config.get(kind, namespace, name), secretContents);
      return kind === 'ConfigMap' ? once(config.get(kind, namespace, name), configSecrets) : [];
    });
    return masked(text, [...once(pod.spec, podSecrets), ...contents]);
  };
}

/** Masks the termination messages. */
export function maskedStatus(pod: Pod, status: PodStatus, mask: OutputMask): PodStatus {
  const ofState = (state: ContainerState): ContainerState =>
    state.terminated?.message === undefined
      ? state
      : { ...state, terminated: { ...state.terminated, message: mask(pod, state.terminated.message) } };
  const ofContainer = (container: ContainerStatus): ContainerStatus => ({
    ...container,
    ...(container.state && { state: ofState(container.state) }),
    ...(container.lastState && { lastState: ofState(container.lastState) }),
  });
  const hasMessage = ({ lastState, state }: ContainerStatus) =>
    state?.terminated?.message ?? lastState?.terminated?.message;
  const { containerStatuses = [] } = status;
  return containerStatuses.some(hasMessage)
    ? { ...status, containerStatuses: containerStatuses.map(ofContainer) }
    : status;
}
