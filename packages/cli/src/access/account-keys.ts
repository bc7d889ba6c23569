import { hash } from 'node:crypto';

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

/** Each user has an account, so that the connections of one can be closed. Not every user name is a valid account name. */
export function accountOf(user: string): string {
  return `berth-${hash('sha256', user).slice(0, 12)}`;
}

/** `port-forwarding` also allows listening. No option forbids that, so it is limited to a port that only root can bind. */
export function authorizedKey(forward: string, publicKey: string): string {
  return `restrict,port-forwarding,permitopen="${forward}",permitlisten="127.0.0.1:1",command="/bin/false" ${publicKey}`;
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
