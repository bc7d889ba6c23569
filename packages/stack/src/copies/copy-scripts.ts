// Waits for the services of a new release that may be scripts, because the data is read only after the last one has ended.
import { recordedImageFacts } from '@berth/compose';
import { serviceState } from '../cluster/service-state.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { scriptWatchMs } from '../releases/one-off-services.ts';
import { busyServices } from './copy-patience.ts';
import { type CopiedRelease, runsAlone } from './copy-releases.ts';
import { CopyLimit, settle } from './copy-rollout.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopySession } from './copy-session.ts';
import { listed } from './report-words.ts';

const pollMs = 500;

/**
 * A service that listens on a port of its image is a server. One that the file does not even suggest to be a script is a
 * worker once the copy is idle. It ends early if a service fails.
 */
export async function untilScriptsEnd({ databasesOf, planned, run, servicesOf }: CopySession): Promise<void> {
  const { clock, timers } = run.target.world;
  const services = servicesOf(planned).filter((each) => !runsAlone(each));
  const databases = await databasesOf(planned);
  let open = planned.workloads.filter(
    (each) =>
      (each.lifetime === 'probablyEnds' || each.lifetime === 'mayEnd') &&
      !databases.some(({ name }) => name === nameOf(each)),
  );
  for (const beginMs = clock.wallMs(); open.length > 0; await timers.sleep(pollMs)) {
    const { failures, live } = await settle(run, services, { steadyMs: () => 0, databases });
    if (failures.length > 0) return;
    const waitedMs = clock.wallMs() - beginMs;
    const isIdle = waitedMs >= scriptWatchMs && (await busyServices(run, live)).length === 0;
    const areKnown = await Promise.all(open.map((each) => hasEndedOrListens(run, each, live.get(nameOf(each)))));
    open = open.filter(({ lifetime }, at) => !areKnown[at] && !(isIdle && lifetime === 'mayEnd'));
    if (open.length === 0) return await run.save({ message: undefined });
    const [names, remedy] = [listed(open.map(nameOf)), 'Give a worker "restart: always"'];
    if (waitedMs >= run.timeoutSeconds * 1_000)
      throw new CopyLimit(
        `${names} still runs, and may be a script that changes data. ${remedy}, or pass a longer --timeout`,
      );
    await run.save({ message: `waiting for ${names} to end. ${remedy}` });
  }
}

type Candidate = CopiedRelease['workloads'][number];

const nameOf = ({ workload }: Candidate): string => workload.metadata.name ?? '';

async function hasEndedOrListens(
  { ports, target }: CopyRun,
  candidate: Candidate,
  live: LiveService | undefined,
): Promise<boolean> {
  const pod = live?.pods[0]?.metadata.name;
  if (live === undefined || pod === undefined || serviceState(live.workload, live.pods).isCompleted) return true;
  const request = { pod, host: nameOf(candidate), path: '/', isHttps: false };
  const declared = [...recordedImageFacts(candidate.workload).values()].flatMap((facts) => facts.ports ?? []);
  const responses = await Promise.all(declared.map((port) => ports.requestPod(target.namespace, { ...request, port })));
  return responses.some((each) => each !== undefined && each.isClosed !== true);
}
