import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../system/support/cluster.ts';
import { root, run } from '../system/support/command.ts';

/** A cgroup with the largest CPU weight. A nice value would not count against the hosts' cgroups, and is inherited. */
const hardware = existsSync('/sys/fs/cgroup/cgroup.controllers')
  ? { cgroup: '/sys/fs/cgroup/berth-game-day', file: 'cpu.weight', weight: '10000' }
  : { cgroup: '/sys/fs/cgroup/cpu/berth-game-day', file: 'cpu.shares', weight: '262144' };

/** A cluster that takes no command after an abort, so that an event in progress cannot start a host again. */
export class GameDayCluster extends Cluster {
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal) {
    super();
    this.#signal = signal;
  }

  override async berth(...args: readonly string[]): Promise<string> {
    this.#signal.throwIfAborted();
    return await super.berth(...args);
  }

  /**
   * `berth dev ARGS` for a change of the power or the links, which must not wait for a busy cluster. The processes that
   * it starts move to the cgroups of their hosts, and so have their usual priority.
   */
  async changeHardware(...args: readonly string[]): Promise<void> {
    this.#signal.throwIfAborted();
    mkdirSync(hardware.cgroup, { recursive: true });
    writeFileSync(join(hardware.cgroup, hardware.file), hardware.weight);
    const enter = ['-ec', 'echo $$ >"$0/cgroup.procs"; exec "$@"', hardware.cgroup];
    await run('sh', [...enter, join(root, 'berth'), 'dev', ...args], { env: this.environment });
  }

  /** Unlike `down`, it works after an abort. */
  async remove(): Promise<void> {
    await new Cluster().down();
    if (existsSync(hardware.cgroup)) rmdirSync(hardware.cgroup);
  }
}
