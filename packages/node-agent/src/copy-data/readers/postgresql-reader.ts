import { messageOf } from '@berth/world';
import { type Database, type Table, valueLengthMax } from '../rows/catalog.ts';
import { ReadTimeout } from './client-run.ts';
import {
  type DatabaseListing,
  flushedFiles,
  type HeldLock,
  type ServerReader,
  type ServerShell,
} from './server-reader.ts';

/** `postmaster.pid` has the port and the directory of the socket. */
const connect = `
psql=$(program psql) || exit
export PGUSER="$(setting POSTGRES_USER POSTGRESQL_USERNAME PGUSER)"
export PGPASSWORD="$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD PGPASSWORD)"
export PGDATABASE="\${database:-template1}" PGCLIENTENCODING=UTF8
: "\${PGUSER:=postgres}"
if [ -r "$directory/postmaster.pid" ]; then
  { read -r _; read -r _; read -r _; read -r port; read -r socket; } <"$directory/postmaster.pid"
  export PGPORT="$port" PGHOST="\${socket:-localhost}"
fi
client() { "$psql" -XAtqw -v ON_ERROR_STOP=1 "$@"; }`;

/** Every value has one text, and a policy that would hide rows is an error. */
const settings = `set statement_timeout = 0; set lock_timeout = 0; set row_security = off; set search_path = pg_catalog;
set time zone 0; set datestyle = 'ISO'; set intervalstyle = 'postgres'; set extra_float_digits = 3;
set bytea_output = 'hex'; set jit = off;`;

const databasesQuery =
  'select to_json(datname) from pg_database where datallowconn and not datistemplate order by datname';

const tableName = "case when n.nspname = 'public' then '' else n.nspname || '.' end || c.relname";
const isOwnTable = `c.relkind in ('r', 'p') and not c.relispartition
  and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')`;
const isOwnSchema = "n.nspname !~ '^(pg_|information_schema$)'";

/** A checkpoint does not write an unlogged table, so it has no file that could show a change. */
const tablesQuery = `select jsonb_build_object(
  'name', ${tableName},
  'reference', case when c.relkind = 'p' then '' else 'only ' end || format('%I.%I', n.nspname, c.relname),
  'columns', array(
    select jsonb_build_object('name', attname, 'id', c.oid || '.' || attnum, 'type', format_type(atttypid, atttypmod))
    from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped order by attnum),
  'key', array(
    select attname from pg_index join pg_attribute on attrelid = indrelid and attnum = any(indkey)
    where indrelid = c.oid and indisprimary),
  'files', array(
    select case when relpersistence = 'p' then pg_relation_filepath(oid) end from pg_class
    where oid = any(parts) and relkind <> 'p'),
  'lockIds', array(
    select (select oid from pg_database where datname = current_database()) || ' ' || id
    from (select unnest(parts) union select indexrelid from pg_index where indrelid = any(parts)) ids (id)))
from pg_class c join pg_namespace n on n.oid = c.relnamespace,
  lateral (select array(select c.oid union select relid::oid from pg_partition_tree(c.oid))) tree (parts)
where ${isOwnTable}
  and (${isOwnSchema} or c.oid = 'pg_largeobject'::regclass and exists (select from pg_largeobject_metadata))
order by c.relpages, c.oid`;

const listingSettings = `set default_transaction_read_only = on; set lock_timeout = '100ms'; set statement_timeout = '5s';`;
const ownTables = `pg_class c join pg_namespace n on n.oid = c.relnamespace where ${isOwnTable} and ${isOwnSchema}`;

/** Each table has a statement of its own, whose failure ends nothing else. `ctid` and `xmin` identify the version of a row. */
const listingScript = String.raw`${settings} ${listingSettings} set synchronize_seqscans = off;
select jsonb_build_object('name', ${tableName}, 'id', c.oid::text) from ${ownTables};
\set ON_ERROR_STOP off
select $$set statement_timeout = '500ms'$$ union all select format($$
  select jsonb_build_object('id', %L, 'row', concat_ws(' ', part, place, writer))
  from (select tableoid, ctid, xmin from %s %I.%I limit 1) one (part, place, writer)
  join pg_class on oid = part and relpersistence = 'p' and relkind = 'r'$$,
  c.oid, case when c.relkind = 'r' then 'only' end, n.nspname, c.relname) from ${ownTables} \gexec`;

/** Prints the table and the column of each sequence that lags. The index gives the largest value without a scan. */
const laggingScript = String.raw`
\set ON_ERROR_STOP off
select format($$select jsonb_build_array(%L, %L) from %s where last_value::numeric + is_called::int <= (select max(%I) from %s)$$,
  ${tableName}, a.attname, s.seqrelid::regclass, a.attname, c.oid::regclass)
from pg_sequence s join pg_depend d on d.classid = 'pg_class'::regclass and d.objid = s.seqrelid and d.refclassid = d.classid
  join pg_attribute a on a.attrelid = d.refobjid and a.attnum = d.refobjsubid, ${ownTables} and c.oid = a.attrelid
  and s.seqincrement > 0 and not s.seqcycle
  and exists (select from pg_index where indrelid = c.oid and indisunique and indnatts = 1 and indkey[0] = a.attnum) \gexec`;

const locksQuery = `select database || ' ' || relation, mode = 'AccessExclusiveLock', virtualtransaction from pg_locks
where locktype = 'relation' and granted
  and mode in ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock');`;

type ListedTable = Table & { readonly files: readonly (string | null)[] };

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

function copyStatement({ columns, reference }: Table): string {
  const texts = columns.map(({ name }, index) => `${quoted(name)}::text as c${index}`);
  const fields = columns.map(
    (_, at) => `case when octet_length(c${at}) > ${valueLengthMax} then 'h' || md5(c${at}) else 'v' || c${at} end`,
  );
  // The offset keeps each value from being converted twice.
  const rows = `select ${fields.join() || "'v'"} from (select ${texts} from ${reference} offset 0) texts`;
  return `select 'T'; copy (${rows}) to stdout (null 'NULL');`;
}

async function listedTables(shell: ServerShell, database: string): Promise<Database & { tables: ListedTable[] }> {
  try {
    const lines = await shell.lines('client', `${settings} ${tablesQuery}; ${laggingScript}`, { database });
    const found = lines.map((line) => JSON.parse(line) as ListedTable | [string, string]);
    const lagging = found.filter((each) => Array.isArray(each));
    const tables = found.flatMap((each) =>
      Array.isArray(each)
        ? []
        : { ...each, lagging: lagging.flatMap(([table, column]) => (table === each.name ? column : [])) },
    );
    return { name: database, tables };
  } catch (error) {
    if (error instanceof ReadTimeout) throw error;
    return { name: database, tables: [], problem: messageOf(error) };
  }
}

async function listingOf(shell: ServerShell, database: string): Promise<DatabaseListing> {
  try {
    const lines = await shell.lines('client', listingScript, { database });
    const found = lines.map((line) => JSON.parse(line) as { id: string; name?: string; row?: string });
    const rows = new Map(found.flatMap(({ id, row }) => (row === undefined ? [] : [[id, row]])));
    const tables = found.flatMap(({ id, name }) => (name === undefined ? [] : { name, id, row: rows.get(id) }));
    return { name: database, tables };
  } catch (error) {
    if (error instanceof ReadTimeout) throw error;
    return { name: database, tables: [], problem: messageOf(error) };
  }
}

export const postgresqlReader: ServerReader = {
  connect,
  ping: "client -c 'select'",
  refusal: /authentication failed|no password supplied|role .* does not exist|pg_hba\.conf/,
  async catalog(shell) {
    const listed: Awaited<ReturnType<typeof listedTables>>[] = [];
    for (const line of await shell.lines('client', databasesQuery))
      listed.push(await listedTables(shell, JSON.parse(line)));
    const states = await flushedFiles(shell, 'checkpoint', (path) => path.replace(/\.\d+$/, ''));
    const withVersion = ({ files, ...table }: ListedTable): Table => {
      const own = files.map((file) => states.get(file ?? ''));
      return { ...table, version: own.length === 0 || own.includes(undefined) ? undefined : own.toSorted().join() };
    };
    return listed.map((database) => ({ ...database, tables: database.tables.map(withVersion) }));
  },
  async listing(shell) {
    const listed: DatabaseListing[] = [];
    for (const line of await shell.lines('client', `${listingSettings} ${databasesQuery}`))
      listed.push(await listingOf(shell, JSON.parse(line)));
    return listed;
  },
  rows: (shell, database, tables) =>
    shell.output('client', [settings, ...tables.map(copyStatement), "select 'E';"].join('\n'), { database }),
  lockProbe(databases) {
    const owners = new Map(
      databases.flatMap(({ name: database, tables }) =>
        tables.flatMap(({ lockIds = [], name: table }) => lockIds.map((id) => [id, { database, table }] as const)),
      ),
    );
    return {
      statements: locksQuery,
      options: '',
      locksIn: (lines) =>
        lines.flatMap((line): HeldLock | readonly [] => {
          const [id = '', isExclusive, holder = ''] = line.split('|');
          const owner = owners.get(id);
          return owner === undefined ? [] : { ...owner, holder, blocks: isExclusive === 't' ? 'reads' : 'writes' };
        }),
    };
  },
};
