import { type Pod, waitsForWorkloads } from '@berth/api';
import { realWorld, type Timers } from '@berth/world';
import type { ApiClient } from '../src/client/api-client.ts';

/** `done`: a Job's pod has succeeded. `exited`: a Deployment's container has exited and is allowed to. */
export type PodState = 'healthy' | 'unhealthy' | 'done' | 'exited' | 'crashing';

/** A real server's fixture, or the `background` of a VirtualCluster. */
export interface NodeAccess {
  readonly client: ApiClient;
  readonly timers?: Timers;
}

/** Simulates the nodes: once a pod is schedulable, its status is set according to `stateOf`. */
export function fakeNodes(
  { client, timers = realWorld.timers }: NodeAccess,
  namespace: string,
  stateOf: (pod: Pod) => PodState,
  idOf: (image: string) => string = (image) => image,
): Disposable {
  const look = async (): Promise<void> => {
    const path = `/api/v1/namespaces/${namespace}/pods`;
    const { items } = await client.json<{ items: Pod[] }>({ path });
    for (const pod of items) {
      // The scheduler, which knows no nodes, may have overwritten the status.
      const isPlaced = pod.status?.conditions?.some(({ status, type }) => type === 'PodScheduled' && status === 'True');
      if (isPlaced === true || waitsForWorkloads(pod)) continue;
      const body = { status: statusOf(pod, stateOf(pod), idOf) };
      const request = { method: 'PATCH', contentType: 'application/merge-patch+json', body } as const;
      await client.json({ path: `${path}/${pod.metadata.name}/status`, ...request }).catch(() => undefined);
    }
  };
  return timers.every(50, () => void look().catch(() => undefined));
}

export function statusOf(pod: Pod, state: PodState, idOf: (image: string) => string): Pod['status'] {
  const isReady = state === 'healthy' || state === 'exited';
  const status = isReady ? 'True' : 'False';
  const ended = { exitCode: state === 'crashing' ? 3 : 0, reason: 'Error' };
  const containers = pod.spec.containers.map(({ image = '', name }) => ({
    name,
    image,
    imageID: `docker://${idOf(image)}`,
    ready: isReady,
    restartCount: state === 'crashing' ? 9 : 0,
    state: {
      healthy: { running: {} },
      unhealthy: { running: {} },
      done: { terminated: ended },
      exited: { terminated: ended },
      crashing: { waiting: { reason: 'CrashLoopBackOff' } },
    }[state],
    ...(state === 'crashing' && { lastState: { terminated: ended } }),
  }));
  return {
    startTime: '2026-01-01T00:00:00Z',
    phase: state === 'done' ? 'Succeeded' : 'Running',
    conditions: ['PodScheduled', 'Ready', 'ContainersReady'].map((type) => ({
      type,
      status: type === 'PodScheduled' ? 'True' : status,
      lastTransitionTime: '2026-01-01T00:00:00Z',
    })),
    containerStatuses: containers.map((each) => ({ ...each, containerID: `fake://${each.name}` })),
  };
}
