// The lines in which the programs that count rows report. Names are hexadecimal, so that they can contain any text.

/** The agent's endpoint that counts the rows of the SQLite files in a volume. */
export const sqliteTablesPath = '/sqlite-tables';

/** In place of a number: the table has rows, but the time did not suffice to count them. */
export const uncountedRows = -1;

/**
 * A large table is first counted up to this number. If it has that many rows, it reports the database's estimate as a
 * negative number, until a complete count replaces that.
 */
export const manyRows = 20_000;

/** The tables of one database of a stack. */
export interface CountedDatabase {
  /** The service of its server, or the volume of its file. */
  readonly place: string;
  /** The name of the database, or the path of the file. Empty if `problem` concerns the whole place. */
  readonly name: string;
  /** By table, the number of rows, `uncountedRows` or a negated estimate. It is null if the table was not read in time. */
  readonly tables: Readonly<Record<string, number | null>>;
  /** Why its tables are not known. */
  readonly problem?: string;
}

/**
 * `D`: the database exists. `T`: it has this table. `L`: all its tables were named. `C`: the rows of a table.
 * `S`: a server runs, or a search began. `E`: all databases were named.
 */
type LineKind = 'D' | 'T' | 'L' | 'C' | 'S' | 'E';

/** Further tables of one place are not compared, so that the counts fit into the status of a copy. */
const tablesMax = 2_000;

const hexOf = (text: string): string => new TextEncoder().encode(text).toHex();
const textOf = (hex = ''): string =>
  new TextDecoder().decode(Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)));

export function tableLine(kind: LineKind, database = '', table = '', rows: number | bigint = 0): string {
  return `${kind} ${hexOf(database)} ${hexOf(table)} ${rows}\n`;
}

/** `cause` is the problem of whatever the output leaves open. The result is empty for a place without a database. */
export function parseTableCounts(place: string, output: string, cause: string): readonly CountedDatabase[] {
  const databases = new Map<string, { readonly tables: Map<string, number | null>; isListed: boolean }>();
  const kinds = new Set<string>();
  let count = 0;
  // The last line may be cut off.
  for (const line of output.split('\n').slice(0, -1)) {
    const [kind = '', name, table, rows] = line.split(' ');
    const database = databases.get(textOf(name));
    kinds.add(kind);
    if (kind === 'D') databases.set(textOf(name), { tables: new Map(), isListed: false });
    if (database === undefined) continue;
    if (kind === 'T' && ++count <= tablesMax) database.tables.set(textOf(table), null);
    if (kind === 'L') database.isListed = true;
    if (kind === 'C' && database.tables.has(textOf(table))) database.tables.set(textOf(table), Number(rows));
  }
  const problem = count > tablesMax ? `it has more than ${tablesMax} tables` : cause;
  const found = [...databases].map(([name, { isListed, tables }]): CountedDatabase => {
    const isWhole = isListed && count <= tablesMax;
    return { place, name, tables: isWhole ? Object.fromEntries(tables) : {}, ...(!isWhole && { problem }) };
  });
  return kinds.has('S') && !kinds.has('E') ? [...found, { place, name: '', tables: {}, problem: cause }] : found;
}
