import { pipeline } from 'node:stream/promises';
import type { ApiClient } from '../client/api-client.ts';
import { type LogSource, logSources } from '../client/log-sources.ts';
import { podPath } from '../client/pod-choice.ts';
import { wholeLines } from '../client/whole-lines.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface LogsOptions {
  readonly namespace?: string;
  readonly container?: string;
  readonly allContainers?: boolean;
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
  const sources = await logSources(client, terminal, namespace, { target, selector, container, allContainers });
  if (sources.length === 0) terminal.error(`No resources found in ${namespace} namespace.`);
  const print = async (source: LogSource): Promise<void> => {
    const stream = await client.open({
      path: podPath(namespace, source.pod, 'log'),
      accept: '*/*',
      query: {
        container: source.container,
        follow,
        previous: options.previous,
        timestamps: options.timestamps,
        tailLines: options.tail ?? (selector === undefined ? undefined : selectedTailLines),
        sinceSeconds: options.since,
      },
    });
    const label = prefix === true ? `[pod/${source.pod}/${source.container}] ` : '';
    const isAlone = label === '' && sources.length === 1;
    await pipeline(isAlone ? stream : wholeLines(stream, label), terminal.output, { end: false });
  };
  if (follow === true) await Promise.all(sources.map(print));
  else for (const source of sources) await print(source);
  return 0;
}
