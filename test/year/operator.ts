import { appendFileSync } from 'node:fs';
import type { Period } from '../load/requests.ts';
import { type BareMachines, projectsDirectory } from '../system/support/bare-machines.ts';
import type { Laptop } from '../system/support/laptop.ts';
import type { Facts, Outcome } from './checks.ts';
import { announcedTimeMs } from './messages.ts';

export interface Result {
  readonly command: string;
  readonly code: number;
  /** Standard output and standard error. */
  readonly output: string;
}

/** A command that takes longer is terminated, and has the exit code 124. */
const commandSecondsMax = 400;

/** Types commands as root in the project directory, and keeps what the checks need to know about them. */
export class Operator {
  readonly outcomes: Outcome[] = [];
  /** In milliseconds since 1970. */
  readonly setAside: Period[] = [];
  readonly #machines: BareMachines;
  readonly #transcript: string;
  readonly #signal: AbortSignal;

  constructor(machines: BareMachines, transcript: string, signal: AbortSignal) {
    this.#machines = machines;
    this.#transcript = transcript;
    this.#signal = signal;
  }

  note(text: string): void {
    appendFileSync(this.#transcript, `${text}\n`);
  }

  async attempt(command: string, machine: string | Laptop = 'machine-1'): Promise<Result> {
    this.#signal.throwIfAborted();
    this.note(
      `${new Date().toISOString().slice(11, 19)} ${typeof machine === 'string' ? machine : 'laptop'}$ ${command}`,
    );
    const script = `export DOCKER_BUILDKIT=0 NO_COLOR=1; set +e
      timeout --foreground ${commandSecondsMax} ${command} 2>&1; printf '%4d' $?`;
    const printed = await (typeof machine === 'string'
      ? this.#machines.shell(machine, `cd ${projectsDirectory}; ${script}`)
      : machine.shell(script));
    const [output, code] = [printed.slice(0, -4), Number(printed.slice(-4))];
    this.note(`${output}[exit code ${code}]`);
    return { command, code, output };
  }

  /** Throws unless the command succeeds. */
  async run(command: string, machine?: string | Laptop): Promise<Result> {
    const result = await this.attempt(command, machine);
    if (result.code === 0) return result;
    throw new Error(`${command} exited with ${result.code}:\n${result.output.split('\n').slice(-6).join('\n')}`);
  }

  /** Reads what the command says before it asks for confirmation, and then confirms it. */
  async confirm(command: string, machine?: string | Laptop): Promise<Result> {
    const question = await this.attempt(command, machine);
    if (question.code === 0) return question;
    const result = await this.run(`${command} --yes`, machine);
    const startMs = announcedTimeMs(question.output);
    if (startMs !== undefined) this.setAside.push({ startMs, endMs: Date.now() });
    return result;
  }

  compare({ command, code }: Result, promised: Facts, observed: Facts): void {
    this.outcomes.push({ command, code, promised, observed });
  }
}
