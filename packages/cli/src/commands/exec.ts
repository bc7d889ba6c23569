import type { Pod } from '@berth/api';
import { stackServiceOf } from '@berth/api/stack';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { containerFor, podOf, podPath } from '../client/pod-choice.ts';
import { startPodCommand } from '../client/pod-command.ts';
import { connectStreams } from '../client/pod-streams.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface ExecOptions {
  readonly namespace?: string;
  readonly container?: string;
  readonly stdin?: boolean;
  readonly tty?: boolean;
}

/** `berth exec TARGET -- COMMAND`: connects the command to our standard streams and returns its exit code. */
export async function exec(
  client: ApiClient,
  terminal: Terminal,
  target: string,
  command: readonly string[],
  options: ExecOptions,
): Promise<number> {
  const { stdin = false, tty = false } = options;
  const namespace = options.namespace ?? client.namespace;
  if (tty && !process.stdin.isTTY) throw new Error('--tty: standard input is not a terminal');
  const pod = await podOf(client, terminal, namespace, target);
  const container =
    options.container ??
    (await containerFor(client, terminal, namespace, pod).catch(async (error: unknown) => {
      throw (await serviceHint(client, namespace, pod, error)) ?? error;
    }));
  const running = await startPodCommand(client, { namespace, pod, container, command, stdin, tty });
  return await connectStreams(running, { stdin, tty });
}

/** A user of Compose expects the name of a service to work here. */
async function serviceHint(
  client: ApiClient,
  namespace: string,
  name: string,
  cause: unknown,
): Promise<Error | undefined> {
  if (!(cause instanceof ApiFailure) || cause.code !== 404) return undefined;
  const query = { labelSelector: `berth.dev/service=${name}`, limit: 1 };
  for (const path of [podPath(namespace), '/api/v1/pods']) {
    const list = await client.json<{ readonly items: readonly Pod[] }>({ path, query }).catch(() => undefined);
    const { labels, namespace: own } = list?.items[0]?.metadata ?? {};
    const { stack } = stackServiceOf(labels) ?? {};
    if (stack === undefined) continue;
    const command = `berth stack exec ${own === stack ? '' : `-n ${own} `}${stack} ${name} COMMAND`;
    return new Error(`there is no pod ${name}; for the service of the stack ${stack}, run \`${command}\``, { cause });
  }
  return undefined;
}
