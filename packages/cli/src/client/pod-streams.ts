import { once } from 'node:events';
import type { ReadStream, WriteStream } from 'node:tty';
import type { PodCommand, PodCommandRequest } from './pod-command.ts';

/** Connects a command to our standard streams and returns its exit code. */
export async function connectStreams(
  running: PodCommand,
  { stdin, tty }: Pick<PodCommandRequest, 'stdin' | 'tty'>,
): Promise<number> {
  using _input = { [Symbol.dispose]: () => void process.stdin.destroy() };
  using _terminal = tty ? attachTerminal(process.stdin, process.stdout, running) : undefined;
  if (stdin) void passInput(running).catch(() => undefined);
  for (;;) {
    const next = await running.output.next();
    if (next.done === true) return next.value;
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
