import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { temporaryDirectory } from '@berth/testing';
import { writeSshKey } from '../../../test/support/backup/sftp-server.ts';
import { SshHost } from '../src/remote/ssh.ts';

export interface SshMachine extends AsyncDisposable {
  /** How root logs in. */
  readonly login: { readonly destination: string; readonly options: readonly string[] };
  run(script: string): Promise<string>;
  /** What sshd has logged. */
  log(): string;
  stop(): Promise<void>;
}

/** Accounts, host keys and processes exist only in the namespaces of this sshd. */
const boot = `mount -t tmpfs tmpfs "$1/changes"; mkdir "$1/changes/upper" "$1/changes/work"
mount -t overlay overlay -o "lowerdir=/etc,upperdir=$1/changes/upper,workdir=$1/changes/work" /etc
sshd=$(command -v sshd)
for directory in /home /run /etc/ssh /var/log; do mount -t tmpfs -o mode=755 tmpfs "$directory"; done
mkdir /run/sshd; cp "$1"/ssh_host_* /etc/ssh; cp "$1/key.pub" /etc/ssh/keys-of-root
exec "$sshd" -D -e -f "$1/sshd_config"`;

/** A real sshd on a loopback address, with accounts of its own. It needs root. */
export async function startSshMachine(address: string, port: number): Promise<SshMachine> {
  const directory = await temporaryDirectory('machine');
  const file = (name: string): string => join(directory.path, name);
  mkdirSync(file('changes'));
  await writeSshKey(file('key'));
  writeFileSync(file('known-hosts'), `[${address}]:${port} ${await writeSshKey(file('ssh_host_ed25519_key'))}`);
  const settings = [
    `ListenAddress ${address}:${port}`,
    'HostKey /etc/ssh/ssh_host_ed25519_key',
    'KexAlgorithms curve25519-sha256',
    'PasswordAuthentication no',
    'LogLevel VERBOSE',
    'Match User root',
    'AuthorizedKeysFile /etc/ssh/keys-of-root',
  ];
  writeFileSync(file('sshd_config'), settings.join('\n'));
  const namespaces = ['--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
  const child = spawn('unshare', [...namespaces, 'sh', '-ec', boot, 'sh', directory.path], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const closed = once(child, 'close');
  let log = '';
  await new Promise<void>((resolve, reject) => {
    createInterface(child.stderr).on('line', (line) => {
      log += `${line}\n`;
      if (line.includes('Server listening')) resolve();
    });
    closed.then(() => reject(new Error(`sshd has exited: ${log}`)), reject);
  });
  const options = [`Port=${port}`, `IdentityFile=${file('key')}`, `UserKnownHostsFile=${file('known-hosts')}`];
  const login = { destination: `root@${address}`, options: [...options, 'IdentitiesOnly=yes', 'BatchMode=yes'] };
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  return {
    login,
    stop,
    log: () => log,
    run: (script) => new SshHost(login.destination, { sshOption: login.options }).run(script),
    async [Symbol.asyncDispose]() {
      await stop();
      await directory[Symbol.asyncDispose]();
    },
  };
}
