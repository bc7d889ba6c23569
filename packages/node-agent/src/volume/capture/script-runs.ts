import { once } from 'node:events';
import { realWorld } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import { captureScript, type ScriptName, timestampMarginMs } from './capture-scripts.ts';
import type { HostSource } from './host-view.ts';

/** A script that takes longer is killed, and the capture falls back to the live directories. */
const scriptTimeoutMs = 6 * 3_600_000;
const errorLengthMax = 500;

/** Paths are those on the host. */
export interface CopyPlace {
  readonly name: string;
  readonly source: string;
  /** Present if `source` is a host path, not a volume. */
  readonly host?: HostSource;
  /** Receives the copy, under `name`, and the lists of its files. */
  readonly workDirectory: string;
}

export interface Step {
  /** `background` has a low priority. `paused` needs no preceding scan. */
  readonly mode: 'background' | 'urgent' | 'paused';
  readonly signal: AbortSignal;
}

export interface ScriptStreams {
  /** The script reads it from descriptor 4. Each character is one byte, as in the records. */
  readonly input?: string;
  /** Receives each part of the output that ends with a zero byte. */
  readonly onRecord?: (record: string) => void;
  /** Receives the beginning of the error output, whenever it grows. */
  readonly onErrors?: (errors: string) => void;
}

export interface ScriptResult {
  /** The output after the last record. */
  readonly numbers: readonly number[];
  readonly errors: string;
}

/** Rejects unless the script exits with 0. */
export async function runScript(
  commands: Pick<HostCommands, 'startOnHost'>,
  script: ScriptName,
  place: CopyPlace,
  { mode, signal }: Step,
  { input = '', onErrors, onRecord }: ScriptStreams = {},
): Promise<ScriptResult> {
  const { name, source, workDirectory } = place;
  signal.throwIfAborted();
  // The times of files come from the real clock. The formats of `date` differ between GNU and uutils.
  const recent = `@${((realWorld.clock.wallMs() - timestampMarginMs) / 1_000).toFixed(3)}`;
  // The kernel derives the I/O priority from the nice value.
  const child = commands.startOnHost('nice', [
    ...['-n', mode === 'background' ? '10' : '0'],
    ...['unshare', '--mount', '--propagation', 'slave', '--pid', '--fork', '--kill-child'],
    ...['sh', '-c', captureScript(script, place), 'sh', source, name, workDirectory, mode, recent],
  ]);
  let [output, errors] = ['', ''];
  for (const stream of child.stdio) stream?.on('error', () => undefined);
  child.stdin?.end(input, 'latin1');
  child.stdout?.on('data', (bytes: Buffer) => {
    const records = (output + bytes.toString('latin1')).split('\0');
    output = records.pop() ?? '';
    for (const record of records) onRecord?.(record);
  });
  child.stderr?.on('data', (bytes: Buffer) => {
    errors = (errors + bytes.toString()).slice(0, errorLengthMax);
    onErrors?.(errors);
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
