import { readdir, readFile } from 'node:fs/promises';
import { until } from '../../system/support/waiting.ts';
import { usageOf } from '../store/process-usage.ts';

/** The resources that a Berth process holds. */
export interface HeldResources {
  readonly residentMb: number;
  /** The JavaScript heap after a garbage collection. */
  readonly heapMb: number;
  readonly files: number;
  readonly children: number;
  /** What its event loop waits for, e.g. `TLSSocketWrap`. */
  readonly resources: Readonly<Record<string, number>>;
}

const inspectorAddress = '127.0.0.1:9229';
const waitTimeoutMs = 30_000;

const closing = "setTimeout(() => process.getBuiltinModule('node:inspector').close(), 10)";
const question = `(() => {
  const resources = {};
  for (const name of process.getActiveResourcesInfo()) resources[name] = (resources[name] ?? 0) + 1;
  return JSON.stringify({ resources, heapBytes: process.memoryUsage().heapUsed });
})()`;

/**
 * Runs a garbage collection in a Node process and measures what remains. It opens the inspector port, so call it for
 * one process at a time.
 */
export async function heldResourcesOf(pid: number): Promise<HeldResources> {
  await using inspector = await Inspector.open(pid);
  await inspector.ask('HeapProfiler.collectGarbage');
  const { result } = await inspector.ask('Runtime.evaluate', { expression: question });
  const { heapBytes, resources } = JSON.parse(result?.value ?? '{}') as {
    readonly heapBytes: number;
    readonly resources: HeldResources['resources'];
  };
  const { residentBytes } = await usageOf([pid]);
  const files = (await readdir(`/proc/${pid}/fd`)).length;
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return {
    residentMb: residentBytes / 1e6,
    heapMb: heapBytes / 1e6,
    files,
    children: children.split(' ').filter((child) => child !== '').length,
    resources,
  };
}

interface Reply {
  readonly id: number;
  readonly result: { readonly result?: { readonly value?: string } };
}

class Inspector implements AsyncDisposable {
  readonly #socket: WebSocket;
  #asked = 0;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  static async open(pid: number): Promise<Inspector> {
    process.kill(pid, 'SIGUSR1');
    const [target] = await until({
      what: `the inspector of process ${pid} listens`,
      withinMs: waitTimeoutMs,
      poll: targets,
      condition: ({ length }) => length === 1,
    });
    const socket = new WebSocket(target?.webSocketDebuggerUrl ?? '');
    await new Promise((resolve, reject) => {
      socket.onopen = resolve;
      socket.onerror = reject;
    });
    return new Inspector(socket);
  }

  ask(method: string, params: object = {}): Promise<Reply['result']> {
    const id = ++this.#asked;
    return new Promise((resolve) => {
      const listen = ({ data }: MessageEvent): void => {
        const reply = JSON.parse(String(data)) as Reply;
        if (reply.id !== id) return;
        this.#socket.removeEventListener('message', listen);
        resolve(reply.result);
      };
      this.#socket.addEventListener('message', listen);
      this.#socket.send(JSON.stringify({ id, method, params }));
    });
  }

  /** Closes the inspector, because the next process needs the same port. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.ask('Runtime.evaluate', { expression: closing });
    this.#socket.close();
    const isOpen = (): Promise<boolean> =>
      targets().then(
        () => true,
        () => false,
      );
    await until({ what: 'the inspector closes', withinMs: waitTimeoutMs, poll: isOpen, condition: (open) => !open });
  }
}

async function targets(): Promise<readonly { readonly webSocketDebuggerUrl: string }[]> {
  const answer = await fetch(`http://${inspectorAddress}/json/list`);
  return (await answer.json()) as readonly { readonly webSocketDebuggerUrl: string }[];
}
