import type { Table } from './catalog.ts';
import type { Side, TableLoss, TableRename } from './row-store.ts';

/** The input of each command of `row-store-program.ts`, and its result. */
export interface RowCommands {
  readonly load: [{ readonly side: Side; readonly tables: readonly Table[] }, readonly (number | null)[]];
  readonly compare: [
    { readonly added: readonly string[]; readonly renamed: readonly (readonly [string, string])[] },
    { readonly renames: readonly TableRename[]; readonly losses: readonly TableLoss[] },
  ];
  readonly attribute: [{ readonly names: readonly string[] }, readonly TableLoss[]];
  readonly excuse: [{ readonly names: readonly string[]; readonly excusesScripts: boolean }, readonly TableLoss[]];
}
