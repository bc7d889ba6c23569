// Reads MySQL and MariaDB.
import { type Database, type Table, valueLengthMax } from '../rows/catalog.ts';
import { flushedFiles, type HeldLock, optionIn, type ServerReader, type ServerShell } from './server-reader.ts';

/** The user of the application serves if the password of root is random. */
const connect = `
mysql=$(program mariadb mysql) || exit
client() {
  MYSQL_PWD=$password "$mysql" --user="$user" \${socket:+"--socket=$socket"} --batch --quick --skip-column-names \\
    --default-character-set=utf8mb4 "$@"
}
user=root password=$(setting MYSQL_ROOT_PASSWORD MARIADB_ROOT_PASSWORD)
other=$(setting MYSQL_USER MARIADB_USER)
case $other:$(client -e 'do 1' 2>&1 </dev/null) in
  ?*:*'Access denied'*) user=$other password=$(setting MYSQL_PASSWORD MARIADB_PASSWORD) ;;
esac`;

const ownSchemas = "not in ('mysql', 'sys', 'information_schema', 'performance_schema')";
const catalogQueries = (tableOrder: string): string => `
select 'D', hex(schema_name) from information_schema.schemata where schema_name ${ownSchemas} order by schema_name;
select 'T', hex(table_schema), hex(table_name), hex(ifnull(engine, '')) from information_schema.tables
  where table_schema ${ownSchemas} and table_type in ('BASE TABLE', 'SYSTEM VERSIONED') order by ${tableOrder};
select 'C', hex(table_schema), hex(table_name), hex(column_name), hex(column_key),
    hex(concat(column_type, ifnull(concat(' charset ', character_set_name), '')))
  from information_schema.columns where table_schema ${ownSchemas} order by ordinal_position;`;

/** These engines write a table's pages to its own files on request. */
const flushingEngines = ['InnoDB', 'MyISAM', 'Aria'];
const lockTimeoutError = '1205';

const quoted = (name: string): string => `\`${name.replaceAll('`', '``')}\``;

/** The name in a file's path. That of other characters comes from a table of the server, so such a table has no version. */
const fileName = (name: string): string =>
  name.replaceAll(/[^\w]/g, (each) => `@${each.charCodeAt(0).toString(16).padStart(4, '0')}`);

function selectStatement({ columns, reference }: Table): string {
  const fields = columns.map(({ name, type }) => {
    // The text of a FLOAT has only six digits.
    const number = type.startsWith('float') ? `${quoted(name)} + 0e0` : quoted(name);
    const value = type.includes(' charset ') ? `convert(${quoted(name)} using utf8mb4)` : number;
    const bytes = `cast(${value} as binary)`;
    return `if(length(${bytes}) > ${valueLengthMax}, concat(_binary 'h', sha2(${bytes}, 256)), concat('v', ${bytes}))`;
  });
  return `select 'T'; select ${fields} from ${reference};`;
}

/** The rows that `catalogQueries` give for databases, tables or columns. */
async function catalogRows(shell: ServerShell, input: string): Promise<(kind: 'D' | 'T' | 'C') => readonly string[][]> {
  const rows = (await shell.lines('client', input)).map((line) => line.split('\t'));
  return (kind) =>
    rows
      .filter(([first]) => first === kind)
      .map((row) => row.slice(1).map((hex) => Buffer.from(hex, 'hex').toString()));
}

const referenceOf = ([database = '', table = '']: readonly string[]): string => `${quoted(database)}.${quoted(table)}`;

/** Each of the two products skips the comment with the setting of the other. */
const timeouts = (ms: number): string =>
  `set lock_wait_timeout = 1 /*M!100101 , max_statement_time = ${ms / 1_000} */ /*!50708 , max_execution_time = ${ms} */;`;

export const mysqlReader: ServerReader = {
  connect,
  variables: (command) => ({ socket: optionIn(command, 'socket') }),
  ping: "client -e 'do 1'",
  refusal: /Access denied/,
  async catalog(shell) {
    const of = await catalogRows(shell, catalogQueries('data_length'));
    const [columns, listed] = [Map.groupBy(of('C'), referenceOf), of('T')];
    const flushed = new Set(listed.filter(([, , engine = '']) => flushingEngines.includes(engine)).map(referenceOf));
    const flush = `set lock_wait_timeout = 5; flush tables ${[...flushed]} for export; unlock tables;`;
    const states = await flushedFiles(
      shell,
      flush,
      (path) => /^([^#]*)(?:#.*)?\.(?:ibd|MYD|MAD)$/.exec(path)?.[1] ?? '',
    );
    const tableOf = (row: readonly string[]): Table => {
      const [[database = '', name = ''], reference] = [row, referenceOf(row)];
      const own = columns.get(reference) ?? [];
      return {
        ...{ name, reference },
        columns: own.map(([, , column = '', , type = '']) => ({ name: column, id: `${column} ${type}`, type })),
        key: own.flatMap(([, , column = '', key]) => (key === 'PRI' ? column : [])),
        version: flushed.has(reference) ? states.get(`${fileName(database)}/${fileName(name)}`) : undefined,
      };
    };
    return of('D').map(
      ([name = '']): Database => ({ name, tables: listed.filter(([own]) => own === name).map(tableOf) }),
    );
  },
  async listing(shell) {
    const of = await catalogRows(shell, timeouts(5_000) + catalogQueries('table_name'));
    const [columns, listed] = [Map.groupBy(of('C'), referenceOf), of('T')];
    const probes = listed.flatMap((row, index) => {
      const values = columns
        .get(referenceOf(row))
        ?.map(([, , name = '']) => `left(cast(${quoted(name)} as binary), 255)`);
      const probe = `select ${index}, sha2(concat_ws(',', ${values}), 256) from ${referenceOf(row)} limit 1;`;
      return flushingEngines.includes(row[2] ?? '') ? probe : [];
    });
    // The failure of one table ends nothing else.
    const lines = await shell.lines('client --force; :', [timeouts(500), ...probes, "select 'E';"].join('\n'));
    if (lines.at(-1) !== 'E') throw new Error('the server has ended the connection');
    const rows = new Map(lines.map((line) => line.split('\t') as [string, string]));
    const tables = listed.map(([database, name = ''], index) => ({
      database,
      name,
      id: '',
      row: rows.get(`${index}`),
    }));
    return of('D').map(([name = '']) => ({ name, tables: tables.filter(({ database }) => database === name) }));
  },
  rows(shell, _database, tables) {
    const settings = "set time_zone = '+00:00', net_write_timeout = 3600, sql_select_limit = 18446744073709551615;";
    return shell.output('client --unbuffered', [settings, ...tables.map(selectStatement), "select 'E';"].join('\n'));
  },
  /** MariaDB does not list its metadata locks by default, so each table is tried. */
  lockProbe(databases) {
    const probes = databases.flatMap(({ name: database, tables }) =>
      tables.flatMap(({ name: table, reference }) =>
        (['reads', 'writes'] as const).map((blocks) => ({ database, table, blocks, holder: '', reference })),
      ),
    );
    const statements = probes.map(
      ({ blocks, reference }, index) =>
        `select ${index};\nselect 1 from ${reference} limit 0 ${blocks === 'writes' ? 'for update' : ''};\nshow errors;`,
    );
    return {
      statements: ['set lock_wait_timeout = 0;', ...statements].join('\n'),
      options: '--force',
      locksIn: (lines) =>
        lines.flatMap((line, at): HeldLock | readonly [] =>
          line.split('\t')[1] === lockTimeoutError ? (probes[Number(lines[at - 1])] ?? []) : [],
        ),
    };
  },
};
