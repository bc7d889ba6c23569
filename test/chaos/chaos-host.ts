import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostNamed } from '../../packages/cli/src/dev/cluster-plan.ts';
import { devDirectory, readState } from '../../packages/cli/src/dev/cluster-state.ts';
import { footprintOf } from '../../packages/cli/src/dev/machine-footprint.ts';
import { processArguments } from '../../packages/cli/src/dev/process-arguments.ts';
import { isAlive, signal } from '../../packages/cli/src/machine/launched-process.ts';
import { defaultRuntimeDir } from '../../packages/node-agent/src/agent-flags.ts';
import type { Cluster, Host } from '../system/support/cluster.ts';
import { root, run } from '../system/support/command.ts';
import type { Docker } from '../system/support/docker.ts';
import { runOnHost } from '../system/support/host-shell.ts';
import { copyTestImages } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';

const waitTimeoutMs = 120_000;

/** The settings in `/etc/docker/daemon.json` that the chaos test changes. */
export interface EngineSettings {
  readonly 'live-restore'?: boolean;
  readonly 'storage-driver'?: string;
  readonly 'log-driver'?: string;
  readonly 'log-opts'?: Readonly<Record<string, string>>;
}

export type Signal = 'SIGTERM' | 'SIGKILL';

/** Returns a bash command that signals a process and waits until it has exited. */
function killAndWait(pid: string, signal: Signal): string {
  const isThere = `[ -e /proc/${pid} ] && ! grep -q '^State:.Z' /proc/${pid}/status`;
  return `kill -${signal} ${pid}; while ${isThere}; do sleep 0.05; done`;
}

/** A host with its own engine and agent, and the operations that an administrator performs on it. */
export class ChaosHost {
  readonly name: string;
  readonly isNode: boolean;
  readonly #cluster: Cluster;
  /** The directory with the binaries of the installed Docker version; undefined for this machine's own version. */
  engineDirectory: string | undefined;
  settings: EngineSettings = {};
  /** The PID of an earlier agent version, which `berth dev` did not start. */
  #earlierPid: string | undefined;
  /** The checkout of the Berth version that is installed on this host. */
  checkout: string = root;

  constructor(cluster: Cluster, { name, role }: Host) {
    this.#cluster = cluster;
    this.name = name;
    this.isNode = role === 'node';
  }

  /** Runs shell commands as root on the host. */
  shell(commands: string): Promise<string> {
    return runOnHost(this.#cluster.plan, this.name, { commands, env: this.#env });
  }

  /** The common prefix of all pod addresses in the cluster. */
  get podPrefix(): string {
    return this.#cluster.plan.podCidr.split('.').slice(0, 2).join('.');
  }

  /** The directories in which the agent keeps pod files. */
  get directories(): readonly string[] {
    const dataDir = devDirectory(this.#cluster.directory).dataOf(this.name);
    return [dataDir, defaultRuntimeDir(this.name, dataDir)];
  }

  get engine(): Docker {
    return this.#cluster.engineOf(this.name);
  }

  /** Stops the engine, then starts the currently installed version with the current settings. */
  async restartEngine(signal: Signal = 'SIGTERM'): Promise<void> {
    this.#writeSettings();
    const commands = `
      pid=$(cat /run/docker.pid)
      mapfile -d '' -t line < /proc/$pid/cmdline
      ${killAndWait('$pid', signal)}
      rm -f /run/docker.pid
      setsid "\${line[@]}" < /dev/null >> /run/host/dockerd.log 2>&1 &`;
    await this.shell(commands);
    await this.#untilEngineAnswers();
  }

  /** Switches the storage driver. The engine loses its images and containers, so the images are loaded again. */
  async changeStorage(driver: string | undefined): Promise<void> {
    const { 'storage-driver': _before, 'live-restore': _runsOn, ...others } = this.settings;
    this.settings = driver === undefined ? others : { ...others, 'storage-driver': driver };
    await this.restartEngine();
    await this.loadImages();
  }

  loadImages(): Promise<void> {
    return copyTestImages([this.#cluster.engineSocket(this.name)]);
  }

  /** Power-cycles the host. Only its disk is preserved, and it starts the current agent version. */
  async reboot(): Promise<void> {
    await this.#cluster.dev('kill', this.name);
    this.checkout = root;
    this.#earlierPid = undefined;
    await run(join(root, 'berth'), ['dev', 'start', this.name], {
      env: { ...this.#cluster.environment, ...this.#env },
    });
  }

  /** Stops the Berth process and starts the currently installed version. */
  async restartBerth(name: Signal): Promise<void> {
    if (this.#earlierPid === undefined) await this.#stopBerth(name);
    else await this.shell(killAndWait(this.#earlierPid, name));
    this.#earlierPid = undefined;
    if (this.checkout === root) await this.#cluster.start(this.name);
    else this.#earlierPid = await this.#startEarlier();
  }

  async #stopBerth(name: Signal): Promise<void> {
    const process = readState(devDirectory(this.#cluster.directory))?.processes[this.name];
    if (process === undefined) throw new Error(`${this.name} has no Berth process`);
    signal(process, name);
    await until({
      what: `the Berth process on ${this.name} exits`,
      withinMs: waitTimeoutMs,
      poll: () => isAlive(process),
      condition: (alive) => !alive,
    });
  }

  /**
   * Starts the agent of another checkout with the flags that it supports. Returns its PID on the host once it has a
   * session with a server.
   */
  async #startEarlier(): Promise<string> {
    const { directory, plan } = this.#cluster;
    const { dataOf, logOf } = devDirectory(directory);
    const files = { dataDir: dataOf(this.name), engineSocket: '/run/host/docker.sock' };
    const [role = '', ...flags] = processArguments(plan, hostNamed(plan, this.name), files, undefined);
    const program = join(this.checkout, 'berth');
    const usage = await run(program, [role, '--help']);
    const known = flags.filter((_, index) => usage.includes(`${flags[index - (index % 2)]} `));
    const start = [program, role, ...known].map((word) => `'${word}'`).join(' ');
    const log = logOf(this.name);
    const loggedBytes = statSync(log).size;
    const pid = await this.shell(`setsid ${start} < /dev/null >> '${log}' 2>&1 & echo $!`);
    await until({
      what: `the earlier agent on ${this.name} has a session`,
      withinMs: waitTimeoutMs,
      poll: () => readFileSync(log).subarray(loggedBytes).toString(),
      condition: (logged) => logged.includes('session opened'),
    });
    return pid.trim();
  }

  get #env(): Readonly<Record<string, string>> {
    const usual = process.env['PATH'] ?? '';
    return { PATH: this.engineDirectory === undefined ? usual : `${this.engineDirectory}:${usual}` };
  }

  #writeSettings(): void {
    const file = join(footprintOf(this.#cluster.plan).diskDirectory, this.name, 'etc-docker/daemon.json');
    writeFileSync(file, JSON.stringify(this.settings));
  }

  async #untilEngineAnswers(): Promise<void> {
    await until({
      what: `the engine of ${this.name} answers`,
      withinMs: waitTimeoutMs,
      poll: () => this.engine.run('ps'),
      condition: () => true,
    });
  }
}
