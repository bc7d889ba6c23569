import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished, vi } from 'vitest';

export interface SshStandIn {
  /** The user's home directory, which also has the machine's `etc/berth` and `var/lib/berth`. */
  readonly root: string;
  readonly sshProgram: string;
  /** The launcher of a package that records its arguments and its token. */
  readonly berth: string;
  /** Writes a shell script below `root`, and returns its path. The machine finds those in `tools`. */
  script(path: string, text: string): string;
  read(path: string): string;
}

/** A stand-in for `ssh` that runs the command here, with stand-ins for every program that would read or change this machine. */
export function sshStandIn(): SshStandIn {
  const root = mkdtempSync(join(tmpdir(), 'ssh-'));
  for (const name of ['HOME', 'XDG_CACHE_HOME']) vi.stubEnv(name, root);
  vi.stubEnv('KUBECONFIG', '');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true, force: true });
  });
  const script = (path: string, text: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    return join(root, path);
  };
  const sshProgram = script(
    'ssh',
    `[ "$1" != -G ] || exec echo hostname 127.0.0.1
printf '%s\\n' "$@" >> ${root}/ssh-arguments; while [ "$1" != -- ]; do shift; done
PATH=${root}/tools:/usr/bin:/bin exec sh -c "$(printf %s "$3" | sed -E 's#(["=])(/etc/berth|/var/lib/berth)#\\1${root}\\2#g')"`,
  );
  const tools = {
    id: 'echo 1000',
    sudo: 'shift; exec "$@"',
    journalctl: 'echo "remote log with MARKER-secret"',
    systemctl: '[ "$1" != is-active ]',
    ip: 'echo "2: en0 inet 127.0.0.2/8 src 127.0.0.2"',
    ss: '',
    df: 'echo; echo disk 0 0 9000000',
    ufw: `echo "$@" >> ${root}/ufw`,
    dpkg: 'echo amd64',
    'dpkg-deb': 'echo amd64',
    'dpkg-query': '',
    'apt-get': `[ "$1" != install ] || install "$3" ${root}/tools/berth`,
  };
  for (const [name, text] of Object.entries(tools)) script(`tools/${name}`, text);
  const berth = script(
    'package/berth',
    `[ "$1" != version ] || exec echo Client: 1.2.3
[ "$1" != --version ] || exec echo 1.2.3
[ "$3" != admin ] || exec cat "$2"
printf '%s\\n' "$@" > ${root}/arguments; for last; do :; done; [ ! -f "$last" ] || cat "$last" > ${root}/token
case "$*" in *--zone=fail*) echo "1 check failed" >&2; exit 1;; esac`,
  );
  return { root, berth, sshProgram, script, read: (path) => readFileSync(join(root, path), 'utf8') };
}
