-- Prints the statements that count, for a second client. MySQL has the first timeout and MariaDB the second, and that
-- client continues after the error of the other.
select concat(
    'set max_execution_time = cast(greatest(1, (', @deadline, ' - unix_timestamp(now(3))) * 1000) as unsigned); ',
    'set max_statement_time = greatest(0.001, ', @deadline, ' - unix_timestamp(now(3))); ',
    'select concat(''C ', hex_names, ' '', ',
    case pass
      when 1 then concat('-count(*)) from (select 1 from ', id, ' limit 1) one')
      when 3 then concat(
        'case when count(*) < ', @many_rows, ' then count(*) else -greatest(', @many_rows, ', ', estimate, ') end) ',
        'from (select 1 from ', id, ' limit ', @many_rows, ') part')
      else concat('count(*)) from ', id)
    end,
    ';')
  from (
    select
      concat(hex(table_schema), ' ', hex(table_name)) as hex_names,
      -- char(96) is the backtick.
      concat(char(96), replace(table_schema, char(96), char(96, 96)), char(96), '.',
        char(96), replace(table_name, char(96), char(96, 96)), char(96)) as id,
      ifnull(table_rows, 0) as estimate,
      ifnull(data_length, 0) as bytes
    from information_schema.tables
    where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
      and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema')
  ) counted, (select 1 as pass union all select 2 union all select 3 union all select 4) passes
  where pass = 1 or (pass > 2) = (bytes >= @large_bytes)
  order by pass, bytes;
