// The script that counts rows in the container of a database server, with the client and the password that it has there.
// It prints the lines of `parseTableCounts`. Every statement gets the time that is left, so none holds a lock beyond it.

import { manyRows } from '@berth/api/internal';

const largeBytes = 8 * 2 ** 20;
const countOrEstimate = (estimate: string): string =>
  `case when count(*) < ${manyRows} then count(*) else -greatest(${manyRows}, ${estimate}) end`;

/**
 * The passes find whether each table has a row, count the small tables, count the large ones up to `manyRows`, and count
 * them completely. So a large table that is intact takes no time from one that has lost its rows.
 */
const postgresCounts = String.raw`
create temp view counted as select c.oid::regclass as id, c.reltuples::bigint as estimate,
  greatest(c.relpages * 8192::bigint, case when c.relkind = 'p' then ${largeBytes} end) as bytes,
  encode(convert_to(current_database(), 'UTF8'), 'hex') || ' ' ||
  encode(convert_to(case when n.nspname = 'public' then '' else n.nspname || '.' end || c.relname, 'UTF8'), 'hex') as name
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'p') and not c.relispartition and n.nspname !~ '^(pg_|information_schema$|_timescaledb_)';
select line from (select 'T ' || name as line, 1 as place from counted
  union all select 'L ' || encode(convert_to(current_database(), 'UTF8'), 'hex'), 2) lines order by place;
select format('select set_config(%L, greatest(1, (%s - extract(epoch from clock_timestamp())) * 1000)::int::text, false)',
    'statement_timeout', :end), format(form, 'C ' || name || ' ', id, estimate)
  from counted, (values (1, 'select %L || -count(*) from (select from %s limit 1) one'), (2, 'select %L || count(*) from %s'),
    (3, 'select %L || ${countOrEstimate('%3$s')} from (select from %2$s limit ${manyRows}) part'), (4, 'select %L || count(*) from %s')) forms (pass, form)
  where pass = 1 or (pass > 2) = (bytes >= ${largeBytes})
  order by pass, bytes \gexec`;

const mysqlTables = `from information_schema.tables where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
  and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')`;
const mysqlName = "hex(table_schema), ' ', hex(table_name)";
const mysqlId = `char(96), replace(table_schema, char(96), char(96, 96)), char(96), '.', char(96), replace(table_name, char(96), char(96, 96)), char(96)`;
/** MySQL has the first variable and MariaDB the second. The client continues after the error of the other. */
const mysqlLimit = `'set max_execution_time = cast(greatest(1, ($end - unix_timestamp(now(3))) * 1000) as unsigned); set max_statement_time = greatest(0.001, $end - unix_timestamp(now(3))); '`;
const mysqlPass = (count: string, end = '', condition = 'true'): string =>
  `select concat(${mysqlLimit}, 'select concat(''C ', ${mysqlName}, ' '', ${count}', ${mysqlId}, '${end};') ${mysqlTables} and ${condition} order by data_length;`;
const isLarge = `ifnull(data_length, 0) >= ${largeBytes}`;
const mysqlPasses = [
  mysqlPass('-count(*)) from (select 1 from ', ' limit 1) one'),
  mysqlPass('count(*)) from ', '', `not ${isLarge}`),
  mysqlPass(
    `${countOrEstimate("', ifnull(table_rows, 0), '")}) from (select 1 from `,
    ` limit ${manyRows}) part`,
    isLarge,
  ),
  mysqlPass('count(*)) from ', '', isLarge),
].join(' ');

/** Its argument is the time limit in seconds. It prints nothing in a container without such a server. */
export const countScript: string = `
end=$(($(date +%s) + $1 + 1))
runs() {
  for file in /proc/[0-9]*/comm; do
    read -r name <"$file" 2>/dev/null || continue
    for wanted; do [ "$name" != "$wanted" ] || return 0; done
  done
  return 1
}
setting() {
  for name; do
    eval "value=\\\${$name-} file=\\\${\${name}_FILE-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || { printf %s "$value"; return; }
  done
}
if runs postgres postmaster; then
  echo S
  export PGUSER="$(setting POSTGRES_USER POSTGRESQL_USERNAME PGUSER)" PGPASSWORD="$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD PGPASSWORD)"
  : "\${PGUSER:=postgres}"
  names=$(psql -XAtqw -d template1 -c "select encode(convert_to(datname, 'UTF8'), 'hex') || ' ' || datname from pg_database where datallowconn and not datistemplate") || exit
  printf '%s\\n' "$names" | while read -r hex name; do echo "D $hex"; done
  echo E
  printf '%s\\n' "$names" | while read -r hex name; do
    PGDATABASE=$name psql -XAtqw -v end=$end 2>/dev/null <<'SQL'${postgresCounts}
SQL
  done
elif runs mysqld mariadbd; then
  echo S
  client=$(command -v mariadb || command -v mysql) || { echo 'the image has no client' >&2; exit 1; }
  sql() { MYSQL_PWD=$password "$client" --user="$user" --batch --raw --skip-column-names --default-character-set=utf8mb4 "$@"; }
  user=root password=$(setting MYSQL_ROOT_PASSWORD MARIADB_ROOT_PASSWORD)
  sql -e 'do 1' 2>/dev/null || user=$(setting MYSQL_USER MARIADB_USER) password=$(setting MYSQL_PASSWORD MARIADB_PASSWORD)
  sql -e "select distinct concat('D ', hex(table_schema)) ${mysqlTables}; select 'E';
    select concat('T ', ${mysqlName}) ${mysqlTables}; select distinct concat('L ', hex(table_schema)) ${mysqlTables}" || exit
  sql -e "${mysqlPasses}" |
    sql --force --unbuffered 2>/dev/null
fi
`;
