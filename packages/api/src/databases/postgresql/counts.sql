create temp view counted as
  select
    c.oid::regclass as id,
    c.reltuples::bigint as estimate,
    -- A partitioned table has no pages of its own, and counts as large.
    greatest(c.relpages * 8192::bigint, case when c.relkind = 'p' then :large_bytes end) as bytes,
    encode(convert_to(current_database(), 'UTF8'), 'hex') || ' ' ||
      encode(convert_to(case when n.nspname = 'public' then '' else n.nspname || '.' end || c.relname, 'UTF8'), 'hex') as name
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'p') and not c.relispartition and n.nspname !~ '^(pg_|information_schema$|_timescaledb_)';

select line
  from (
    select 'T ' || name as line, 1 as place from counted
    union all select 'L ' || encode(convert_to(current_database(), 'UTF8'), 'hex'), 2
  ) lines
  order by place;

-- Each row has two statements, which psql then runs: one sets the time that is left, and one counts.
select
    format('select set_config(%L, greatest(1, (%s - extract(epoch from clock_timestamp())) * 1000)::int::text, false)',
      'statement_timeout', :end),
    format(form, 'C ' || name || ' ', id, estimate, :many_rows)
  from counted, (values
    (1, 'select %L || -count(*) from (select from %s limit 1) one'),
    (2, 'select %L || count(*) from %s'),
    (3, 'select %L || case when count(*) < %4$s then count(*) else -greatest(%4$s, %3$s) end from (select from %2$s limit %4$s) part'),
    (4, 'select %L || count(*) from %s')
  ) forms (pass, form)
  where pass = 1 or (pass > 2) = (bytes >= :large_bytes)
  order by pass, bytes \gexec
