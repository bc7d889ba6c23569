import type { ChildProcess } from 'node:child_process';
import { messageOf } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import type { Log } from '../logging/log.ts';
import { dropInvalidChain } from './fixed-rules.ts';

/**
 * The parts of the kernel's network state that are verified separately: Berth's nftables tables, the rules of iptables
 * and firewalld, the veths of pods, and all other devices with their addresses, routes and routing rules.
 */
export type NetworkPart = 'tables' | 'firewall' | 'veths' | 'routing';

export interface EventSource {
  readonly program: string;
  readonly args: readonly string[];
  /** The number of the netlink protocol. */
  readonly protocol: number;
  readonly parts: readonly NetworkPart[];
  /** The parts that a line of the output concerns. */
  partsOf(line: string): readonly NetworkPart[];
}

/** The chains are those by which the agent recognizes its tables. Changes of Services and policies do not match. */
const tableEvent = new RegExp(
  `^(?:(?:add|create|delete) table \\w+ berth-|delete chain ip6? berth-\\S+ (?:${dropInvalidChain}|forward)(?: |$))`,
);

/** It has no filter, because `nft monitor destroy` is a syntax error in later versions. */
export const nftEvents: EventSource = {
  program: 'nft',
  args: ['monitor'],
  protocol: 12,
  parts: ['tables', 'firewall'],
  partsOf(line) {
    // This is how nft reports lost events.
    if (line.startsWith('# ERROR')) return this.parts;
    if (tableEvent.test(line)) return ['tables'];
    return /^\w+ \w+ (?:ip6? filter|\w+ firewalld)(?: |$)/.test(line) ? ['firewall'] : [];
  },
};

export const ipEvents: EventSource = {
  program: 'ip',
  args: ['-oneline', '-4', 'monitor', 'link', 'address', 'route', 'rule', 'netconf'],
  protocol: 0,
  parts: ['veths', 'routing'],
  partsOf(line) {
    if (/\bbv[0-9a-f]{8}\b/.test(line)) return ['veths'];
    // A device that is already deleted has only a number here. Its own events follow, with its name.
    if (/^inet if\d+ /.test(line)) return [];
    // Agents renew the addresses of pools, which have such a metric.
    return /^\d+: \S+ +inet \S+\/32 metric 190\d{6} /.test(line) ? [] : ['routing'];
  },
};

/** The rest of a longer line is dropped. */
const lineLengthMax = 1024;
/** A monitor that has printed this much is replaced, because the memory of nft grows by almost as much. */
const outputBytesMax = 8 * 2 ** 20;

export interface KernelMonitorOptions {
  readonly source: EventSource;
  readonly commands: Pick<HostCommands, 'startMonitor'>;
  /** Called with parts that may have changed. */
  readonly onChange: (parts: readonly NetworkPart[]) => void;
  /** Called for each process. The result gets its lines. */
  readonly openReader?: () => (line: string) => void;
  readonly log: Log;
}

/** A child process that prints the kernel's netlink events. */
export class KernelMonitor implements Disposable {
  readonly #options: KernelMonitorOptions;
  #child: ChildProcess | undefined;
  #isListening = false;
  #hasListened = false;
  #failure: string | undefined;

  constructor(options: KernelMonitorOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    const child = this.#child;
    this.#child = undefined;
    this.#isListening = false;
    child?.kill('SIGKILL');
  }

  /** False if the last process ended before it received events, as it does if a program is missing. */
  get hasListened(): boolean {
    return this.#hasListened;
  }

  /** Does nothing while the process runs. */
  start(): void {
    if (this.#child !== undefined) return;
    const { commands, onChange, source } = this.#options;
    this.#hasListened = false;
    let child: ChildProcess;
    try {
      child = commands.startMonitor(source.program, source.args);
    } catch (error) {
      this.#ended(messageOf(error));
      return;
    }
    this.#child = child;
    const read = this.#options.openReader?.();
    let [unfinished, complaint, outputBytes] = ['', '', 0];
    child.stdout?.setEncoding('latin1').on('data', (text: string) => {
      const lines = (unfinished + text).split('\n');
      unfinished = lines.pop()?.slice(0, lineLengthMax) ?? '';
      for (const line of lines) {
        read?.(line);
        onChange(source.partsOf(line));
      }
      outputBytes += text.length;
      if (outputBytes < outputBytesMax || this.#child !== child) return;
      this[Symbol.dispose]();
      this.start();
    });
    // `ip` reports lost events here, and `nft` those that it cannot print.
    child.stderr?.setEncoding('latin1').on('data', (text: string) => {
      complaint = text.trim().slice(0, lineLengthMax);
      onChange(source.parts);
    });
    const end = (failure: string) => this.#child === child && this.#ended(failure);
    child.on('error', ({ message }) => end(message));
    child.on('close', (code, signal) => end(complaint || (signal ?? `exit code ${code}`)));
  }

  /** Call before each verification. Reports all parts as changed if events may have been missed since the last call. */
  async reportGap(): Promise<void> {
    const child = this.#child;
    if (this.#isListening && !(await isStopped(child?.pid))) return;
    if (child?.pid !== undefined && (await this.#hasSubscribed(child.pid)) && this.#child === child) {
      this.#isListening = true;
      this.#hasListened = true;
    }
    this.#options.onChange(this.#options.source.parts);
  }

  /** Neither program announces it, and nft first reads all rules, which can take seconds. */
  async #hasSubscribed(pid: number): Promise<boolean> {
    const sockets = await readKernelFile(`/proc/${pid}/net/netlink`).catch(() => '');
    // The columns are the socket, its protocol, its port and its multicast groups. A first socket has the PID as its port.
    return new RegExp(`^\\S+ +${this.#options.source.protocol} +${pid} +0*[1-9a-f]`, 'm').test(sockets);
  }

  #ended(failure: string): void {
    this[Symbol.dispose]();
    const { log, source } = this.#options;
    if (failure !== this.#failure)
      log.warn({ error: failure }, `"${source.program} monitor" does not run, so the agent polls the kernel instead`);
    this.#failure = failure;
  }
}

/** A process that was paused by a signal or a debugger stays subscribed, but prints nothing. */
async function isStopped(pid: number | undefined): Promise<boolean> {
  return /\) [Tt] /.test(await readKernelFile(`/proc/${pid}/stat`).catch(() => ''));
}
