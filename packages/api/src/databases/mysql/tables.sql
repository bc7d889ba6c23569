select distinct concat('D ', hex(table_schema))
  from information_schema.tables
  where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
    and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema');

select 'E';

select concat('T ', hex(table_schema), ' ', hex(table_name))
  from information_schema.tables
  where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
    and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema');

select distinct concat('L ', hex(table_schema))
  from information_schema.tables
  where table_type in ('BASE TABLE', 'SYSTEM VERSIONED')
    and table_schema not in ('mysql', 'sys', 'information_schema', 'performance_schema');
