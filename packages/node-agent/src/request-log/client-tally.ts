import { detached, type RequestRecord, statusClass, type TotalsByKey, TotalsTable } from '@berth/api/requests';

/** A row has the five classes of statuses, and then the bytes. */
const bytesColumn = 5;
const rowLength = bytesColumn + 1;

/**
 * Counts requests by client, without latencies. Clients come in no order, so an object for each would cost several cache
 * misses for a request. The counts are therefore collected in one array, and moved to a table when that is full.
 */
export class ClientTally {
  readonly #table: TotalsTable;
  readonly #counts: Float64Array;
  /** By `keyOf`, where the row of a client begins. */
  readonly #starts = new Map<number | string, number>();
  #clients: string[] = [];

  /** As a `TotalsTable`, it counts up to twice `clientsMax` clients exactly. */
  constructor(clientsMax: number) {
    this.#table = new TotalsTable(clientsMax);
    this.#counts = new Float64Array(2 * clientsMax * rowLength);
  }

  count({ bytes, client, status }: Pick<RequestRecord, 'bytes' | 'client' | 'status'>): void {
    const start = this.#starts.get(keyOf(client)) ?? this.#addRow(detached(client));
    const [counts, at] = [this.#counts, start + statusClass(status)];
    counts[at] = (counts[at] ?? 0) + 1;
    counts[start + bytesColumn] = (counts[start + bytesColumn] ?? 0) + bytes;
  }

  rows(clientsMax: number): TotalsByKey {
    this.#flush();
    return this.#table.rows(clientsMax);
  }

  #addRow(client: string): number {
    if (this.#clients.length * rowLength === this.#counts.length) this.#flush();
    const start = (this.#clients.push(client) - 1) * rowLength;
    this.#starts.set(keyOf(client), start);
    return start;
  }

  #flush(): void {
    for (const [row, client] of this.#clients.entries()) {
      const totals = this.#table.of(client);
      const countAt = (column: number): number => this.#counts[row * rowLength + column] ?? 0;
      for (let at = 0; at < bytesColumn; at++) totals.statuses[at] = (totals.statuses[at] ?? 0) + countAt(at);
      totals.bytes += countAt(bytesColumn);
    }
    this.#counts.fill(0, 0, this.#clients.length * rowLength);
    this.#starts.clear();
    this.#clients = [];
  }
}

const [dot, zero] = ['.'.charCodeAt(0), '0'.charCodeAt(0)];

/** An IPv4 address as an integer, which a map finds faster than a text. Any other text is its own key. */
function keyOf(client: string): number | string {
  let address = 0;
  let part = 0;
  let dots = 0;
  for (let at = 0; at < client.length; at++) {
    const code = client.charCodeAt(at);
    if (code === dot) {
      address = (address << 8) | part;
      part = 0;
      dots++;
    } else if (code >= zero && code <= zero + 9) part = part * 10 + code - zero;
    else return client;
  }
  return dots === 3 ? (address << 8) | part : client;
}
