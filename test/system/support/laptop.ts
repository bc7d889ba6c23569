import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { sshdCommand, writeSshKey } from '../../support/backup/sftp-server.ts';
import type { BareMachines } from './bare-machines.ts';
import { root, run } from './command.ts';

const timeoutMs = 900_000;
/** The variables that make a session of sshd see the same programs and units as `BareMachines.shell`. */
const sessionVariables = ['PATH', 'HOME', 'BERTH_DEV_DIR', 'UNIT_DIRECTORY', 'UNIT_STATE'];

/** The user's computer, which reaches the machines over SSH. Its restic and its tar fail, as if they were missing. */
export class Laptop implements AsyncDisposable {
  /** The home directory, which is also the working directory. */
  readonly home: string;
  readonly #machines: BareMachines;
  readonly #directory: AsyncDisposable;

  private constructor(machines: BareMachines, directory: AsyncDisposable & { readonly path: string }) {
    this.home = directory.path;
    this.#machines = machines;
    this.#directory = directory;
  }

  static async open(machines: BareMachines, program = `${root}berth`): Promise<Laptop> {
    const laptop = new Laptop(machines, await temporaryDirectory('laptop'));
    const { home } = laptop;
    await writeSshKey(join(home, 'key'));
    writeFileSync(join(home, 'known-hosts'), `* ${await writeSshKey(join(home, 'host-key'))}`);
    mkdirSync(join(home, 'bin'));
    for (const [name, text] of Object.entries({ berth: `exec ${program} "$@"`, restic: 'exit 127', tar: 'exit 127' }))
      writeFileSync(join(home, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    return laptop;
  }

  /** Starts sshd on a machine, and returns the arguments with which `berth server add` logs in there. */
  async login(machine: string): Promise<string> {
    const address = this.#machines.addresses[Number(machine.replace('machine-', '')) - 1];
    const command = await sshdCommand(this.home, [
      `ListenAddress ${address}`,
      `AuthorizedKeysFile ${this.home}/key.pub /home/%u/.ssh/authorized_keys`,
    ]);
    const environment = sessionVariables.map((name) => `${name}=$${name}`).join(' ');
    await this.#machines.shell(
      machine,
      `mkdir -p /run/sshd /etc/ssh; cp ${this.home}/host-key.pub /etc/ssh/ssh_host_ed25519_key.pub
      ${command.join(' ')} -o "SetEnv ${environment}"`,
    );
    return `root@${address} --ssh-option IdentityFile=${this.home}/key --ssh-option UserKnownHostsFile=${this.home}/known-hosts`;
  }

  /** Runs shell commands and returns their output. Throws when they fail. */
  shell(commands: string): Promise<string> {
    const { home } = this;
    const env = {
      ...{ HOME: home, KUBECONFIG: '', PATH: `${home}/bin:${process.env['PATH']}`, NO_COLOR: '1' },
      BERTH_DEV_DIR: join(home, 'no-local-cluster'),
      // With a path that is too long for a socket, no shared SSH connection outlasts the test.
      XDG_CACHE_HOME: join(home, 'cache'.repeat(10)),
    };
    return run('bash', ['-euc', `exec 2>&1\n${commands}`], { cwd: home, env, timeoutMs });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#directory[Symbol.asyncDispose]();
  }
}
