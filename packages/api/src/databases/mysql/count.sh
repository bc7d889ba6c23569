client=$(command -v mariadb || command -v mysql) || { echo 'the image has no client' >&2; exit 1; }
sql() {
  MYSQL_PWD=$password "$client" --user="$user" --batch --raw --skip-column-names --default-character-set=utf8mb4 "$@"
}
user=root password=$(setting MYSQL_ROOT_PASSWORD MARIADB_ROOT_PASSWORD)
sql -e 'do 1' 2>/dev/null || user=$(setting MYSQL_USER MARIADB_USER) password=$(setting MYSQL_PASSWORD MARIADB_PASSWORD)
sql -e "$tables_sql" || exit
sql -e "set @deadline = $end, @many_rows = $many_rows, @large_bytes = $large_bytes;
$counts_sql" | sql --force --unbuffered 2>/dev/null
