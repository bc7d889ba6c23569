/** Beyond this number for one prefix, every second query gets an empty truncated response, and the others none. */
export const responsesPerSecondMax = 200;
/** Prefixes with the same hash share a counter, so that forged sources cannot make the table grow. */
const hashBits = 16;

/** The /24 of an IPv4 address, or the /56 of an IPv6 address. */
export function sourcePrefix(address: string): string {
  if (!address.includes(':')) return address.slice(0, address.lastIndexOf('.'));
  const [head = [], tail = []] = address.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const groups = [...head, ...Array.from({ length: 8 - head.length - tail.length }, () => '0'), ...tail];
  return `${groups.slice(0, 3).join(':')}:${groups[3]?.slice(0, -2)}`;
}

/** Limits the UDP responses to each source prefix, whose address may be that of a victim. */
export class RateLimit {
  readonly #counts = new Uint32Array(2 ** hashBits);
  readonly #seed: number;
  #second = 0;

  /** A secret seed keeps senders from choosing whose counter they share. */
  constructor(seed: number) {
    this.#seed = seed;
  }

  admit(address: string, nowMs: number): 'answer' | 'truncate' | 'drop' {
    const [prefix, second] = [sourcePrefix(address), Math.floor(nowMs / 1_000)];
    if (second !== this.#second) this.#counts.fill(0);
    this.#second = second;
    let hash = this.#seed ^ second;
    for (let at = 0; at < prefix.length; at += 1)
      hash = Math.imul(hash ^ (hash >>> 15) ^ prefix.charCodeAt(at), 0x9e3779b1);
    const slot = hash >>> (32 - hashBits);
    const count = (this.#counts[slot] ?? 0) + 1;
    this.#counts[slot] = count;
    return count <= responsesPerSecondMax ? 'answer' : count % 2 === 1 ? 'truncate' : 'drop';
  }
}
