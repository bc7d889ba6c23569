# Runs before the `count.sh` of a kind, with any POSIX shell, in each container that has a process with the name of one of
# its `programs`. That script uses the client and the password of the container. It gets the functions below and these variables:
#
#   $end         The deadline, in seconds since the epoch. Each statement needs a timeout, so that no lock outlasts it.
#   $many_rows   A large table is first counted up to this number.
#   $large_bytes A table of this size is large.
#   $NAME_sql    The text of each file NAME.sql in its directory.
#
# It prints these lines, in which names are hexadecimal UTF-8. The first line of its error output explains a failure.
#
#   D DATABASE             The database exists.
#   E                      All databases have been named.
#   T DATABASE TABLE       The database has this table. The line follows its D.
#   L DATABASE             All its tables have been named.
#   C DATABASE TABLE ROWS  The last such line counts. -1 means some rows, and another negative number is an estimate.
#
# A script counts in four passes: whether each table has a row, the small tables, the large ones up to $many_rows, and the
# large ones completely. So a large table that is intact takes no time from one that has lost its rows.

end=$(($(date +%s) + $1 + 1))
large_bytes=8388608

# Whether a process has one of the names.
runs() {
  for file in /proc/[0-9]*/comm; do
    read -r name <"$file" 2>/dev/null || continue
    for wanted; do [ "$name" != "$wanted" ] || return 0; done
  done
  return 1
}

# Prints the first of the variables that has a value, or whose twin NAME_FILE names a file with one.
setting() {
  for name; do
    eval "value=\${$name-} file=\${${name}_FILE-}"
    [ -n "$value" ] || [ -z "$file" ] || value=$(cat "$file")
    [ -z "$value" ] || { printf %s "$value"; return; }
  done
}
