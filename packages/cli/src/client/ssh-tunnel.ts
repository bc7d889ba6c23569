import { spawn } from 'node:child_process';
import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { Duplex } from 'node:stream';
import { userCache } from '../machine/user-cache.ts';
import type { SshTarget } from './saved-servers.ts';

/** Only the end of a longer error output is reported. */
const errorCharactersMax = 1_000;

/** The flags of every `ssh` call. The first value of an option counts, so those of the user come first. */
export function sshFlags(options: readonly string[]): readonly string[] {
  const own = ['ConnectTimeout=20', 'ServerAliveInterval=10', ...sharingOptions()];
  return [...options, ...own].flatMap((option) => ['-o', option]);
}

/** Calls share one connection to a machine, which stays open for five minutes after the last. */
function sharingOptions(): readonly string[] {
  try {
    const directory = userCache('ssh');
    // The path of a socket has at most 103 bytes, of which ssh needs 58.
    if (!/^[\w/.@-]{1,45}$/.test(directory)) return [];
    return ['ControlMaster=auto', `ControlPath=${directory}/%C`, 'ControlPersist=300'];
  } catch {
    // Without a writable home directory, each call opens its own connection.
    return [];
  }
}

/**
 * Whether ssh has a terminal for its questions, which does not depend on redirections. Only a command whose errors are
 * discarded asks nothing, because that is how a shell runs its completions.
 */
export function canAsk(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r+'));
    return fstatSync(2).rdev !== statSync('/dev/null').rdev;
  } catch {
    return false;
  }
}

/** A TCP connection to a server's API from its own machine. Only with `mayAsk` does ssh ask for a password. */
export function openTunnel(
  { destination, forward, isUnverified, options }: SshTarget,
  { mayAsk = false }: { readonly mayAsk?: boolean } = {},
): Duplex {
  const flags = [
    ...(isUnverified ? ['-F', '/dev/null'] : []),
    ...sshFlags(mayAsk ? options : ['BatchMode=yes', ...options]),
  ];
  // In a process group of its own, ssh outlasts Ctrl-C, after which a command may still have requests to send.
  const child = spawn('ssh', [...flags, '-W', forward, '--', destination], { detached: !mayAsk });
  const { stderr, stdin, stdout } = child;
  const tunnel = new Duplex({
    read: () => void stdout.resume(),
    // If ssh has exited, its own error is the one to report.
    write: (chunk, _encoding, done) => void stdin.write(chunk, () => done()),
    final: (done) => void stdin.end(() => done()),
    destroy(error, done) {
      child.kill();
      for (const stream of [stdin, stdout, stderr]) stream.destroy();
      done(error);
    },
  });
  let errors = '';
  let hasAnswered = false;
  stdin.on('error', () => undefined);
  stderr.on('data', (chunk) => {
    errors = `${errors}${chunk}`.slice(-errorCharactersMax);
  });
  stdout.on('data', (chunk) => {
    hasAnswered = true;
    if (!tunnel.push(chunk)) stdout.pause();
  });
  stdout.on('end', () => hasAnswered && tunnel.push(null));
  for (const source of [child, stdout]) source.on('error', (error: Error) => tunnel.destroy(error));
  child.on('close', () => {
    if (!hasAnswered) tunnel.destroy(new Error(errors.trim().replaceAll(/\s*\n/g, '; ') || `${forward} is closed`));
  });
  return tunnel;
}
