export PGUSER="$(setting POSTGRES_USER POSTGRESQL_USERNAME PGUSER)"
export PGPASSWORD="$(setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD PGPASSWORD)"
: "${PGUSER:=postgres}"
names=$(psql -XAtqw -d template1 -c "$databases_sql") || exit
printf '%s\n' "$names" | while read -r hex name; do echo "D $hex"; done
echo E
printf '%s\n' "$names" | while read -r hex name; do
  printf '%s\n' "$counts_sql" |
    PGDATABASE=$name psql -XAtqw -v end="$end" -v many_rows="$many_rows" -v large_bytes="$large_bytes" 2>/dev/null
done
