import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import type { ClusterPlan, HostPlan } from '../../../packages/cli/src/dev/cluster-plan.ts';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import type { Fleet } from '../../../packages/cli/src/dev/fleet.ts';
import { freeNetworks } from '../../../packages/cli/src/dev/free-networks.ts';
import { isolatedFleet } from '../../../packages/cli/src/dev/isolated/isolated-fleet.ts';
import { footprintOf } from '../../../packages/cli/src/dev/machine-footprint.ts';
import { root, run } from './command.ts';
import { runOnHost } from './host-shell.ts';

/** The data directory of the services. Every machine mounts its own directory here. */
const dataDirectory = '/var/lib/berth';
/** On each machine, this is `projects` on its disk. Paths outside `/var/lib` are shared by all machines. */
const projectsDirectory = '/var/lib/projects';
const ownDirectories = ['data', 'root', 'projects'];
const systemctlStub = `${root}packages/cli/test/systemctl-stand-in.sh`;

export interface MachineOptions {
  /** The `berth` command; by default that of this checkout. */
  readonly program?: string;
  /** Makes each disk a file system of this size, which a test may fill. Docker's files are not on it. */
  readonly diskMiB?: number;
}

/**
 * Freshly installed hosts with an operating system, a Docker Engine and the `berth` command. Each has its own
 * namespaces, network and disk, and a stub for systemd.
 */
export class BareMachines implements AsyncDisposable {
  readonly #plan: ClusterPlan;
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'berth-machines-'));
  readonly #fleet: Fleet;
  readonly #options: MachineOptions;
  readonly #mounts: AsyncDisposableStack = new AsyncDisposableStack();

  /** The names and addresses are numbered from `first`. */
  constructor(count: number, first = 1, options: MachineOptions = {}) {
    this.#options = options;
    const { hosts: network, podCidr, serviceCidr } = freeNetworks();
    const hosts = Array.from({ length: count }, (_, index): HostPlan => {
      return {
        name: `machine-${index + first}`,
        role: 'node',
        dataCenter: 1,
        address: `${network}.1.${index + first}0`,
      };
    });
    this.#plan = { isolated: true, dataCenters: 1, hosts, network, podCidr, serviceCidr };
    this.#fleet = isolatedFleet(this.#plan, devDirectory(join(this.#directory, 'dev')), realWorld);
  }

  get addresses(): readonly string[] {
    return this.#plan.hosts.map(({ address }) => address);
  }

  async boot(): Promise<void> {
    await this.#fleet.claim();
    for (const { name } of this.#plan.hosts) await this.#makeDisk(this.diskOf(name));
    await this.#fleet.prepare({ run: (_title, work) => work(() => undefined) });
    for (const { name } of this.#plan.hosts) await this.#installSystem(name);
  }

  /** Cuts the power of a machine, and erases all its data. A new machine with the same name and address boots. */
  async replace(name: string): Promise<void> {
    for (const host of this.#plan.hosts.filter((each) => each.name === name)) {
      await this.#fleet.kill(host);
      rmSync(join(footprintOf(this.#plan).diskDirectory, name), { recursive: true });
      for (const path of ['etc', ...ownDirectories]) rmSync(join(this.diskOf(name), path), { recursive: true });
      for (const path of ownDirectories) mkdirSync(join(this.diskOf(name), path));
      await this.#fleet.boot(host);
    }
    await this.#installSystem(name);
  }

  /** Cuts the power of a machine, boots it, and starts its services. */
  async powerCycle(name: string): Promise<void> {
    for (const host of this.#plan.hosts.filter((each) => each.name === name)) {
      await this.#fleet.kill(host);
      await this.#fleet.boot(host);
    }
    await this.#mountDisk(name);
    await this.shell(
      name,
      'for unit in $(ls $UNIT_DIRECTORY | grep -xE "berth-(server|agent).service"); do systemctl restart $unit; done',
    );
  }

  /** Runs shell commands as root on a machine and returns their output. Throws when they fail. */
  async shell(name: string, commands: string): Promise<string> {
    const disk = this.diskOf(name);
    const env = {
      PATH: `${disk}/bin:${process.env['PATH']}`,
      HOME: `${disk}/root`,
      BERTH_DEV_DIR: `${disk}/no-local-cluster`,
      UNIT_DIRECTORY: '/etc/systemd/system',
      UNIT_STATE: '/run/units',
    };
    return runOnHost(this.#plan, name, { commands: `cd "$HOME"\n${commands}`, env });
  }

  /** Copies a file from one machine to all others, like `scp`. */
  copy(from: string, file: string): void {
    const source = join(this.diskOf(from), 'root', file);
    for (const { name } of this.#plan.hosts)
      if (name !== from && existsSync(source)) cpSync(source, join(this.diskOf(name), 'root', file));
  }

  /** The logs of the services and engines of all machines, or why they cannot be read. */
  async logs(): Promise<string> {
    const print = 'tail -v -n +1 /run/units/*.log /run/host/dockerd.log 2>&1 || true';
    const logs = this.#plan.hosts.map(async ({ name }) => `# ${name}\n${await this.shell(name, print).catch(String)}`);
    return (await Promise.all(logs)).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#fleet.remove({ keepData: false });
    await this.#mounts.disposeAsync();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  /** The directory with a machine's `/etc`, projects, home directory and the data of its services. */
  diskOf(name: string): string {
    return join(this.#directory, name);
  }

  async #makeDisk(disk: string): Promise<void> {
    const { diskMiB, program = `${root}berth` } = this.#options;
    mkdirSync(disk);
    if (diskMiB !== undefined) {
      await run('mkfs.ext4', ['-q', '-m', '0', `${disk}.img`, `${diskMiB}M`]);
      await run('mount', ['-o', 'loop', `${disk}.img`, disk]);
      this.#mounts.defer(async () => void (await run('umount', ['--lazy', disk])));
    }
    for (const made of ['bin', ...ownDirectories]) mkdirSync(join(disk, made));
    cpSync(systemctlStub, join(disk, 'bin/systemctl'));
    writeFileSync(join(disk, 'bin/berth'), `#!/bin/sh\nexec ${program} "$@"\n`, { mode: 0o755 });
  }

  async #installSystem(name: string): Promise<void> {
    await this.shell(name, `cp -a /etc ${this.diskOf(name)}/etc`);
    await this.#mountDisk(name);
  }

  async #mountDisk(name: string): Promise<void> {
    const disk = this.diskOf(name);
    await this.shell(
      name,
      [
        `mount -n --bind ${disk}/etc /etc`,
        `mkdir -p ${dataDirectory} ${projectsDirectory}`,
        `mount -n --bind ${disk}/data ${dataDirectory}`,
        `mount -n --bind ${disk}/projects ${projectsDirectory}`,
        'mkdir -p /run/systemd/system /etc/systemd/system',
        'ln -s /run/host/docker.sock /run/docker.sock',
      ].join('\n'),
    );
  }
}
