import type { StopCause } from '@berth/api';
import { messageOf } from '@berth/world';
import { isMember } from '../pod-model/observed-container.ts';
import type { PodPorts } from '../pod-model/pod-ports.ts';
import type { PodWorkerState } from './pod-worker-state.ts';

interface Context {
  readonly uid: string;
  readonly ports: PodPorts;
  readonly workerState: PodWorkerState;
}

interface StopCauseRecord {
  readonly cause: StopCause;
  readonly containerId: string;
  readonly startedAtMs: number;
  /** A later exit has another cause, because the agent was replaced before it had stopped the container. */
  readonly untilMs: number;
}

/** The time that a busy engine may need to kill a container. */
const killMsMax = 60_000;

/** Notes why a running container is about to be stopped, also for the next agent. A slow or full disk delays no stop. */
export function recordStopCause(
  { ports, uid, workerState }: Context,
  containerId: string,
  cause: StopCause,
  graceMs: number,
): void {
  const container = ports.containers.get(containerId);
  if (container?.state.kind !== 'running' || !isMember(container)) return;
  workerState.changeRun(containerId, { stopCause: cause });
  const untilMs = ports.world.clock.wallMs() + graceMs + killMsMax;
  const record: StopCauseRecord = { cause, containerId, startedAtMs: container.state.startedAtMs, untilMs };
  ports.stopCauses?.write(uid, container.identity.container, JSON.stringify(record)).catch((error: unknown) => {
    ports.log.warn({ uid, error: messageOf(error) }, 'cannot record why a container is stopped');
  });
}

/** Takes over the cause that an earlier agent has recorded for the container's last run. Never rejects. */
export async function restoreStopCause({ ports, uid, workerState }: Context, containerId: string): Promise<void> {
  const container = ports.containers.get(containerId);
  if (container?.state.kind !== 'exited' || !isMember(container)) return;
  const record = await ports.stopCauses
    ?.read(uid, container.identity.container)
    .then((text) => JSON.parse(text) as StopCauseRecord)
    .catch(() => undefined);
  const { finishedAtMs, startedAtMs } = container.state;
  if (record?.containerId === containerId && record.startedAtMs === startedAtMs && finishedAtMs <= record.untilMs)
    workerState.changeRun(containerId, { stopCause: record.cause });
}
