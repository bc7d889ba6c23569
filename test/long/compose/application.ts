import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { attempt, type CommandResult, run } from '../../system/support/command.ts';
import { httpGet } from '../../system/support/http-get.ts';
import { until } from '../../system/support/waiting.ts';
import type { Orchestrator, Project, UpOptions } from './orchestrators.ts';
import { toolImage } from './tool-image.ts';

/** Services merge `*tiny`, `*web` to serve port 80, or `*bare` to have no restart policy. */
const anchors = `x-bare: &bare {image: "${toolImage}", stop_grace_period: 1s, command: [sleep, "9999"]}
x-tiny: &tiny {<<: *bare, restart: unless-stopped}
x-web: &web {<<: *tiny, command: [httpd, -f, -p, "80", -h, /www]}`;

interface ApplicationOptions {
  readonly name: string;
  /** Empty. Services record their events in its subdirectory `out`. */
  readonly directory: string;
  /** Free ports, which the file finds in `PORT`, `PORT2` and `PORT3`. */
  readonly ports: readonly number[];
}

/** One case's application under one orchestrator, and what has been observed of it. `Name` names the observations. */
export class Application<Name extends string = string> implements AsyncDisposable {
  readonly name: string;
  readonly directory: string;
  /** The environment of the commands. The file finds the application's name in `APP`. */
  readonly variables: Record<string, string>;
  readonly observed: Map<string, string> = new Map();
  /** The output of all commands that changed the application. */
  transcript = '';
  readonly #orchestrator: Orchestrator;

  constructor(orchestrator: Orchestrator, { directory, name, ports }: ApplicationOptions) {
    this.#orchestrator = orchestrator;
    this.name = name;
    this.directory = directory;
    const [PORT = '', PORT2 = '', PORT3 = ''] = ports.map(String);
    this.variables = { APP: name, PORT, PORT2, PORT3 };
    chmodSync(directory, 0o755);
    mkdirSync(this.path('out'));
    chmodSync(this.path('out'), 0o777);
  }

  path(file: string): string {
    return join(this.directory, file);
  }

  /** Writes into the existing file, if there is one, so that a bind mount shows the change. */
  write(file: string, text = '', mode = 0o644): void {
    mkdirSync(dirname(this.path(file)), { recursive: true });
    writeFileSync(this.path(file), text);
    chmodSync(this.path(file), mode);
  }

  compose(text: string): void {
    this.write('compose.yaml', anchors + text);
  }

  edit(old: string | RegExp, replacement: string): void {
    const text = readFileSync(this.path('compose.yaml'), 'utf8');
    const changed = text.replace(old, () => replacement);
    if (changed === text) throw new Error(`compose.yaml does not have ${old}`);
    this.write('compose.yaml', changed);
  }

  /** The lines of a file in `out`. */
  lines(file: string): readonly string[] {
    const path = this.path(`out/${file}`);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
  }

  /** Builds an image from the tool image, which the file finds in the variable. The context is the project. */
  async image(variable: string, instructions: string): Promise<void> {
    const tag = `${this.name}-${variable.toLowerCase().replaceAll('_', '-')}:1`;
    const input = `FROM ${toolImage}\nLABEL tag=${tag}\n${instructions}\n`;
    const flags = ['--quiet', '--force-rm', '--network', 'none', '--tag', tag, '--file', '-'];
    await run('docker', ['build', ...flags, this.directory], { input });
    this.variables[variable] = tag;
  }

  /** The commands return whether they succeeded. */
  up(options: UpOptions = {}): Promise<boolean> {
    return this.#record('up', this.#orchestrator.up(this.#project, options));
  }

  /** An `up` on which the rest of the case depends. */
  async start(options: UpOptions = {}): Promise<void> {
    if (!(await this.up(options))) throw new Error('the application did not start');
  }

  restart(...services: readonly string[]): Promise<boolean> {
    return this.#record('restart', this.#orchestrator.restart(this.#project, services));
  }

  scale(assignment: string): Promise<boolean> {
    return this.#record('scale', this.#orchestrator.scale(this.#project, assignment));
  }

  down(...flags: readonly string[]): Promise<boolean> {
    return this.#record('down', this.#orchestrator.down(this.#project, flags));
  }

  async logs(service: string): Promise<string> {
    const { stderr, stdout } = await this.#orchestrator.logs(this.#project, service);
    return stdout + stderr;
  }

  /** The IDs of the running containers of a service. */
  async containers(service: string): Promise<readonly string[]> {
    const labels = this.#orchestrator.labelsOf(this.#project, service).map((label) => `--filter=label=${label}`);
    const ids = await run('docker', ['ps', '--quiet', '--filter=status=running', ...labels]);
    return ids.split('\n').filter(Boolean);
  }

  /** The output of a shell command in a container of the service; undefined if it fails, or if none runs. */
  async run(service: string, script: string): Promise<string | undefined> {
    const [id] = await this.containers(service);
    return id === undefined ? undefined : await runIn(id, script);
  }

  async runInAll(service: string, script: string): Promise<readonly (string | undefined)[]> {
    return await Promise.all((await this.containers(service)).map((id) => runIn(id, script)));
  }

  async succeeds(service: string, script: string): Promise<boolean> {
    return (await this.run(service, script)) !== undefined;
  }

  /** Repeats a command on which the rest of the case depends until it succeeds. Returns its output. */
  async ensure(service: string, script: string): Promise<string> {
    const poll = () => this.run(service, script);
    const what = `\`${script}\` succeeds in ${service}`;
    return (await until({ what, withinMs: 90_000, poll, condition: (output) => output !== undefined })) ?? '';
  }

  reaches(service: string, host: string): Promise<boolean> {
    return this.succeeds(service, fetching(host));
  }

  /** The page at a published port of this machine; undefined if there is none. */
  async page(port = 'PORT', address = '127.0.0.1'): Promise<string | undefined> {
    const response = await httpGet(`http://${address}:${this.variables[port]}/`).catch(() => undefined);
    return response?.status === 200 ? response.body.trim() : undefined;
  }

  /** Waits for the page. */
  async servedPage(port = 'PORT'): Promise<string | undefined> {
    let page: string | undefined;
    await comesTrue(async () => {
      page = await this.page(port);
      return page !== undefined;
    });
    return page;
  }

  see(name: Name, value: string | number | boolean | undefined): void {
    const text = typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value ?? '(failed)');
    this.observed.set(name, text.replaceAll(this.name, 'APP').replaceAll(/\s+/g, ' ').trim());
  }

  /** Observes the output of each command in a running service. */
  async probe(service: string, scripts: Partial<Record<Name, string>>): Promise<void> {
    await this.ensure(service, 'true');
    for (const [name, script] of Object.entries(scripts)) this.see(name as Name, await this.run(service, `${script}`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#orchestrator.remove(this.#project);
  }

  get #project(): Project {
    return { name: this.name, cwd: this.directory, env: this.variables, timeoutMs: 300_000 };
  }

  async #record(action: string, command: Promise<CommandResult>): Promise<boolean> {
    const { code, stderr, stdout } = await command;
    this.transcript += `--- ${action}, exit code ${code}\n${stdout}${stderr}`;
    return code === 0;
  }
}

async function runIn(container: string, script: string): Promise<string | undefined> {
  const { code, stdout } = await attempt('docker', ['exec', container, 'sh', '-c', script], { timeoutMs: 40_000 });
  return code === 0 ? stdout.trim() : undefined;
}

/** Waits for a state that one orchestrator may never reach. */
export function comesTrue(holds: () => boolean | Promise<boolean>, withinMs = 30_000): Promise<boolean> {
  return untilTrue(holds, withinMs).then(
    () => true,
    () => false,
  );
}

/** Waits for a state on which the rest of the case depends. */
export async function untilTrue(holds: () => boolean | Promise<boolean>, withinMs = 120_000): Promise<void> {
  await until({ what: String(holds), withinMs, poll: holds, condition: Boolean });
}

export function fetching(host: string): string {
  return `timeout 5 wget -qO- http://${host}`;
}

/** A command that prints whether the given one succeeds. */
export function whether(script: string): string {
  return `if (${script}) >/dev/null 2>&1; then echo yes; else echo no; fi`;
}

/** A command that prints the value of a JavaScript expression, or the code of its error. It must have no `'`. */
export function evaluating(expression: string): string {
  return `node -e '(async () => ${expression})().catch((error) => error.code).then((value) => { console.log(String(value)); process.exit(); })'`;
}
