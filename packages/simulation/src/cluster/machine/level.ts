import type { Level } from '@berth/store';

type Records = ReadonlyMap<string, Buffer>;
type Change = readonly [key: string, value: Buffer | undefined];

interface Snapshot {
  readonly records: Records;
}

interface Range {
  readonly gt?: string;
  readonly gte?: string;
  readonly lt?: string;
  readonly lte?: string;
  readonly limit?: number;
  readonly reverse?: boolean;
  readonly snapshot?: Snapshot;
}

/** The content of one LevelDB. Like the real one, it loses only its latest unsynced batches, and each of them whole. */
export class LevelContent {
  readonly records: Map<string, Buffer> = new Map();
  /** For each unsynced batch, the changes that undo it. */
  #undo: Change[][] = [];

  get unsyncedBatches(): number {
    return this.#undo.length;
  }

  apply(changes: readonly Change[]): void {
    this.#undo.push(changes.map((change) => this.#set(change)).reverse());
  }

  sync(): void {
    this.#undo = [];
  }

  loseBatches(count: number): void {
    for (const undo of this.#undo.reverse().slice(0, count)) for (const change of undo) this.#set(change);
    this.sync();
  }

  /** Returns the change that undoes this one. */
  #set([key, value]: Change): Change {
    const before = this.records.get(key);
    if (value === undefined) this.records.delete(key);
    else this.records.set(key, value);
    return [key, before];
  }
}

export interface LevelIo {
  read<T>(work: () => T): Promise<T>;
  /** `apply` happens at some time during the write, and `sync` at its end. */
  write(apply: () => void, sync: (() => void) | undefined): Promise<void>;
}

/** The methods of LevelDB that the store uses. */
export function simulatedLevel(location: string, content: LevelContent, io: LevelIo): Level {
  const entriesOf = ({ gt, gte, lt, lte, limit = -1, reverse, snapshot }: Range): [string, Buffer][] => {
    const isAbove = (key: string): boolean => (gt === undefined || key > gt) && (gte === undefined || key >= gte);
    const isBelow = (key: string): boolean => (lt === undefined || key < lt) && (lte === undefined || key <= lte);
    const entries = [...(snapshot ?? content).records].filter(([key]) => isAbove(key) && isBelow(key));
    entries.sort(([a], [b]) => (a < b === (reverse !== true) ? -1 : 1));
    return limit < 0 ? entries : entries.slice(0, limit);
  };
  const write = (changes: readonly Change[], isSynced: boolean): Promise<void> =>
    io.write(() => content.apply(changes), isSynced ? () => content.sync() : undefined);
  const answer = <T>(result: T): Promise<T> => io.read(() => result);
  const close = async (): Promise<void> => undefined;
  const level = {
    location,
    close,
    compactRange: close,
    get: (key: string, { snapshot }: Range = {}) => answer((snapshot ?? content).records.get(key)),
    getMany: (keys: readonly string[]) => answer(keys.map((key) => content.records.get(key))),
    snapshot: () => ({ records: new Map(content.records), close }),
    keys: (range: Range) => ({ all: () => answer(entriesOf(range).map(([key]) => key)) }),
    clear: (range: Range) =>
      write(
        entriesOf(range).map(([key]) => [key, undefined]),
        false,
      ),
    iterator(range: Range) {
      const entries = entriesOf(range);
      return {
        next: () => answer(entries.shift()),
        nextv: (count: number) => answer(entries.splice(0, count)),
        all: () => answer(entries.splice(0)),
        close,
      };
    },
    batch() {
      const changes: Change[] = [];
      return {
        put: (key: string, value: Uint8Array) => changes.push([key, Buffer.from(value)]),
        del: (key: string) => changes.push([key, undefined]),
        write: (options?: { readonly sync?: boolean }) => write(changes, options?.sync === true),
        close,
      };
    },
  };
  return level as unknown as Level;
}
