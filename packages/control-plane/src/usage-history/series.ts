export const stepMs = 30_000;
/** One hour, with a value at both ends. */
export const slotCount = 121;

/** A slot numbers the steps since the Unix epoch. */
export const slotAt = (wallMs: number): number => Math.floor(wallMs / stepMs);

/** What the objects of a series and its entry in a map take, besides its cells and its key. */
const overheadBytes = 400;

/**
 * The last hour of some columns. NaN is a gap. A column takes one cell while its value is constant, as requests and
 * limits usually are, and gets a ring buffer when it first changes.
 */
export class Series {
  /** Increases with each series that a history creates. */
  readonly serial: number;
  readonly width: number;
  #first = 0;
  #last = Number.NEGATIVE_INFINITY;
  /**
   * For each column its constant and the offset of its ring (0: none), followed by the rings. One more column records
   * which slots were written, so that a missed step does not make all other columns vary.
   */
  #cells: Float32Array;

  constructor(serial: number, width: number) {
    this.serial = serial;
    this.width = width;
    this.#cells = new Float32Array(0);
  }

  get firstSlot(): number {
    return Math.max(this.#first, this.#last - slotCount + 1);
  }

  get lastSlot(): number {
    return this.#last;
  }

  get bytes(): number {
    return overheadBytes + this.#cells.byteLength;
  }

  has(slot: number): boolean {
    return slot >= this.firstSlot && slot <= this.#last && this.#get(this.width, slot) === 1;
  }

  at(column: number, slot: number): number {
    return this.has(slot) ? this.#get(column, slot) : Number.NaN;
  }

  /** Whether the column has never had a value. */
  isEmpty(column: number): boolean {
    return this.#cells[2 * column + 1] === 0 && Number.isNaN(this.#cells[2 * column]);
  }

  /** Slots may be written in any order. One that is an hour or more from the last one starts the series again. */
  write(slot: number, values: ArrayLike<number>): void {
    const { width } = this;
    if (Math.abs(slot - this.#last) >= slotCount) {
      this.#cells = new Float32Array(2 * (width + 1));
      for (let column = 0; column < width; column++) this.#cells[2 * column] = values[column] ?? Number.NaN;
      this.#cells[2 * width] = 1;
      this.#first = slot;
      this.#last = slot;
      return;
    }
    for (let missed = this.#last + 1; missed < slot; missed++) this.#set(width, missed, 0);
    for (let missed = slot + 1; missed < this.#first; missed++) this.#set(width, missed, 0);
    this.#first = Math.min(this.#first, slot);
    this.#last = Math.max(this.#last, slot);
    for (let column = 0; column < width; column++) this.#set(column, slot, values[column] ?? Number.NaN);
    this.#set(width, slot, 1);
  }

  #get(column: number, slot: number): number {
    const ring = this.#cells[2 * column + 1] ?? 0;
    return this.#cells[ring === 0 ? 2 * column : ring + (slot % slotCount)] ?? Number.NaN;
  }

  #set(column: number, slot: number, value: number): void {
    let ring = this.#cells[2 * column + 1] ?? 0;
    if (ring === 0) {
      const constant = this.#cells[2 * column] ?? Number.NaN;
      if (Object.is(constant, Math.fround(value))) return;
      ring = this.#cells.length;
      const grown = new Float32Array(ring + slotCount).fill(constant, ring);
      grown.set(this.#cells);
      grown[2 * column + 1] = ring;
      this.#cells = grown;
    }
    this.#cells[ring + (slot % slotCount)] = value;
  }
}
