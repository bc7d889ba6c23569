import { once } from 'node:events';
import type { ReadStream, WriteStream } from 'node:tty';
import type { ApiClient } from '../client/api-client.ts';
import { containerFor, podOf } from '../client/pod-choice.ts';
import { type PodCommand, startPodCommand } from '../client/pod-command.ts';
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
  const container = options.container ?? (await containerFor(client, terminal, namespace, pod));
  const running = await startPodCommand(client, { namespace, pod, container, command, stdin, tty });
  using _terminal = tty ? attachTerminal(process.stdin, process.stdout, running) : undefined;
  if (stdin) void passInput(running).catch(() => undefined);
  for (;;) {
    const next = await running.output.next();
    if (next.done === true) {
      process.stdin.destroy();
      return next.value;
    }
    const stream = next.value.isError ? process.stderr : process.stdout;
    if (!stream.write(next.value.bytes)) await once(stream, 'drain');
  }
}

async function passInput(running: PodCommand): Promise<void> {
  for await (const bytes of process.stdin) await running.write(bytes as Buffer);
  running.endInput();
}

/** Puts the terminal in raw mode, so that keys such as Ctrl-C reach the remote command, and forwards resizes. */
function attachTerminal(input: ReadStream, output: WriteStream, running: PodCommand): Disposable {
  const sendSize = (): void => running.resize({ columns: output.columns, rows: output.rows });
  input.setRawMode(true);
  output.on('resize', sendSize);
  sendSize();
  return {
    [Symbol.dispose]() {
      output.off('resize', sendSize);
      input.setRawMode(false);
    },
  };
}
