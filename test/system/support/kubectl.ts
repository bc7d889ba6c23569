import { type KubectlProgram, kubectlPrograms } from '../../../packages/control-plane/test/http/kubectl.ts';
import { attempt, type CommandResult, RunningCommand, run } from './command.ts';

export { kubectlPrograms };

export interface KubectlSettings {
  readonly program: KubectlProgram;
  readonly kubeconfig: string;
  /** The directory of the discovery cache. */
  readonly cacheDir: string;
  /** Flags before every command, e.g. `--namespace`. */
  readonly flags?: readonly string[];
  /** The program that `kubectl edit` calls with the file to be changed. */
  readonly editor?: string;
}

/** The real kubectl, as a user of the cluster runs it. */
export class Kubectl {
  readonly #settings: KubectlSettings;

  constructor(settings: KubectlSettings) {
    this.#settings = settings;
  }

  /** Returns a new instance with changed settings and additional flags. */
  with(
    changes: Partial<Pick<KubectlSettings, 'program' | 'kubeconfig' | 'editor'>>,
    ...flags: readonly string[]
  ): Kubectl {
    return new Kubectl({ ...this.#settings, ...changes, flags: [...(this.#settings.flags ?? []), ...flags] });
  }

  in(namespace: string): Kubectl {
    return this.with({}, '--namespace', namespace);
  }

  /** Standard output of a command that must succeed. */
  run(...args: readonly string[]): Promise<string> {
    return run(this.#settings.program.path, this.#arguments(args), { env: this.#environment() });
  }

  async json<T>(...args: readonly string[]): Promise<T> {
    return JSON.parse(await this.run(...args, '--output', 'json')) as T;
  }

  attempt(args: readonly string[], input?: string): Promise<CommandResult> {
    const options = { env: this.#environment(), ...(input === undefined ? {} : { input }) };
    return attempt(this.#settings.program.path, this.#arguments(args), options);
  }

  /** Runs a command that must fail, and returns its standard error. */
  async rejected(...args: readonly string[]): Promise<string> {
    const result = await this.attempt(args);
    if (result.code === 0) throw new Error(`kubectl ${args.join(' ')} succeeded unexpectedly:\n${result.stdout}`);
    return result.stderr;
  }

  /** `kubectl COMMAND -f -`, with objects or YAML text. */
  feed(input: string | readonly unknown[], ...args: readonly string[]): Promise<string> {
    const text = typeof input === 'string' ? input : input.map((object) => JSON.stringify(object)).join('\n');
    return run(this.#settings.program.path, this.#arguments([...args, '--filename', '-']), {
      env: this.#environment(),
      input: text,
    });
  }

  apply(...objects: readonly unknown[]): Promise<string> {
    return this.feed(objects, 'apply');
  }

  /** Starts a long-running command, such as `logs --follow`. */
  start(...args: readonly string[]): RunningCommand {
    return new RunningCommand(this.#settings.program.path, this.#arguments(args), { env: this.#environment() });
  }

  #arguments(args: readonly string[]): readonly string[] {
    return [...(this.#settings.flags ?? []), ...args];
  }

  #environment(): Readonly<Record<string, string>> {
    const { kubeconfig, cacheDir, editor } = this.#settings;
    return {
      KUBECONFIG: kubeconfig,
      KUBECACHEDIR: cacheDir,
      ...(editor === undefined ? {} : { KUBE_EDITOR: editor }),
      // The process is short-lived, so Go collects garbage only near the memory limit.
      GOGC: 'off',
      GOMEMLIMIT: '256MiB',
    };
  }
}
