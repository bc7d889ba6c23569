import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { Period } from '../load/requests.ts';
import type { Facts, Outcome } from './checks.ts';
import { announcedTimeMs } from './messages.ts';
import { within } from './site.ts';
import type { Member } from './team.ts';

export interface Result {
  readonly command: string;
  readonly code: number;
  /** Standard output and standard error. */
  readonly output: string;
}

/** A command that takes longer is terminated, and has the exit code 124. */
const commandSecondsMax = 400;

/** The command as a person runs it. Any question gets the answer no. */
export function onTerminal(command: string): string {
  return `script --quiet --return --command 'stty columns 120; TERM=xterm ${command}' /dev/null <<<n`;
}

/** Types commands in the clone of a member, and keeps what the checks need to know about them. */
export class Operator {
  readonly outcomes: Outcome[] = [];
  /** In milliseconds since 1970. */
  readonly setAside: Period[] = [];
  readonly #administrator: Member;
  readonly #transcript: string;
  readonly #signal: AbortSignal;

  /** The administrator types the commands that name no member. */
  constructor(administrator: Member, transcript: string, signal: AbortSignal) {
    this.#administrator = administrator;
    this.#transcript = transcript;
    this.#signal = signal;
  }

  note(text: string): void {
    appendFileSync(this.#transcript, `${text}\n`);
  }

  async attempt(command: string, member: Member = this.#administrator): Promise<Result> {
    this.#signal.throwIfAborted();
    this.note(`${new Date().toISOString().slice(11, 19)} ${member.name}$ ${command}`);
    const printed = await member.shell(`export DOCKER_BUILDKIT=0; set +e
      timeout --foreground ${commandSecondsMax} ${command} 2>&1; printf '%4d' $?`);
    const [output, code] = [stripVTControlCharacters(printed.slice(0, -4)), Number(printed.slice(-4))];
    this.note(`${output}[exit code ${code}]`);
    return { command, code, output };
  }

  /** Throws unless the command succeeds. */
  async run(command: string, member?: Member): Promise<Result> {
    const result = await this.attempt(command, member);
    if (result.code === 0) return result;
    throw new Error(`${command} exited with ${result.code}:\n${result.output.split('\n').slice(-6).join('\n')}`);
  }

  /** Reads what the command says before it asks for confirmation. `proceed` then gets the confirmed command. */
  async confirm(
    command: string,
    proceed: (confirmed: string) => Promise<Result> = (confirmed) => this.run(confirmed),
  ): Promise<Result> {
    const question = await this.attempt(command);
    if (question.code === 0) return question;
    const result = await proceed(`${command} --yes`);
    const startMs = announcedTimeMs(question.output);
    if (startMs !== undefined) this.setAside.push({ startMs, endMs: Date.now() });
    return result;
  }

  /** Kills the command and its SSH connections as soon as `isTime` holds. Throws if the command has ended before. */
  async interrupt(command: string, member: Member, isTime: () => Promise<boolean> | boolean): Promise<Result> {
    const file = join(member.laptop.home, 'command.pid');
    rmSync(file, { force: true });
    let hasEnded = false;
    const running = this.attempt(`setsid --wait sh -c 'echo $$ >${file}; exec ${command}'`, member).finally(() => {
      hasEnded = true;
    });
    const isDue = async () => hasEnded || (existsSync(file) && (await isTime())) || undefined;
    await within(1_000 * commandSecondsMax, this.#signal, isDue, 50);
    if (hasEnded) throw new Error(`${command} has ended before the laptop closed:\n${(await running).output}`);
    process.kill(-Number(readFileSync(file, 'utf8')), 'SIGKILL');
    return { ...(await running), command };
  }

  compare({ command, code }: Result, promised: Facts, observed: Facts): void {
    this.outcomes.push({ command, code, promised, observed });
  }
}
