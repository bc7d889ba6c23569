import type Docker from 'dockerode';
import type { ContainerRecord, ContainerRunState } from './container-record.ts';
import type { ContainerLimits } from './container-spec.ts';

/** Converts the response of `GET /containers/ID/json`. */
export function containerRecord(inspected: Docker.ContainerInspectInfo): ContainerRecord {
  const createdAtMs = timeMs(inspected.Created) ?? 0;
  return {
    id: inspected.Id,
    name: inspected.Name.replace(/^\//, ''),
    labels: inspected.Config.Labels ?? {},
    image: inspected.Config.Image,
    imageId: inspected.Image,
    createdAtMs,
    stopSignal: (inspected.Config as { StopSignal?: string }).StopSignal || 'SIGTERM',
    limits: limitsOf(inspected.HostConfig),
    state: runState(inspected.State, createdAtMs),
  };
}

export function hasRun({ State }: Docker.ContainerInspectInfo): boolean {
  return timeMs(State.StartedAt) !== undefined;
}

function limitsOf({ CpuQuota, CpuShares, Memory }: Docker.HostConfig): ContainerLimits {
  return { cpuShares: CpuShares ?? 0, cpuQuotaMicros: Math.max(0, CpuQuota ?? 0), memoryBytes: Memory ?? 0 };
}

function runState(state: Docker.ContainerInspectInfo['State'], createdAtMs: number): ContainerRunState {
  const startedAtMs = timeMs(state.StartedAt);
  if (state.Running || state.Paused || state.Restarting) {
    return { kind: 'running', pid: state.Pid, startedAtMs: startedAtMs ?? createdAtMs };
  }
  // Docker leaves a container that failed to start in `created`, and sets `Error`.
  if (state.Status === 'created' && state.Error === '') return { kind: 'created' };
  return {
    kind: 'exited',
    ...(startedAtMs === undefined ? {} : { startedAtMs }),
    finishedAtMs: timeMs(state.FinishedAt) ?? createdAtMs,
    exitCode: state.ExitCode,
    oomKilled: state.OOMKilled,
    startError: startedAtMs === undefined ? state.Error : '',
  };
}

/** Docker writes year 1 for "never". */
function timeMs(text: string): number | undefined {
  const ms = Date.parse(text);
  return Number.isNaN(ms) || ms < 0 ? undefined : ms;
}
