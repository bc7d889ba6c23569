import { once } from 'node:events';
import { unlessGone } from '@berth/client';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { type LogPlace, logHistory } from '../client/log-history.ts';
import { type LogChoice, type LogSource, logSources } from '../client/log-sources.ts';
import { NoPods, podPath } from '../client/pod-choice.ts';
import { wholeLines } from '../client/whole-lines.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface LogsOptions {
  readonly namespace?: string;
  readonly container?: string;
  readonly allContainers?: boolean;
  readonly allPods?: boolean;
  readonly selector?: string;
  readonly prefix?: boolean;
  readonly follow?: boolean;
  readonly previous?: boolean;
  readonly timestamps?: boolean;
  /** Lines from the end. */
  readonly tail?: number;
  /** Seconds. */
  readonly since?: number;
}

/** The default `--tail` for each container when pods are selected by label, as in kubectl. */
const selectedTailLines = 10;

/**
 * `berth logs POD`, `berth logs deployment/NAME` (its first pod) or `berth logs -l app=web`. A single log is passed
 * through unchanged. Several logs are printed one after another, or interleaved by line when followed.
 */
export async function logs(
  client: ApiClient,
  terminal: Terminal,
  target: string | undefined,
  options: LogsOptions,
): Promise<number> {
  const { allContainers = false, container, follow, namespace = client.namespace, prefix, selector } = options;
  if (allContainers && container !== undefined)
    throw new Error('--all-containers and --container cannot be used together');
  if (target === undefined && selector === undefined)
    throw new Error('specify either a pod or --selector, got neither');
  const choice = { target, selector, container, allContainers };
  const { isHistory, sources } = await chosenSources({ client, terminal, namespace }, choice, options);
  if (sources.length === 0) terminal.error(`No resources found in ${namespace} namespace.`);
  const print = async (source: LogSource): Promise<void> => {
    const stream = await client.open({
      path: podPath(namespace, source.pod, 'log'),
      accept: '*/*',
      query: {
        container: source.container,
        run: source.run,
        follow,
        previous: options.previous,
        timestamps: options.timestamps,
        tailLines: options.tail ?? (target === undefined ? selectedTailLines : undefined),
        sinceSeconds: options.since,
      },
    });
    const label = prefix === true || options.allPods === true ? `[pod/${source.pod}/${source.container}] ` : '';
    const isAlone = label === '' && sources.length === 1;
    const lines = wholeLines(stream, label);
    // A pipeline for each of many logs would leave its listeners on the output.
    for await (const bytes of isAlone ? stream : isHistory ? terminated(lines) : lines)
      if (!terminal.output.write(bytes)) await once(terminal.output, 'drain');
  };
  let exitCode = 0;
  // One lost node must not hide the logs on the others.
  const printOrWarn = (source: LogSource): Promise<void> =>
    print(source).catch((error: unknown) => {
      if (!isHistory || sources.length === 1 || !(error instanceof ApiFailure)) throw error;
      terminal.error(`Warning: cannot read the log of pod/${source.pod}/${source.container}: ${error.message}`);
      if (error.code !== 400 && error.code !== 404) exitCode = 1;
    });
  const isFollowed = ({ run }: LogSource): boolean => follow === true && run === undefined;
  for (const source of sources) if (!isFollowed(source)) await printOrWarn(source);
  await Promise.all(sources.filter(isFollowed).map(printOrWarn));
  return exitCode;
}

/** The history is printed if it is asked for, or if the target has no pod. */
async function chosenSources(
  place: LogPlace,
  choice: LogChoice,
  { allPods, previous, since }: LogsOptions,
): Promise<{ readonly isHistory: boolean; readonly sources: readonly LogSource[] }> {
  const present = () => logSources(place.client, place.terminal, place.namespace, choice);
  const withoutLogs = (error: unknown): never => {
    if (!(error instanceof NoPods)) throw error;
    const period = since === undefined ? '' : ' from that time';
    throw new Error(
      `${choice.target} has no pods in namespace ${place.namespace}, and no retained log${period} was found`,
    );
  };
  const isNarrowed = choice.target !== undefined && choice.selector !== undefined;
  if (previous && (allPods || isNarrowed))
    throw new Error('--previous cannot be used with --all-pods, or with both a target and --selector');
  if (allPods || isNarrowed || (since !== undefined && !previous)) {
    const sources = await logHistory(place, choice, since);
    if (sources.length > 0 || isNarrowed) return { isHistory: true, sources };
    // This explains why there is no log.
    return { isHistory: false, sources: await present().catch(withoutLogs) };
  }
  try {
    return { isHistory: false, sources: await present() };
  } catch (error) {
    if (!(error instanceof NoPods)) unlessGone(error);
    const sources = await logHistory(place, choice, since);
    if (sources.length === 0) withoutLogs(error);
    return { isHistory: true, sources };
  }
}

/** Ends the last line, so that the next log begins on a line of its own. */
async function* terminated(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) yield chunk.at(-1) === 0x0a ? chunk : Buffer.concat([chunk, Buffer.from('\n')]);
}
