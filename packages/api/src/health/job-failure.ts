import type { Job } from '../batch/v1/job.ts';
import type { ContainerStateTerminated } from '../core/v1/container-status.ts';
import type { Pod } from '../core/v1/pod.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { stopCauseText } from '../stack/stop-causes.ts';
import { memoryKillReason } from './pod-health.ts';

/**
 * Why a Job has failed, for its rollout and for its alert. Undefined unless it has. For the Job of a stack, the last
 * exit among `pods` replaces Kubernetes' words about the backoff limit.
 */
export function jobFailureText({ metadata, status }: Job, pods: readonly Pod[]): string | undefined {
  const failed = status?.conditions?.find((each) => each.type === 'Failed' && each.status === 'True');
  if (failed === undefined) return undefined;
  if (failed.reason !== 'BackoffLimitExceeded' || metadata.labels?.[stackLabel] === undefined)
    return failed.message ?? failed.reason ?? 'unknown reason';
  const last = pods
    .filter((pod) => pod.metadata.ownerReferences?.[0]?.uid === metadata.uid)
    .flatMap(failedExits)
    .toSorted((a, b) => (a.ended.finishedAt ?? '').localeCompare(b.ended.finishedAt ?? ''))
    .at(-1);
  if (last === undefined) return 'its last attempt has failed';
  const { ended, name } = last;
  if (ended.reason === memoryKillReason) return `killed for lack of memory (exit code ${ended.exitCode})`;
  if (ended.reason === 'StartError') return `cannot be started: ${ended.message}`;
  return stopCauseText(name, ended) ?? `exited with code ${ended.exitCode}`;
}

/** A Job that has used up its retries stops the next attempt, whose exit says nothing. */
export function failedExits({
  metadata,
  status,
}: Pod): readonly { readonly name: string; readonly ended: ContainerStateTerminated }[] {
  if (metadata.deletionTimestamp !== undefined) return [];
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].flatMap(
    ({ lastState, name, state }) => {
      const ended = state?.terminated ?? lastState?.terminated;
      return ended === undefined || ended.exitCode === 0 ? [] : { name, ended };
    },
  );
}
