import { ChannelWebSocket, channel } from '@berth/wire';
import type { ApiClient, WebSocketRequest } from './api-client.ts';
import { podPath } from './pod-choice.ts';

export interface PodCommandRequest {
  readonly namespace: string;
  readonly pod: string;
  readonly container?: string | undefined;
  /** If absent, the streams are those of the container's main process, and the exit code is always 0. */
  readonly command?: readonly string[];
  /** The parameters that Berth adds for the pods of a stack. */
  readonly settings?: WebSocketRequest['query'];
  readonly stdin: boolean;
  readonly tty: boolean;
}

/** A command that runs in a container. */
export interface PodCommand {
  /** Returns a promise to wait for if there is backpressure, otherwise undefined. */
  write(bytes: Uint8Array): Promise<void> | undefined;
  endInput(): void;
  /** Drops the connection. */
  close(): void;
  resize(size: { readonly columns: number; readonly rows: number }): void;
  /** Yields output as it arrives and returns the exit code. */
  readonly output: AsyncGenerator<{ readonly isError: boolean; readonly bytes: Buffer }, number>;
}

interface Outcome {
  readonly status?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly { readonly reason?: string; readonly message?: string }[] };
}

/** Throws `ApiFailure` if the server rejects the request. */
export async function startPodCommand(client: ApiClient, request: PodCommandRequest): Promise<PodCommand> {
  const { command, container, namespace, pod, settings, stdin, tty } = request;
  const socket = await client.webSocket({
    path: podPath(namespace, pod, command === undefined ? 'attach' : 'exec'),
    query: { ...settings, command, container, stdin, stdout: true, stderr: !tty, tty },
    protocol: 'v5.channel.k8s.io',
  });
  const streams = new ChannelWebSocket(socket, 'v5.channel.k8s.io');
  return {
    write: (bytes) => streams.send(channel.input, bytes),
    endInput: () => void streams.send(channel.closed, Buffer.from([channel.input])),
    resize: ({ columns, rows }) =>
      void streams.send(channel.size, Buffer.from(`${JSON.stringify({ Width: columns, Height: rows })}\n`)),
    close: () => socket.terminate(),
    output: outputOf(streams),
  };
}

/** Returns the command's exit code. Throws if the command could not run or the connection was lost. */
async function* outputOf(
  streams: ChannelWebSocket,
): AsyncGenerator<{ readonly isError: boolean; readonly bytes: Buffer }, number> {
  let outcome: Outcome | undefined;
  for await (const { channel: number, bytes } of streams.messages) {
    if (number === channel.status) outcome = JSON.parse(bytes.toString()) as Outcome;
    else if (bytes.length > 0) yield { isError: number === channel.errorOutput, bytes };
  }
  if (outcome?.status === 'Success') return 0;
  const code = outcome?.details?.causes?.find(({ reason }) => reason === 'ExitCode')?.message;
  if (code !== undefined) return Number(code);
  throw new Error(outcome?.message ?? 'the connection to the server was lost');
}
