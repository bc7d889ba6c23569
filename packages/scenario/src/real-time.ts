import type { Pod, Stored } from '@berth/api';
import { ScenarioAborted, type StepEffect } from './driver.ts';
import type { Action } from './scenario.ts';

/** The time of a real cluster. */
export interface RealTime {
  nowMs(): number;
  sleep(durationMs: number): Promise<void>;
  /** Why the scenario must stop, if it must. */
  abortReason?(): string | undefined;
}

const pollMs = 100;

/** `Driver.wait` for a real cluster. */
export async function waitInRealTime(time: RealTime, limitMs: number, isDone?: () => boolean): Promise<void> {
  const endMs = time.nowMs() + limitMs;
  for (;;) {
    const reason = time.abortReason?.();
    if (reason !== undefined) throw new ScenarioAborted(reason);
    const remainingMs = endMs - time.nowMs();
    if (remainingMs <= 0 || isDone?.() === true) return;
    await time.sleep(Math.max(1, Math.min(pollMs, remainingMs)));
  }
}

/** `Driver.quietMs` for a real cluster, which needs several seconds to notice that a node does not respond. */
export function realQuietMs(faults: { readonly hasSilentNodes: boolean }): number {
  return faults.hasSilentNodes ? 10_000 : 3_000;
}

/** The engine's ids of the pod's running containers. */
export function runningContainerIds({ status }: Stored<Pod>): readonly string[] {
  return (status?.containerStatuses ?? []).flatMap(({ containerID, state }) =>
    containerID === undefined || state?.running === undefined ? [] : [containerID.replace(/^\w+:\/\//, '')],
  );
}

export function podFaultEffect(kind: Action['kind'], { metadata, spec }: Stored<Pod>): StepEffect {
  const subject = `pod/${metadata.namespace}/${metadata.name} ${kind === 'deletePod' ? 'deleted' : 'killed'}`;
  return { kind: 'fault', subject, detail: `on ${spec.nodeName ?? 'no node'}` };
}

/** `node node-1 drained: 1 node, 3 pods`. */
export function effectText({ detail, subject }: StepEffect): string {
  return detail === '' ? subject : `${subject}: ${detail}`;
}
