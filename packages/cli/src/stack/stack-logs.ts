import { type EndedRun, type Event, isFinalPhase, oneOffLabel, resources } from '@berth/api';
import { parseDurationMs, parseTime } from '@berth/api/basics';
import { pathOf } from '@berth/client/basics';
import { objectName, serviceLabel, stackLabel } from '@berth/compose';
import {
  failureLines,
  failureLinesRead,
  type LiveService,
  type LogQuery,
  lastLinesOf,
  liveServices,
  missingService,
  resourceOf,
  type ServiceState,
} from '@berth/stack';
import { type ApiClient, ApiFailure, isTransient } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';
import { currentRuns, endedRuns, type LogPlace, runKey } from '../client/log-history.ts';
import { podPath } from '../client/pod-choice.ts';
import { rangeOf, type TimeFlags } from '../client/time-range.ts';
import type { Style } from '../terminal/plain-text.ts';
import { warnOfRemovedLines } from './log-reach.ts';
import type { StackContext } from './stack-context.ts';

export interface StackLogsOptions extends TimeFlags {
  readonly follow?: boolean;
  readonly timestamps?: boolean;
  /** Lines from the end of each container. */
  readonly tail?: number;
  /** Plain text, in any case. */
  readonly grep?: string;
}

const colours: readonly Style[] = ['cyan', 'green', 'yellow', 'bold'];
const pollIntervalMs = 1_000;

const slowStartAdvice =
  'the container has not been healthy yet; if it only starts slowly, raise healthcheck.start_period in the Compose file';
const closedPortAdvice = (port: number | string): string =>
  `the program must listen on 0.0.0.0:${port}; if it uses another port, set \`port\` in x-berth-host, or the port in the Traefik labels`;

/** The last log lines and probe failure of a failed container, which usually show the cause. */
export async function logTail(
  { client, namespace }: Pick<StackContext, 'client' | 'namespace'>,
  { failingContainer }: Pick<ServiceState, 'failingContainer'>,
  isReady = false,
): Promise<readonly string[]> {
  if (failingContainer === undefined) return [];
  const path = podPath(namespace, failingContainer.pod, 'log');
  const { checkFailure, closedPort } = failingContainer;
  const read = (query: LogQuery): Promise<string> => client.text({ path, accept: '*/*', query });
  const lastLines = await failureLines(read, failingContainer, { isReady }).catch(() => []);
  const probeFailure = isReady
    ? undefined
    : (checkFailure ?? (await lastProbeFailure(client, namespace, failingContainer.pod).catch(() => undefined)));
  return [
    ...lastLines,
    ...(probeFailure === undefined ? [] : [probeFailure]),
    ...(closedPort === undefined ? [] : [closedPortAdvice(closedPort)]),
    ...(checkFailure === undefined ? [] : [slowStartAdvice]),
  ];
}

/** A Job deletes its running pods when it fails, so only the nodes have their last lines. */
export async function jobLogTail(place: LogPlace, uid: string | undefined): Promise<readonly string[]> {
  const runs = await endedRuns(place, { labelSelector: `batch.kubernetes.io/controller-uid=${uid}` });
  const last = runs.findLast(({ isDefault }) => isDefault) ?? runs.at(-1);
  if (last === undefined) return [];
  const query = { container: last.container, run: last.id, tailLines: failureLinesRead };
  const text = await place.client.text({ path: podPath(place.namespace, last.pod, 'log'), accept: '*/*', query });
  return lastLinesOf(text);
}

/** The message of a pod's most recent probe failure. */
async function lastProbeFailure(client: ApiClient, namespace: string, pod: string): Promise<string | undefined> {
  const { items } = await client.json<{ readonly items: readonly Event[] }>({
    path: pathOf(resourceOf(resources.events), namespace),
    query: { fieldSelector: `involvedObject.name=${pod}` },
  });
  return items.findLast(({ reason }) => reason === 'Unhealthy')?.message?.trim();
}

/**
 * `berth stack logs`: prints the logs of all replicas of the named services, or of all services, with the pod name
 * before each line. With `--follow`, it picks up new replicas and restarts, and resumes after a server failure.
 */
export async function stackLogs(
  given: StackContext,
  names: readonly string[],
  options: StackLogsOptions,
): Promise<number> {
  const wanted = names.map(objectName);
  const context = { ...given, client: given.client.withRetries(given.world) };
  const { sinceMs, untilMs } = rangeOf(options, context.world.clock.wallMs());
  const follower = new LogFollower(context, options, untilMs);
  const isSearch = (options.since ?? options.until ?? options.grep) !== undefined;
  for (let isFirst = true; ; isFirst = false) {
    const services = await liveServices(context);
    const pods = [...services].flatMap(([service, { allPods }]) => allPods.map((pod) => ({ pod, service })));
    const isWanted = (service: string): boolean => wanted.length === 0 || wanted.includes(service);
    const styleOf = (service: string): Style =>
      colours[[...services.keys()].indexOf(service) % colours.length] ?? 'bold';
    if (isFirst) {
      // As in `berth logs`: for a search, or for a service without pods.
      const needsHistory = (service: string): boolean =>
        isWanted(service) &&
        (isSearch || hasLostRun(services.get(service)) || !pods.some((each) => each.service === service));
      const expected = wanted.length > 0 ? wanted : [...services.keys()];
      const labelSelector = `${stackLabel}=${context.stack},!${oneOffLabel},${serviceLabel}${wanted.length > 0 ? ` in (${wanted})` : ''}`;
      const isAsked = isSearch || expected.some(needsHistory);
      const runs = isAsked ? await endedRuns(context, { labelSelector, ...sinceQuery(options) }) : [];
      const ended = runs.map((run) => ({ ...run, service: run.labels[serviceLabel] ?? '' }));
      const unknown = wanted.find((name) => !services.has(name) && !ended.some(({ service }) => service === name));
      if (unknown !== undefined || services.size + ended.length === 0)
        throw missingService(context, [...services.keys()], unknown);
      for (const run of ended)
        if (needsHistory(run.service)) await follower.take({ ...run, style: styleOf(run.service) });
    }
    for (const { pod, service } of pods.filter((each) => isWanted(each.service)))
      for (const run of currentRuns(pod)) {
        if (!pod.spec.containers.some(({ name }) => name === run.container)) continue;
        const printed = follower.take({ ...run, service, style: styleOf(service) });
        // The runs of a schedule appear in their order.
        if (isFinalPhase(pod.status?.phase)) await printed;
      }
    if (options.follow !== true) await follower.ended();
    if (isFirst && sinceMs !== undefined)
      await warnOfRemovedLines(context, new Map([...services].filter(([name]) => isWanted(name))), sinceMs);
    if (options.follow !== true) return 0;
    await Promise.race([context.world.timers.sleep(pollIntervalMs), follower.failed]);
  }
}

/** The server subtracts a duration, so that the clock of this machine does not matter. */
function sinceQuery({ since }: TimeFlags): { readonly sinceSeconds?: number; readonly sinceTime?: string | undefined } {
  const agoMs = parseDurationMs(since ?? '');
  return agoMs === undefined ? { sinceTime: since } : { sinceSeconds: Math.ceil(agoMs / 1_000) };
}

/** A scheduled run that has used up its retries deletes its pod. */
function hasLostRun({ allPods = [], runs = [] }: Partial<LiveService> = {}): boolean {
  return runs.some((job) => !allPods.some((pod) => pod.metadata.ownerReferences?.[0]?.uid === job.metadata.uid));
}

interface Source extends Pick<EndedRun, 'container' | 'pod' | 'podUid' | 'restartCount'> {
  /** Present if the run has ended. */
  readonly id?: string;
  readonly service: string;
  readonly style: Style;
}

/** Prints each run of each container once. The log of a container that restarts in place also has its earlier runs. */
class LogFollower {
  /** Rejects when reading a log fails permanently. */
  readonly failed: Promise<never>;
  readonly #context: StackContext;
  readonly #options: StackLogsOptions;
  readonly #untilMs: number | undefined;
  readonly #seen = new Set<string>();
  /** By container: the time of its last line. */
  readonly #lastPrinted = new Map<string, string>();
  /** By container: the last of its runs, which are printed one after the other. */
  readonly #running = new Map<string, Promise<void>>();
  readonly #fail: (error: unknown) => void;

  constructor(context: StackContext, options: StackLogsOptions, untilMs: number | undefined) {
    const { promise, reject } = Promise.withResolvers<never>();
    promise.catch(() => undefined);
    this.failed = promise;
    this.#fail = reject;
    this.#context = context;
    this.#options = options;
    this.#untilMs = untilMs;
  }

  /** Resolves when the run is printed. Never rejects. */
  async take(source: Source): Promise<void> {
    const run = runKey(source);
    if (this.#seen.has(run)) return;
    this.#seen.add(run);
    const id = `${source.podUid}/${source.container}`;
    const printed = (this.#running.get(id)?.then(() => this.#print(source)) ?? this.#print(source)).catch(
      (error: unknown) => {
        const isLost = this.#options.follow === true && (isTransient(error) || !(error instanceof ApiFailure));
        if (isLost) this.#seen.delete(run);
        else this.#fail(error);
      },
    );
    this.#running.set(id, printed);
    await printed;
  }

  async ended(): Promise<void> {
    await Promise.race([this.failed, Promise.all(this.#running.values())]);
  }

  async #print({ container, id: run, pod: name, podUid, service, style }: Source): Promise<void> {
    const { client, namespace, terminal } = this.#context;
    const { follow, tail, timestamps } = this.#options;
    const [grep, untilMs] = [this.#options.grep?.toLowerCase(), this.#untilMs];
    // The node would take the last lines before the filter.
    const held: string[] | undefined =
      tail !== undefined && !follow && (grep ?? untilMs) !== undefined ? [] : undefined;
    const id = `${podUid}/${container}`;
    const lastPrinted = this.#lastPrinted.get(id);
    const part =
      lastPrinted === undefined || !follow || run !== undefined
        ? { tailLines: held ? undefined : tail, ...sinceQuery(this.#options) }
        : { sinceTime: lastPrinted };
    const label = terminal.style(style, `${name.startsWith(`${service}-`) ? name : `${service} ${name}`} |`);
    try {
      const query = { container, run, follow, timestamps: true, ...part };
      const stream = await client.open({ path: podPath(namespace, name, 'log'), accept: '*/*', query });
      for await (const line of lines(stream)) {
        const end = line.indexOf(' ');
        const time = comparable(line.slice(0, end));
        // The server may return lines that were already printed.
        if (lastPrinted !== undefined && time <= lastPrinted) continue;
        if (untilMs !== undefined && (parseTime(line.slice(0, end)) ?? 0) >= untilMs) break;
        this.#lastPrinted.set(id, time);
        const text = line.slice(end + 1);
        if (grep !== undefined && !text.toLowerCase().includes(grep)) continue;
        const shown = `${label} ${timestamps === true ? line : text}`;
        if (held === undefined) terminal.line(shown);
        else if (held.push(shown) > (tail ?? 0)) held.shift();
      }
      for (const line of held ?? []) terminal.line(line);
    } catch (error) {
      // The pod may have been deleted in the meantime.
      if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
    }
  }
}

/** Pads the fraction, because engines omit trailing zeros. */
function comparable(time: string): string {
  const [seconds = '', fraction = ''] = time.replace(/Z$/, '').split('.');
  return `${seconds}.${fraction.padEnd(9, '0')}Z`;
}
