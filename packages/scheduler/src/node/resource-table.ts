/** Columns that every node has, in this order. */
export const cpuColumn = 0;
export const memoryColumn = 1;
export const podsColumn = 2;
const builtIn: readonly string[] = ['cpu', 'memory', 'pods', 'ephemeral-storage'];

/** Whether the resource counts toward the share of a namespace: CPU, memory and all that is not built in. */
export function isSharedColumn(column: number): boolean {
  return column === cpuColumn || column === memoryColumn || column >= builtIn.length;
}

/** Maps resource names to column numbers. A name keeps its column forever. */
export class ResourceTable {
  readonly #names: string[] = [...builtIn];
  readonly #columns = new Map<string, number>(builtIn.map((name, column) => [name, column]));

  get count(): number {
    return this.#names.length;
  }

  has(name: string): boolean {
    return this.#columns.has(name);
  }

  /** The column of a resource; a new one for a name not seen before. */
  columnOf(name: string): number {
    let column = this.#columns.get(name);
    if (column === undefined) {
      column = this.#names.length;
      this.#names.push(name);
      this.#columns.set(name, column);
    }
    return column;
  }

  nameOf(column: number): string {
    return this.#names[column] ?? '';
  }
}
