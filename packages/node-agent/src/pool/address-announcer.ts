import { backoffDelay } from '@berth/api';
import { KeyedWorkStatus, messageOf, type World } from '@berth/world';
import { CommandError, type HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';

/** Only root on the node can put a program here, so a pool in the API can choose a command but not supply one. */
export const commandDirectory = '/etc/berth/address-commands';
const retryMsMin = 1000;
const retryMsMax = 60_000;

export interface Announcement {
  readonly address: string;
  readonly device: string;
  readonly command: string | undefined;
}

export interface AddressAnnouncerOptions {
  readonly commands: HostCommands;
  readonly nodeName: string;
  readonly commandDirectory: string;
  readonly world: World;
  readonly log: Log;
}

interface Run {
  readonly stop: AbortController;
  /** Another announcement was requested while this one was in progress. */
  isRepeated: boolean;
  readonly problems: Map<string, string>;
  readonly status: KeyedWorkStatus;
}

/** Tells the network that this node has an address: by gratuitous ARP, and by the pool's command. */
export class AddressAnnouncer implements Disposable {
  readonly #options: AddressAnnouncerOptions;
  readonly #runs = new Map<string, Run>();

  constructor(options: AddressAnnouncerOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const address of this.#runs.keys()) this.cancel(address);
  }

  problems(): readonly string[] {
    return [...new Set([...this.#runs.values()].flatMap(({ problems }) => [...problems.values()]))];
  }

  /** Each step is repeated until it succeeds or `cancel` is called. */
  announce(announcement: Announcement): void {
    const running = this.#runs.get(announcement.address);
    if (running === undefined) void this.#run(announcement);
    else running.isRepeated = true;
  }

  cancel(address: string): void {
    this.#runs.get(address)?.stop.abort();
    this.#runs.get(address)?.status[Symbol.dispose]();
    this.#runs.delete(address);
  }

  async #run({ address, device, command }: Announcement): Promise<void> {
    const { commands, nodeName, commandDirectory: directory, world } = this.#options;
    using status = new KeyedWorkStatus('announcements', { world });
    const run: Run = { stop: new AbortController(), isRepeated: true, problems: new Map(), status };
    this.#runs.set(address, run);
    const steps = new Map<string, () => Promise<unknown>>([['by ARP', () => sendArp(commands, address, device)]]);
    if (command !== undefined)
      steps.set(`with the command ${command}`, () =>
        commands.runOnHost(`${directory}/${command}`, [address, nodeName]),
      );
    for (let failures = 0, due = [...steps]; !run.stop.signal.aborted;) {
      if (run.isRepeated) due = [...steps];
      run.isRepeated = false;
      await Promise.all(due.map(([name, step]) => this.#attempt(run, `${address} ${name}`, name, step)));
      due = due.filter(([name]) => run.problems.has(name));
      if (due.length === 0 && !run.isRepeated) break;
      const delayMs = due.length === 0 ? 0 : backoffDelay(failures++, retryMsMin, retryMsMax);
      await this.#options.world.timers.sleep(delayMs, run.stop.signal).catch(() => undefined);
    }
    if (this.#runs.get(address) === run) this.#runs.delete(address);
  }

  async #attempt(
    { problems, status }: Run,
    subject: string,
    name: string,
    step: () => Promise<unknown>,
  ): Promise<void> {
    try {
      await step();
      problems.delete(name);
      status.succeeded(subject);
    } catch (error) {
      const problem = `cannot announce ${subject}: ${messageOf(error).slice(0, 500)}`;
      if (problems.get(name) !== problem) this.#options.log.warn({}, problem);
      problems.set(name, problem);
      status.failed(subject, error);
    }
  }
}

/** Whether the program comes from the package `arping`, whose options differ from those of `iputils-arping`. */
export async function isOtherArping(commands: HostCommands): Promise<boolean> {
  return /\bARPing \d/.test(await commands.run('arping', ['-h']).catch(messageOf));
}

async function sendArp(commands: HostCommands, address: string, device: string): Promise<void> {
  // By default, the other program announces the device's first address.
  const place = (await isOtherArping(commands)) ? ['-i', device, '-S', address] : ['-I', device];
  try {
    await commands.run('arping', ['-q', '-U', '-c', '2', ...place, address]);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    if (error.message.includes('ENOENT'))
      throw new Error('the program arping is missing: install the package iputils-arping', { cause: error });
    // Some versions exit with 1 because nobody replies to an announcement. They then print nothing.
    if (error.exitCode !== 1 || /: arping: /.test(error.message)) throw error;
  }
}
