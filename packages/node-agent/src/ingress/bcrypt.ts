/** The 18 subkeys of Blowfish, followed by its four boxes of 256 words. */
const subkeys = 18;
const stateWords = subkeys + 4 * 256;
const alphabet = './ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const base64Alphabet = `${alphabet.slice(2)}+/`;

let initialState: Int32Array | undefined;

/** Blowfish begins with the fractional digits of pi, which Machin's formula gives. */
function* piWords(): Generator<void, Int32Array> {
  const bits = BigInt(32 * (stateWords + 2));
  let pi = 0n;
  for (const [factor, base] of [
    [16n, 5n],
    [-4n, 239n],
  ] as const)
    for (let power = (factor << bits) / base, odd = 1n; power !== 0n; power /= -base * base, odd += 2n) {
      pi += power / odd;
      if (odd % 64n === 1n) yield;
    }
  return Int32Array.from({ length: stateWords }, (_, at) =>
    Number(BigInt.asIntN(32, pi >> (bits - BigInt(32 * (at + 1))))),
  );
}

/** Encrypts the two words of the block in place. */
function encrypt(state: Int32Array, block: Int32Array): void {
  let left = block[0] as number;
  let right = block[1] as number;
  for (let round = 0; round < 16; round += 1) {
    const input = left ^ (state[round] as number);
    const sum = (state[subkeys + (input >>> 24)] as number) + (state[subkeys + 256 + ((input >>> 16) & 255)] as number);
    const mixed = sum ^ (state[subkeys + 512 + ((input >>> 8) & 255)] as number);
    left = right ^ (mixed + (state[subkeys + 768 + (input & 255)] as number));
    right = input;
  }
  block[0] = right ^ (state[17] as number);
  block[1] = left ^ (state[16] as number);
}

function expand(state: Int32Array, key: Int32Array, salt?: Int32Array): void {
  for (let at = 0; at < subkeys; at += 1) state[at] = (state[at] as number) ^ (key[at] as number);
  const block = new Int32Array(2);
  for (let at = 0; at < stateWords; at += 2) {
    if (salt !== undefined) block.set(block.map((half, side) => half ^ (salt[(at + side) % 4] as number)));
    encrypt(state, block);
    state[at] = block[0] as number;
    state[at + 1] = block[1] as number;
  }
}

/** Repeats or cuts the bytes. */
function wordsOf(bytes: Buffer, length: number): Int32Array {
  const filled = Buffer.alloc(4 * length, bytes);
  return Int32Array.from({ length }, (_, at) => filled.readInt32BE(4 * at));
}

function translated(text: string, from: string, to: string): string {
  return text.replaceAll(/./g, (character) => to[from.indexOf(character)] ?? '');
}

/** The hash of the password with the cost and salt of `known`. Yields between short steps. */
export function* bcrypt(password: Buffer, known: string): Generator<void, string> {
  initialState ??= yield* piWords();
  const state = initialState.slice();
  const salt = wordsOf(Buffer.from(translated(known.slice(7, 29), alphabet, base64Alphabet), 'base64'), subkeys);
  const key = wordsOf(Buffer.concat([password, Buffer.of(0)]), subkeys);
  expand(state, key, salt);
  for (let rounds = 2 ** Number(known.slice(4, 6)); rounds > 0; rounds -= 1) {
    expand(state, key);
    expand(state, salt);
    yield;
  }
  const text = wordsOf(Buffer.from('OrpheanBeholderScryDoubt'), 6);
  for (let round = 0; round < 64; round += 1) for (const at of [0, 2, 4]) encrypt(state, text.subarray(at));
  const digest = Buffer.alloc(24);
  for (const [at, word] of text.entries()) digest.writeInt32BE(word, 4 * at);
  return known.slice(0, 29) + translated(digest.toString('base64', 0, 23), base64Alphabet, alphabet);
}
