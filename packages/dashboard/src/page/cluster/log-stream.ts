import { openSocket } from './api-request.ts';

/** One line that a container has written. */
export interface LogLine {
  readonly id: number;
  readonly pod: string;
  readonly text: string;
}

export interface LogSource {
  readonly namespace: string;
  readonly pod: string;
  /** Required for a pod with several containers. */
  readonly container?: string | undefined;
}

/** The number of existing lines to load for each pod. */
const tailLines = 200;
/** Older lines are dropped. */
const linesMax = 3_000;
const batchMs = 100;
/** Terminal escape sequences (CSI and OSC) and other control characters. */
const controls =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern exists to find them.
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b]*(?:\u0007|\u001b\\))|[\u0000-\u0008\u000b-\u001f\u007f]/g;

/** Follows container logs until the returned function is called. `show` receives all retained lines, oldest first. */
export function followLogs(
  sources: readonly LogSource[],
  show: (lines: readonly LogLine[]) => void,
  onError: (errorText: string) => void,
): () => void {
  let lines: LogLine[] = [];
  let count = 0;
  let batchTimer: ReturnType<typeof setTimeout> | undefined;
  const add = (pod: string, texts: readonly string[]): void => {
    for (const text of texts) lines.push({ id: count++, pod, text: text.replaceAll(controls, '') });
    batchTimer ??= setTimeout(() => {
      batchTimer = undefined;
      lines = lines.slice(-linesMax);
      show(lines);
    }, batchMs);
  };
  const sockets = sources.map(({ container, namespace, pod }) => {
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/log`;
    const query = { follow: 'true', tailLines: String(tailLines), ...(container === undefined ? {} : { container }) };
    const socket = openSocket(path, query, 'binary.k8s.io');
    socket.binaryType = 'arraybuffer';
    const decoder = new TextDecoder();
    let rest = '';
    socket.addEventListener('message', ({ data }: MessageEvent<ArrayBuffer>) => {
      const parts = (rest + decoder.decode(data, { stream: true })).split('\n');
      rest = parts.pop() ?? '';
      if (parts.length > 0) add(pod, parts);
    });
    socket.addEventListener('error', () => onError(`The logs of ${pod} cannot be read.`));
    socket.addEventListener('close', () => {
      if (rest !== '') add(pod, [rest]);
      rest = '';
    });
    return socket;
  });
  return () => {
    clearTimeout(batchTimer);
    for (const socket of sockets) socket.close();
  };
}
