/** WireGuard pads its packets to a multiple of this, unless they would then exceed the device's MTU. */
const stepBytes = 16;
/** Sizes are tried in steps between this one and `fineSearchMax`. */
const fineSearchMin = 1200;
const fineSearchMax = 1456;
const coarseSizes = [1024, 768, 576];
const sendTicks = 3;
/** The replies of a round must arrive within this many ticks from its start. */
const roundTicks = 6;

interface Round {
  readonly sizes: readonly number[];
  readonly isFull: boolean;
  ticks: number;
  largestAnswered: number;
}

/** Finds the largest packet that passes over one path, with padded probes. It does not depend on ICMP. */
export class MtuSearch {
  mtu: number;
  readonly #deviceMtu: number;
  #round: Round | undefined;

  constructor(deviceMtu: number, known: number | undefined) {
    this.#deviceMtu = deviceMtu;
    this.mtu = Math.min(known ?? deviceMtu, deviceMtu);
  }

  /** Starts to check that the MTU still passes, and that no larger size does. */
  check(): void {
    const above = this.#allSizes().findLast((size) => size > this.mtu) ?? this.mtu;
    const sizes = [...new Set([this.#deviceMtu, above, this.mtu])];
    this.#round ??= { sizes, isFull: false, ticks: 0, largestAnswered: 0 };
  }

  /** Call once in each tick. Returns the packet sizes to send. */
  due(): readonly number[] {
    const round = this.#round;
    if (round === undefined) return [];
    round.ticks += 1;
    if (round.ticks <= sendTicks) return round.sizes.filter((size) => size > round.largestAnswered);
    if (round.ticks <= roundTicks) return [];
    this.#round = undefined;
    if (round.isFull) this.mtu = round.largestAnswered || this.mtu;
    else if (round.largestAnswered !== this.mtu)
      this.#round = { sizes: this.#allSizes(), isFull: true, ticks: 0, largestAnswered: 0 };
    return [];
  }

  answered(size: number): void {
    const round = this.#round;
    if (round?.sizes.includes(size) !== true) return;
    round.largestAnswered = Math.max(round.largestAnswered, size);
    if (size < this.#deviceMtu) return;
    this.mtu = size;
    this.#round = undefined;
  }

  /** The largest first. */
  #allSizes(): readonly number[] {
    const sizes = [...coarseSizes];
    for (let size = fineSearchMin; size <= fineSearchMax; size += stepBytes) sizes.push(size);
    return [this.#deviceMtu, ...sizes.filter((size) => size < this.#deviceMtu).sort((a, b) => b - a)];
  }
}
