import { once } from 'node:events';
import { realWorld } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import { captureScript, type ScriptName, timestampMarginMs } from './capture-scripts.ts';

/** A script that takes longer is killed, and the capture falls back to the live directories. */
const scriptTimeoutMs = 6 * 3_600_000;
const errorLengthMax = 500;
const vanishedFiles = 24;

/** Paths are those on the host. */
export interface CopyPlace {
  readonly name: string;
  readonly source: string;
  /** `source` is a host directory, not a volume. */
  readonly isOnHost?: true;
  /** Receives the copy, under `name`, and the lists of its files. */
  readonly workDirectory: string;
}

export interface Step {
  /** `background` has a low priority. `paused` needs no preceding scan. */
  readonly mode: 'background' | 'urgent' | 'paused';
  readonly signal: AbortSignal;
}

export interface Scan {
  readonly totalBytes: number;
  /** The size of the files that the next pass has to copy. */
  readonly staleBytes: number;
  /** Compared with the scan before the last pass. `recent` means equal, with times that are too young to prove it. */
  readonly state: 'unchanged' | 'recent' | 'changed';
}

/** The copies of several volumes on their own disk. */
export class LocalCopy {
  readonly method: 'Reflink' | 'Staging';
  /** Why the last pass has left out files that still exist. */
  failure: string | undefined;
  readonly #commands: Pick<HostCommands, 'startOnHost'>;
  readonly #places: readonly CopyPlace[];

  private constructor(
    commands: Pick<HostCommands, 'startOnHost'>,
    places: readonly CopyPlace[],
    method: LocalCopy['method'],
  ) {
    this.#commands = commands;
    this.#places = places;
    this.method = method;
  }

  /** Uses reflinks if they work for all volumes. */
  static open(
    commands: Pick<HostCommands, 'startOnHost'>,
    places: readonly CopyPlace[],
    signal: AbortSignal,
  ): Promise<LocalCopy> {
    if (places.some(({ isOnHost }) => isOnHost)) return Promise.resolve(new LocalCopy(commands, places, 'Staging'));
    const cloned = new LocalCopy(commands, places, 'Reflink');
    return cloned.#runAll('probe', { mode: 'urgent', signal }).then(
      () => cloned,
      () => new LocalCopy(commands, places, 'Staging'),
    );
  }

  async sync(step: Step): Promise<void> {
    await this.#runAll('sync', step);
  }

  async scan(step: Step): Promise<Scan> {
    const results = await this.#runAll('scan', step);
    const sum = (at: number): number => results.reduce((total, { numbers }) => total + Number(numbers[at]), 0);
    const state = sum(3) !== results.length ? 'changed' : sum(2) === 0 ? 'unchanged' : 'recent';
    return { totalBytes: sum(0) * 1024, staleBytes: sum(1) * 1024, state };
  }

  /** Makes the next scan compare with the last one, without a pass. The copy is useless afterwards. */
  async remember(step: Step): Promise<void> {
    await this.#runAll('remember', step);
  }

  /** Copies what the last scan has found. */
  async pass(step: Step): Promise<void> {
    const results = await this.#runAll(this.method === 'Reflink' ? 'clone' : 'stage', step);
    this.failure = results.find(({ numbers: [code] }) => code !== 0 && code !== vanishedFiles)?.errors;
  }

  /** Settles only when all scripts have ended. */
  async #runAll(script: ScriptName, step: Step) {
    const runs = this.#places.map((place) => this.#run(script, place, step));
    await Promise.allSettled(runs);
    return await Promise.all(runs);
  }

  async #run(script: ScriptName, place: CopyPlace, { mode, signal }: Step) {
    const { name, source, workDirectory } = place;
    signal.throwIfAborted();
    // The times of files come from the real clock. The formats of `date` differ between GNU and uutils.
    const recent = `@${((realWorld.clock.wallMs() - timestampMarginMs) / 1_000).toFixed(3)}`;
    // The kernel derives the I/O priority from the nice value.
    const child = this.#commands.startOnHost('nice', [
      ...['-n', mode === 'background' ? '10' : '0'],
      ...['unshare', '--mount', '--propagation', 'slave', '--pid', '--fork', '--kill-child'],
      ...['sh', '-c', captureScript(script, place), 'sh', source, name, workDirectory, mode, recent],
    ]);
    let [output, errors] = ['', ''];
    for (const stream of child.stdio) stream?.on('error', () => undefined);
    child.stdout?.on('data', (bytes: Buffer) => {
      output += bytes.toString();
    });
    child.stderr?.on('data', (bytes: Buffer) => {
      errors = (errors + bytes.toString()).slice(0, errorLengthMax);
    });
    const kill = (): void => {
      child.kill('SIGKILL');
      child.stdio[3]?.destroy();
    };
    using _timer = setTimeout(kill, scriptTimeoutMs);
    signal.addEventListener('abort', kill, { once: true });
    const [code] = await once(child, 'close').finally(() => signal.removeEventListener('abort', kill));
    signal.throwIfAborted();
    errors = errors.trim().replaceAll('\n', '; ');
    if (code !== 0)
      throw new Error(errors || `the step "${script}" ${code === null ? 'was killed' : `exited with code ${code}`}`);
    return { numbers: output.trim().split(/\s+/).map(Number), errors };
  }
}
