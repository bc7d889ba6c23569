import { spawn } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { temporaryDirectory } from '@berth/testing';
import { runProcess } from '@berth/world';
import { type RemoteTarget, startRelay } from './target-relay.ts';

const timeoutMs = 60_000;

/** Writes a private key to `path` and the public one beside it, and returns the public one. */
export async function writeSshKey(path: string): Promise<string> {
  for (const file of [path, `${path}.pub`]) await rm(file, { force: true });
  await runProcess('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path], { timeoutMs });
  return await readFile(`${path}.pub`, 'utf8');
}

/** Writes the configuration of an sshd that lets root log in with the file `key`, and returns the command that starts it. */
export async function sshdCommand(files: string, settings: readonly string[]): Promise<readonly string[]> {
  const common = [
    `HostKey ${files}/host-key`,
    `AuthorizedKeysFile ${files}/key.pub`,
    ...['PermitRootLogin prohibit-password', 'PasswordAuthentication no', 'StrictModes no', 'PidFile none'],
  ];
  await writeFile(join(files, 'sshd_config'), [...settings, ...common].join('\n'));
  // sshd refuses a relative path of its own.
  const program = (await runProcess('sh', ['-c', 'command -v sshd'], { timeoutMs })).trim();
  return [program, '-f', join(files, 'sshd_config'), '-E', join(files, 'sshd.log')];
}

/** Serves `root/bucket` with OpenSSH, which starts once for each connection. It needs root. */
export async function startSftpServer(root: string, host = '127.0.0.1'): Promise<RemoteTarget> {
  await using stack = new AsyncDisposableStack();
  const { path: files } = stack.use(await temporaryDirectory('sftp'));
  const directory = join(root, 'bucket');
  // Debian's sshd needs the second directory, which its service would create.
  for (const path of [directory, '/run/sshd']) await mkdir(path, { recursive: true });
  const [program = '', ...args] = await sshdCommand(files, [
    'Subsystem sftp internal-sftp',
    'ForceCommand internal-sftp',
    'DisableForwarding yes',
    // The default exchange takes most of the time of a connection.
    'KexAlgorithms curve25519-sha256',
  ]);
  const relay = stack.use(
    await startRelay(host, () => {
      const { stdin, stdout } = spawn(program, [...args, '-i'], { stdio: ['pipe', 'pipe', 'ignore'] });
      // @ts-expect-error Node accepts a pair of its own streams, but its declarations list only web streams.
      return Duplex.from({ readable: stdout, writable: stdin });
    }),
  );
  const replaceKey = async (): Promise<void> => void (await writeSshKey(join(files, 'key')));
  const replaceIdentity = async (): Promise<void> =>
    writeFile(join(files, 'known-hosts'), `[${host}]:${relay.port} ${await writeSshKey(join(files, 'host-key'))}`);
  await Promise.all([replaceKey(), replaceIdentity()]);
  const resources = stack.move();
  return {
    url: `sftp://root@${host}:${relay.port}/${directory}`,
    flags: `--ssh-key ${files}/key --ssh-known-hosts ${files}/known-hosts`,
    ...{ directory, relay, replaceKey, replaceIdentity },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
