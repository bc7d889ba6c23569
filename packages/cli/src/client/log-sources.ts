import { defaultContainerName, type Pod } from '@berth/api';
import type { Terminal } from '../terminal/terminal.ts';
import type { ApiClient } from './api-client.ts';
import { podOf, podPath } from './pod-choice.ts';

export interface LogChoice {
  /** POD, or TYPE/NAME for one of its pods. */
  readonly target: string | undefined;
  /** A label selector, instead of a target or for some pods of a workload. */
  readonly selector: string | undefined;
  readonly container: string | undefined;
  readonly allContainers: boolean;
}

/** One container of one pod. */
export interface LogSource {
  readonly pod: string;
  readonly container: string;
  /** The ID of an ended run. Without it, the newest run is read. */
  readonly run?: string;
}

/** The containers whose logs are requested. Containers of a pod are listed in start order. */
export async function logSources(
  client: ApiClient,
  terminal: Terminal,
  namespace: string,
  choice: LogChoice,
): Promise<readonly LogSource[]> {
  const { selector, target } = choice;
  const pods =
    target === undefined
      ? (await client.json<{ items: Pod[] }>({ path: podPath(namespace), query: { labelSelector: selector } })).items
      : [await client.json<Pod>({ path: podPath(namespace, await podOf(client, terminal, namespace, target)) })];
  return pods.flatMap((pod) =>
    containersOf(pod, choice).map((container) => ({ pod: pod.metadata.name ?? '', container })),
  );
}

function containersOf(pod: Pod, { allContainers, container }: LogChoice): readonly string[] {
  const { containers, ephemeralContainers = [], initContainers = [] } = pod.spec;
  if (allContainers) return [...initContainers, ...containers, ...ephemeralContainers].map(({ name }) => name);
  if (container !== undefined) return [container];
  const usual = defaultContainerName(pod);
  return usual === undefined ? [] : [usual];
}
