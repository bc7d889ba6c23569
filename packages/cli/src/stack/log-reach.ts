// Finds out whether the logs of a service reach back to the time that a user has asked for.
import type { EndedRunList, Pod } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { serviceLabel, stackLabel } from '@berth/compose';
import type { LiveService } from '@berth/stack';
import { podPath } from '../client/pod-choice.ts';
import { localTime } from '../client/point-in-time.ts';
import type { StackContext } from './stack-context.ts';

/** A program may take this long to print its first line. */
const silentStartMs = 60_000;
/** Enough for the timestamp of a line. */
const firstBytes = 64;

/** Warns of each service that existed before its oldest kept line, if `sinceMs` is before that line too. */
export async function warnOfRemovedLines(
  context: StackContext,
  services: ReadonlyMap<string, LiveService>,
  sinceMs: number,
): Promise<void> {
  for (const [name, service] of services) {
    // The logs themselves have been printed, together with a warning for each node that does not answer.
    const keptMs = await keptSinceMs(context, name, service, sinceMs).catch(() => 0);
    if (keptMs > sinceMs)
      context.terminal.error(
        `Warning: the kept log of ${name} begins at ${localTime(keptMs)}. Any earlier lines were removed for their age or for space, or are on a lost server`,
      );
  }
}

/** 0 if no line is known to be missing. */
async function keptSinceMs(
  context: StackContext,
  name: string,
  service: LiveService,
  sinceMs: number,
): Promise<number> {
  const { client, namespace, stack } = context;
  const createdMs = msOf(service.workload.metadata.creationTimestamp);
  const firstLineMs = async (pod: string, query: object): Promise<number> => {
    const request = { path: podPath(namespace, pod, 'log'), accept: '*/*' };
    const text = await client.text({ ...request, query: { ...query, timestamps: true, limitBytes: firstBytes } });
    return parseTime(text.split(' ', 1)[0] ?? '') ?? 0;
  };
  const running = await Promise.all(
    service.allPods.filter(hasStarted).map(async (pod) => {
      const firstMs = await firstLineMs(pod.metadata.name ?? '', { container: pod.spec.containers[0]?.name }).catch(
        () => 0,
      );
      return { firstMs, startMs: msOf(pod.status?.startTime), runMs: runStartMs(pod) };
    }),
  );
  // The log of a running container is rotated, so older runs do not close its gap.
  const rotatedMs = Math.max(
    0,
    ...running.map(({ firstMs, runMs }) => (firstMs > runMs + silentStartMs ? firstMs : 0)),
  );
  if (rotatedMs > sinceMs) return rotatedMs;
  if (running.some(({ startMs }) => startMs <= Math.max(sinceMs, createdMs + silentStartMs))) return 0;
  const query = { labelSelector: `${stackLabel}=${stack},${serviceLabel}=${name}` };
  const { items } = await client.json<EndedRunList>({ path: `/berth/v1/logs/${namespace}`, query });
  const [oldest] = items;
  const endedMs = oldest && (await firstLineMs(oldest.pod, { container: oldest.container, run: oldest.id }));
  const oldestMs = Math.min(endedMs ?? Number.POSITIVE_INFINITY, ...running.map(({ startMs }) => startMs));
  return Number.isFinite(oldestMs) && oldestMs > createdMs + silentStartMs ? oldestMs : 0;
}

function msOf(time = ''): number {
  return parseTime(time) ?? 0;
}

function hasStarted({ status }: Pod): boolean {
  return status?.startTime !== undefined;
}

function runStartMs({ status }: Pod): number {
  const { running, terminated } = status?.containerStatuses?.[0]?.state ?? {};
  return parseTime((running ?? terminated)?.startedAt ?? '') ?? Number.POSITIVE_INFINITY;
}
