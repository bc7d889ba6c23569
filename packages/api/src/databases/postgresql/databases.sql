select encode(convert_to(datname, 'UTF8'), 'hex') || ' ' || datname
  from pg_database
  where datallowconn and not datistemplate
