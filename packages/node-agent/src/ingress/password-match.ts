import { hash, timingSafeEqual } from 'node:crypto';
import { bcrypt } from './bcrypt.ts';

type Digest = (...parts: readonly Buffer[]) => Buffer;

const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const nothing = Buffer.alloc(0);

/** Whether the password has a hash that `hashFault` accepts. Yields between steps of well under a millisecond. */
export function* passwordMatches(password: Buffer, known: string): Generator<void, boolean> {
  const computed = yield* hashLike(password, known);
  return computed.length === known.length && timingSafeEqual(Buffer.from(computed), Buffer.from(known));
}

function* hashLike(password: Buffer, known: string): Generator<void, string> {
  if (known.startsWith('{SHA}')) return `{SHA}${hash('sha1', password, 'base64')}`;
  if (known.startsWith('$2')) return yield* bcrypt(password, known);
  const settings = known.split('$').slice(0, -1);
  const [id, salt] = [settings[1], Buffer.from(settings.at(-1) ?? '')];
  const rounds = Math.max(1000, Number(/\$rounds=(\d+)\$/.exec(known)?.[1] ?? 5000));
  const steps = id === '5' || id === '6' ? shaCrypt(password, salt, id, rounds) : md5Crypt(password, salt, `$${id}$`);
  return [...settings, yield* steps].join('$');
}

function digestWith(algorithm: string): Digest {
  return (...parts) => hash(algorithm, Buffer.concat(parts), 'buffer');
}

/** One part for each bit of the length, from the lowest bit. */
function byBits({ length }: Buffer, one: Buffer, zero: Buffer): Buffer[] {
  return length === 0 ? [] : [...length.toString(2)].reverse().map((bit) => (bit === '1' ? one : zero));
}

function* stretched(digest: Digest, first: Buffer, key: Buffer, salt: Buffer, rounds: number): Generator<void, Buffer> {
  let last = first;
  for (let round = 0; round < rounds; round += 1) {
    const middle = [round % 3 === 0 ? nothing : salt, round % 7 === 0 ? nothing : key];
    last = round % 2 === 1 ? digest(key, ...middle, last) : digest(last, ...middle, key);
    if (round % 50 === 0) yield;
  }
  return last;
}

/** Each group lists positions in the digest, with the most significant byte first. */
function encoded(digest: Buffer, groups: readonly (readonly number[])[]): string {
  const characters = groups.flatMap((group) => {
    const value = group.reduce((sum, at) => sum * 256 + digest.readUInt8(at), 0);
    return Array.from({ length: group.length + 1 }, (_, at) => alphabet[(value >> (6 * at)) & 63]);
  });
  return characters.join('');
}

function* md5Crypt(password: Buffer, salt: Buffer, prefix: string): Generator<void, string> {
  const digest = digestWith('md5');
  const filler = Buffer.alloc(password.length, digest(password, salt, password));
  const first = digest(
    password,
    Buffer.from(prefix),
    salt,
    filler,
    ...byBits(password, Buffer.of(0), password.subarray(0, 1)),
  );
  const groups = [0, 1, 2, 3].map((at) => [at, at + 6, at + 12]);
  return encoded(yield* stretched(digest, first, password, salt, 1000), [...groups, [4, 10, 5], [11]]);
}

function* shaCrypt(password: Buffer, salt: Buffer, id: '5' | '6', rounds: number): Generator<void, string> {
  const digest = digestWith(id === '5' ? 'sha256' : 'sha512');
  const other = digest(password, salt, password);
  const first = digest(password, salt, Buffer.alloc(password.length, other), ...byBits(password, other, password));
  const derived = (bytes: Buffer, times: number) =>
    Buffer.alloc(bytes.length, digest(...Array<Buffer>(times).fill(bytes)));
  const last = yield* stretched(
    digest,
    first,
    derived(password, password.length),
    derived(salt, 16 + first.readUInt8(0)),
    rounds,
  );
  const [length, turn, rest] = id === '5' ? [10, 2, [31, 30]] : [21, 1, [63]];
  const groups = Array.from({ length }, (_, at) => [0, 1, 2].map((place) => at + length * ((place + turn * at) % 3)));
  return encoded(last, [...groups, rest]);
}
