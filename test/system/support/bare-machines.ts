import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import type { ClusterPlan, HostPlan } from '../../../packages/cli/src/dev/cluster-plan.ts';
import { devFolder } from '../../../packages/cli/src/dev/cluster-state.ts';
import type { Fleet } from '../../../packages/cli/src/dev/fleet.ts';
import { freeNetworks } from '../../../packages/cli/src/dev/free-networks.ts';
import { isolatedFleet } from '../../../packages/cli/src/dev/isolated/isolated-fleet.ts';
import { root } from './command.ts';
import { typeOnHost } from './host-shell.ts';

/** Where services keep their data; every machine gets one of its own there. */
const dataFolder = '/var/lib/berth';
const standIn = `${root}packages/cli/test/systemctl-stand-in.sh`;

/**
 * Hosts as somebody finds them who has just installed an operating system, a Docker Engine and the `berth` command: each with namespaces, network and disk of its own, and with a
 * stand-in for systemd.
 */
export class BareMachines implements AsyncDisposable {
  readonly #plan: ClusterPlan;
  readonly #folder: string = mkdtempSync(join(tmpdir(), 'berth-machines-'));
  readonly #fleet: Fleet;

  constructor(count: number) {
    const { hosts: network, podCidr, serviceCidr } = freeNetworks();
    const hosts = Array.from({ length: count }, (_, index): HostPlan => {
      return { name: `machine-${index + 1}`, role: 'node', dataCenter: 1, address: `${network}.1.${index + 1}0` };
    });
    this.#plan = { isolated: true, dataCenters: 1, hosts, network, podCidr, serviceCidr };
    this.#fleet = isolatedFleet(this.#plan, devFolder(join(this.#folder, 'dev')), realWorld);
  }

  get addresses(): readonly string[] {
    return this.#plan.hosts.map(({ address }) => address);
  }

  async boot(): Promise<void> {
    await this.#fleet.claim();
    await this.#fleet.prepare({ run: (_title, work) => work(() => undefined) });
    for (const { name } of this.#plan.hosts) {
      const disk = this.#home(name);
      for (const made of ['data', 'bin', 'root']) mkdirSync(join(disk, made), { recursive: true });
      cpSync(standIn, join(disk, 'bin/systemctl'));
      writeFileSync(join(disk, 'bin/berth'), `#!/bin/sh\nexec ${root}berth "$@"\n`, { mode: 0o755 });
      await this.type(
        name,
        [
          `cp -a /etc ${disk}/etc`,
          `mount -n --bind ${disk}/etc /etc`,
          `mkdir -p ${dataFolder}`,
          `mount -n --bind ${disk}/data ${dataFolder}`,
          'mkdir -p /run/systemd/system /etc/systemd/system',
          'ln -s /run/host/docker.sock /run/docker.sock',
        ].join('\n'),
      );
    }
  }

  /** What somebody types as root on a machine; what it says. Throws when it fails. */
  async type(name: string, commands: string): Promise<string> {
    const disk = this.#home(name);
    const env = {
      PATH: `${disk}/bin:${process.env['PATH']}`,
      HOME: `${disk}/root`,
      BERTH_DEV_DIR: `${disk}/no-local-cluster`,
      UNIT_FOLDER: '/etc/systemd/system',
      UNIT_STATE: '/run/units',
    };
    return typeOnHost(this.#plan, name, { commands: `cd "$HOME"\n${commands}`, env });
  }

  /** As `scp` from one machine to all others. */
  copy(from: string, file: string): void {
    const source = join(this.#home(from), 'root', file);
    for (const { name } of this.#plan.hosts)
      if (name !== from && existsSync(source)) cpSync(source, join(this.#home(name), 'root', file));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#fleet.remove({ keepData: false });
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #home(name: string): string {
    return join(this.#folder, name);
  }
}
