// Ulrich Drepper's "Unix crypt using SHA-256 and SHA-512". The library `unixcrypt` takes only text, but a password in a
// request can have any bytes.
import { hash } from 'node:crypto';

const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** `settings` is `$5$` or `$6$`, an optional `rounds=N$`, and a salt of at most 16 characters. */
export function shaCrypt(password: Buffer, settings: string): string {
  const [, id, given, saltText = ''] = /^\$([56])\$(?:rounds=(\d+)\$)?(.*)$/.exec(settings) ?? [];
  const digest = (...parts: readonly Buffer[]): Buffer =>
    hash(id === '5' ? 'sha256' : 'sha512', Buffer.concat(parts), 'buffer');
  const repeated = (part: Buffer, count: number): Buffer => Buffer.alloc(part.length * count, part);
  const [salt, none, { length }] = [Buffer.from(saltText), Buffer.alloc(0), password];
  const alternate = digest(password, salt, password);
  const byBit =
    length === 0 ? [] : [...length.toString(2)].reverse().map((bit) => (bit === '1' ? alternate : password));
  let result = digest(password, salt, Buffer.alloc(length, alternate), ...byBit);
  const ofPassword = Buffer.alloc(length, digest(repeated(password, length)));
  const ofSalt = Buffer.alloc(salt.length, digest(repeated(salt, 16 + result.readUint8(0))));
  for (let round = 0; round < Number(given ?? 5_000); round += 1) {
    const [first, last] = round % 2 === 1 ? [ofPassword, result] : [result, ofPassword];
    result = digest(first, round % 3 === 0 ? none : ofSalt, round % 7 === 0 ? none : ofPassword, last);
  }
  return `${settings}$${encoded(result)}`;
}

/** Each group has one byte of every third of the digest, in an order that rotates. The remaining bytes come last. */
function encoded(digest: Buffer): string {
  const third = Math.floor(digest.length / 3);
  const turn = digest.length === 32 ? 2 : 1;
  const groups = Array.from({ length: third }, (_, at) =>
    [0, 1, 2].map((place) => at + third * ((place + turn * at) % 3)),
  );
  const rest = digest.length === 32 ? [31, 30] : [63];
  return [...groups, rest]
    .flatMap((group) => {
      const bits = group.reduce((sum, index) => sum * 256 + digest.readUint8(index), 0);
      return Array.from({ length: group.length + 1 }, (_, place) => alphabet[(bits >> (6 * place)) & 63]);
    })
    .join('');
}
