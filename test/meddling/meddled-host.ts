import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hostNamed } from '../../packages/cli/src/dev/cluster-plan.ts';
import { devFolder, readState } from '../../packages/cli/src/dev/cluster-state.ts';
import { isAlive, signal } from '../../packages/cli/src/dev/launched-process.ts';
import { footprintOf } from '../../packages/cli/src/dev/machine-footprint.ts';
import { processArguments } from '../../packages/cli/src/dev/process-arguments.ts';
import { defaultRuntimeDir } from '../../packages/node-agent/src/agent-flags.ts';
import type { Cluster, Host } from '../system/support/cluster.ts';
import { root, run } from '../system/support/command.ts';
import type { Docker } from '../system/support/docker.ts';
import { typeOnHost } from '../system/support/host-shell.ts';
import { copyTestImages } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';

const patienceMs = 120_000;

/** `/etc/docker/daemon.json`, the part that is changed here. */
export interface EngineSettings {
  readonly 'live-restore'?: boolean;
  readonly 'storage-driver'?: string;
  readonly 'log-driver'?: string;
  readonly 'log-opts'?: Readonly<Record<string, string>>;
}

export type Signal = 'SIGTERM' | 'SIGKILL';

/** Ends a process and waits until it is gone, for bash. */
function endOf(pid: string, signal: Signal): string {
  const isThere = `[ -e /proc/${pid} ] && ! grep -q '^State:.Z' /proc/${pid}/status`;
  return `kill -${signal} ${pid}; while ${isThere}; do sleep 0.05; done`;
}

/** A host with an engine and an agent of its own, as the person sees it who looks after it. */
export class MeddledHost {
  readonly name: string;
  readonly isNode: boolean;
  readonly #cluster: Cluster;
  /** Folder with the programs of the engine that is installed here; undefined for this machine's own. */
  engineFolder: string | undefined;
  settings: EngineSettings = {};
  /** Of an agent that `berth dev` has not started. */
  #earlierPid: string | undefined;
  /** Where the Berth comes from that is installed here. */
  checkout: string = root;

  constructor(cluster: Cluster, { name, role }: Host) {
    this.#cluster = cluster;
    this.name = name;
    this.isNode = role === 'node';
  }

  /** What somebody types on it as root. */
  type(commands: string): Promise<string> {
    return typeOnHost(this.#cluster.plan, this.name, { commands, env: this.#env });
  }

  /** What the addresses of all pods of the cluster begin with. */
  get podPrefix(): string {
    return this.#cluster.plan.podCidr.split('.').slice(0, 2).join('.');
  }

  /** In which its agent keeps the files of pods. */
  get folders(): readonly string[] {
    const dataDir = devFolder(this.#cluster.folder).dataOf(this.name);
    return [dataDir, defaultRuntimeDir(this.name, dataDir)];
  }

  get engine(): Docker {
    return this.#cluster.engineOf(this.name);
  }

  /** Ends the engine with all that belongs to it, and starts the one that is installed now, with the settings as they are now. */
  async restartEngine(signal: Signal = 'SIGTERM'): Promise<void> {
    this.#writeSettings();
    const commands = `
      pid=$(cat /run/docker.pid)
      mapfile -d '' -t line < /proc/$pid/cmdline
      ${endOf('$pid', signal)}
      rm -f /run/docker.pid
      setsid "\${line[@]}" < /dev/null >> /run/host/dockerd.log 2>&1 &`;
    await this.type(commands);
    await this.#untilEngineAnswers();
  }

  /** Another place for images and containers: the engine forgets what it had, and whoever looks after it brings the images back. */
  async changeStorage(driver: string | undefined): Promise<void> {
    const { 'storage-driver': _before, 'live-restore': _runsOn, ...others } = this.settings;
    this.settings = driver === undefined ? others : { ...others, 'storage-driver': driver };
    await this.restartEngine();
    await this.bringImages();
  }

  bringImages(): Promise<void> {
    return copyTestImages([this.#cluster.engineSocket(this.name)]);
  }

  /** Power off and on: only its disk is as it was. It comes back with today's agent. */
  async reboot(): Promise<void> {
    await this.#cluster.dev('kill', this.name);
    this.checkout = root;
    this.#earlierPid = undefined;
    await run(join(root, 'berth'), ['dev', 'start', this.name], {
      env: { ...this.#cluster.environment, ...this.#env },
    });
  }

  /** Ends the process of Berth and starts the one that is installed now. */
  async restartBerth(name: Signal): Promise<void> {
    if (this.#earlierPid === undefined) await this.#endBerth(name);
    else await this.type(endOf(this.#earlierPid, name));
    this.#earlierPid = undefined;
    if (this.checkout === root) await this.#cluster.start(this.name);
    else this.#earlierPid = await this.#startEarlier();
  }

  async #endBerth(name: Signal): Promise<void> {
    const process = readState(devFolder(this.#cluster.folder))?.processes[this.name];
    if (process === undefined) throw new Error(`${this.name} has no process of Berth`);
    signal(process, name);
    await until({
      what: `the process of Berth on ${this.name} ends`,
      withinMs: patienceMs,
      look: () => isAlive(process),
      isSo: (alive) => !alive,
    });
  }

  /** The agent of another checkout, with those of today's flags that it knows; its pid on the host, once a server has let it in. */
  async #startEarlier(): Promise<string> {
    const { folder, plan } = this.#cluster;
    const { dataOf, logOf } = devFolder(folder);
    const files = { dataDir: dataOf(this.name), engineSocket: '/run/host/docker.sock' };
    const [role = '', ...flags] = processArguments(plan, hostNamed(plan, this.name), files, undefined);
    const program = join(this.checkout, 'berth');
    const usage = await run(program, [role, '--help']);
    const known = flags.filter((_, index) => usage.includes(`${flags[index - (index % 2)]} `));
    const start = [program, role, ...known].map((word) => `'${word}'`).join(' ');
    const log = logOf(this.name);
    const loggedBytes = statSync(log).size;
    const pid = await this.type(`setsid ${start} < /dev/null >> '${log}' 2>&1 & echo $!`);
    await until({
      what: `the earlier agent on ${this.name} has a session`,
      withinMs: patienceMs,
      look: () => readFileSync(log).subarray(loggedBytes).toString(),
      isSo: (logged) => logged.includes('session opened'),
    });
    return pid.trim();
  }

  get #env(): Readonly<Record<string, string>> {
    const usual = process.env['PATH'] ?? '';
    return { PATH: this.engineFolder === undefined ? usual : `${this.engineFolder}:${usual}` };
  }

  #writeSettings(): void {
    const file = join(footprintOf(this.#cluster.plan).diskFolder, this.name, 'etc-docker/daemon.json');
    writeFileSync(file, JSON.stringify(this.settings));
  }

  async #untilEngineAnswers(): Promise<void> {
    await until({
      what: `the engine of ${this.name} answers`,
      withinMs: patienceMs,
      look: () => this.engine.run('ps'),
      isSo: () => true,
    });
  }
}
