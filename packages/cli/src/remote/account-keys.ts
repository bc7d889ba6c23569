import { hash } from 'node:crypto';
import type { SshHost } from './ssh.ts';

/** The keys of one user's forwarding account. Each is `TYPE BASE64`. */
export interface AccountKeys {
  readonly user: string;
  readonly keys: readonly string[];
}

/** An entry of `GET /berth/v1/users`. */
export interface UserState {
  readonly name: string;
  readonly state: string;
}

/**
 * Root owns the account's files. The password `*` matches nothing, and sshd does not regard it as a lock. Other types of
 * host keys are used only without an Ed25519 key, because they make the value longer.
 */
const addition = `PATH="$PATH:/usr/sbin:/sbin"; home=/home/$1; umask 022
id "$1" >/dev/null 2>&1 ||
  useradd --system --no-create-home --home-dir "$home" --shell /bin/false --password '*' --comment "Berth user $2" "$1"
mkdir -p "$home/.ssh"
shift 2
for line; do grep -qsxF -- "$line" "$home/.ssh/authorized_keys" || printf '%s\\n' "$line" >>"$home/.ssh/authorized_keys"; done
! command -v restorecon >/dev/null || restorecon -R "$home"
set -- /etc/ssh/ssh_host_ed25519_key.pub; [ -e "$1" ] || set -- /etc/ssh/ssh_host_*_key.pub
echo "berth-host-keys=$(awk '{ printf "%s %s,", $1, $2 }' "$@")"`;

/** Each user has an account, so that the connections of one can be closed. Not every user name is a valid account name. */
export function accountOf(user: string): string {
  return `berth-${hash('sha256', user).slice(0, 12)}`;
}

/** `port-forwarding` also allows listening. No option forbids that, so it is limited to a port that only root can bind. */
export function authorizedKey(forward: string, publicKey: string): string {
  return `restrict,port-forwarding,permitopen="${forward}",permitlisten="127.0.0.1:1",command="/bin/false" ${publicKey}`;
}

/** Creates the account if it is missing, and adds the keys that it lacks. Returns the machine's host keys. */
export async function addKeys(host: SshHost, forward: string, { keys, user }: AccountKeys): Promise<readonly string[]> {
  const values = await host.values(addition, [
    accountOf(user),
    user,
    ...keys.map((key) => authorizedKey(forward, key)),
  ]);
  return (values.get('host-keys') ?? '').split(',').filter(Boolean);
}

/**
 * The keys that another server may get, from lines `ACCOUNT AUTHORIZED_KEY`. The cluster decides who has access, because
 * a server that missed a revocation still has the account. Only the key is taken from a line, never its options.
 */
export function keysToCopy(lines: readonly string[], users: readonly UserState[]): readonly AccountKeys[] {
  const found = lines.map((line) => /^(\S+) restrict,\S+ (ssh-ed25519 [\w+/=]+)$/.exec(line) ?? []);
  return users
    .filter(({ state }) => state === 'valid')
    .map(({ name: user }) => {
      const own = found.filter(([, account]) => account === accountOf(user));
      return { user, keys: [...new Set(own.map(([, , key]) => String(key)))] };
    })
    .filter(({ keys }) => keys.length > 0);
}
