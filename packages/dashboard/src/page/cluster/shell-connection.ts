import type { Status } from '@berth/api';
import { openSocket } from './api-request.ts';

/** The channel numbers of the Kubernetes exec protocol. */
const channel = { input: 0, output: 1, errorOutput: 2, status: 3, size: 4 } as const;

/** Starts bash if the container has it, otherwise sh. */
const command = ['/bin/sh', '-c', 'export TERM=xterm-256color; command -v bash >/dev/null && exec bash || exec sh'];

/** The error of runc or crun. Docker sends it as the only output, in place of the shell's. */
const missingShell = /OCI runtime.*\/bin\/sh.*(?:no such file|not found)/i;
/** Later output is not searched for that error. */
const startLengthMax = 512;

export interface ShellTarget {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string | undefined;
}

export interface ShellEvents {
  onOutput(bytes: Uint8Array): void;
  /** `message` is empty if the shell exited normally. */
  onEnd(message: string): void;
}

/** A terminal in a container. */
export interface ShellConnection extends Disposable {
  write(text: string): void;
  resize(columns: number, rows: number): void;
}

export function openShell({ container, namespace, pod }: ShellTarget, events: ShellEvents): ShellConnection {
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/exec`;
  const query = {
    command,
    stdin: 'true',
    stdout: 'true',
    tty: 'true',
    ...(container === undefined ? {} : { container }),
  };
  const socket = openSocket(path, query, 'v5.channel.k8s.io');
  socket.binaryType = 'arraybuffer';
  const encoder = new TextEncoder();
  const waiting: Uint8Array<ArrayBuffer>[] = [];
  const send = (number: number, text: string): void => {
    const message = new Uint8Array([number, ...encoder.encode(text)]);
    if (socket.readyState === WebSocket.OPEN) socket.send(message);
    else if (socket.readyState === WebSocket.CONNECTING) waiting.push(message);
  };
  let outcome = 'The connection to the container was lost, or you do not have permission to open a shell there.';
  let start = '';
  socket.addEventListener('open', () => {
    for (const message of waiting.splice(0)) socket.send(message);
  });
  socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
    const bytes = new Uint8Array(data);
    if (start.length < startLengthMax) start += new TextDecoder().decode(bytes.subarray(1, startLengthMax));
    if (bytes[0] === channel.status) outcome = outcomeOf(new TextDecoder().decode(bytes.subarray(1)));
    else if (bytes.length > 1) events.onOutput(bytes.subarray(1));
  });
  const debug = `kubectl debug -it -n ${namespace} ${pod} --image=busybox`;
  const noShell = `This container's image has no shell (/bin/sh). Add a container that has one:\n${debug}`;
  socket.addEventListener('close', () => events.onEnd(missingShell.test(start) ? noShell : outcome));
  return {
    write: (text) => send(channel.input, text),
    resize: (columns, rows) => send(channel.size, `${JSON.stringify({ Width: columns, Height: rows })}\n`),
    [Symbol.dispose]: () => socket.close(),
  };
}

/** A non-zero exit code belongs to the user's last command and is not reported as an error. */
function outcomeOf(text: string): string {
  const { message = '', reason, status } = JSON.parse(text) as Status;
  return status === 'Success' || reason === 'NonZeroExitCode' ? '' : message;
}
