import type { BasicAuthFilter } from '@berth/api';

/** One check takes about a second at these limits. */
const bcryptCostMax = 14;
const roundsMax = 1_000_000;

/** Why the proxy cannot check passwords against the hash. The text never contains the hash. */
export function hashFault(hash: string): string | undefined {
  const remedy = 'create it with `htpasswd -nB USER`';
  const cost = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(hash)?.[1];
  if (cost !== undefined) {
    const isValid = Number(cost) >= 4 && Number(cost) <= bcryptCostMax;
    return isValid ? undefined : `has the bcrypt cost ${cost}, but must have 4 to ${bcryptCostMax}: ${remedy}`;
  }
  const sha = /^\$[56]\$(?:rounds=(\d{4,9})\$)?[./A-Za-z0-9]{1,16}\$(?:[./A-Za-z0-9]{43}){1,2}$/.exec(hash);
  if (Number(sha?.[1]) > roundsMax) return `has ${sha?.[1]} rounds, but must have at most ${roundsMax}: ${remedy}`;
  const isKnown =
    sha !== null || /^(?:\$(?:apr)?1\$[!-#%-~]{0,8}\$[./A-Za-z0-9]{22}|\{SHA\}[+/A-Za-z0-9]{27}=)$/.test(hash);
  return isKnown ? undefined : `is not a bcrypt, apr1, MD5-crypt, SHA-1 or SHA-crypt hash: ${remedy}`;
}

/** Whether a check against a valid hash takes longer than about a tenth of a second. */
export function isCostly(hash: string): boolean {
  return Number(/^\$2.\$(\d\d)/.exec(hash)?.[1]) > 10 || Number(/^\$[56]\$rounds=(\d+)/.exec(hash)?.[1]) > 20_000;
}

/** Reads the lines `USER:HASH` of an htpasswd file. An error never contains a hash. */
export function parseUsers(text: string): Pick<BasicAuthFilter, 'users'> | { readonly error: string } {
  const users = [];
  for (const [at, line] of text.split('\n').entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue;
    const [name = '', hash] = line.trim().split(':');
    if (name === '' || hash === undefined) return { error: `line ${at + 1} must have the form USER:HASH` };
    const fault = hashFault(hash);
    if (fault !== undefined) return { error: `the password in line ${at + 1} ${fault}` };
    users.push({ name, hash });
  }
  return users.length === 0 ? { error: 'there is no line of the form USER:HASH' } : { users };
}
