import { isDeepStrictEqual } from 'node:util';
import type { EngineInfo } from '../engine/engine.ts';

export interface EngineReading extends EngineInfo {
  /** Where the engine keeps images. */
  readonly imageDirectory: string;
}

/** The facts that components read each time they need them. A change of any other fact restarts the agent. */
const changeable = [
  'version',
  'engineId',
  'operatingSystem',
  'kernelVersion',
  'runtimes',
  'recursiveReadOnlyRuntimes',
  'cdiDevices',
] as const;

export type FixedEngineFacts = Omit<EngineReading, (typeof changeable)[number]>;

/** The memory of a virtual machine with a balloon driver changes in small steps, which must not restart the agent. */
const memoryChangeShareMin = 0.1;

/** The one source of what the agent knows about its engine, which may be reconfigured or replaced while the agent runs. */
export class EngineFacts {
  /** Components may keep these: they hold until `outdated` resolves. */
  readonly fixed: FixedEngineFacts;
  readonly #read: () => Promise<EngineReading>;
  readonly #outdated = Promise.withResolvers<string>();
  #current: EngineReading;

  constructor(first: EngineReading, read: () => Promise<EngineReading>) {
    this.fixed = first;
    this.#current = first;
    this.#read = read;
  }

  /** From the last reading. */
  get current(): EngineReading {
    return this.#current;
  }

  /** Resolves with a description of the change when a fixed fact no longer holds. */
  get outdated(): Promise<string> {
    return this.#outdated.promise;
  }

  /** Rejects if the engine does not respond. */
  async refresh(): Promise<EngineReading> {
    const reading = await this.#read();
    this.#current = reading;
    const changes = changesOf(this.fixed, reading);
    if (changes.length > 0) this.#outdated.resolve(changes.join(', '));
    return reading;
  }
}

function changesOf(before: FixedEngineFacts, after: FixedEngineFacts): readonly string[] {
  const names = Object.keys({ ...before, ...after }).filter((name) => !changeable.some((each) => each === name));
  const hasChanged = (name: keyof FixedEngineFacts): boolean =>
    name === 'memoryBytes'
      ? Math.abs(after[name] - before[name]) > before[name] * memoryChangeShareMin
      : !isDeepStrictEqual(before[name], after[name]);
  return (names as (keyof FixedEngineFacts)[])
    .filter(hasChanged)
    .map((name) => `${name} from ${JSON.stringify(before[name] ?? '')} to ${JSON.stringify(after[name] ?? '')}`);
}
