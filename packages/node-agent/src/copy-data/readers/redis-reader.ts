// Reads the keys of Redis and Valkey. Each numbered database is a table with one column.
import { optionIn, type ServerReader, type ServerShell } from './server-reader.ts';

/** The client exits with 0 after an error of the server, so each script checks the form of its answer. */
const connect = `
cli=$(program redis-cli valkey-cli) || exit
configured() { [ -r "$config" ] && sed -n "s/^$1 *\\"\\{0,1\\}\\([^\\"]*\\).*/\\1/p" "$config" | tail -n 1; }
port=\${port:-$(configured port)}
port=\${port:-$(setting REDIS_PORT_NUMBER VALKEY_PORT_NUMBER)}
client() { "$cli" -p "\${port:-6379}" --raw "$@" </dev/null; }
given=\${REDISCLI_AUTH-}
unset REDISCLI_AUTH
case $(client ping 2>&1) in *NOAUTH*)
  : "\${password:=$(configured requirepass)}"
  : "\${password:=$(setting $password_variable given REDIS_PASSWORD VALKEY_PASSWORD)}"
  [ -z "$password" ] || export REDISCLI_AUTH="$password" ;;
esac`;

const scan = `local page = redis.call('scan', ARGV[1], 'count', 10000)
local lines = {page[1]}
for at, key in ipairs(page[2]) do lines[at + 1] = 'h' .. redis.sha1hex(key) end
return lines`;

const keysScript = `
for number in $numbers; do
  echo T
  cursor=0
  while :; do
    page=$(client -n "$number" eval "$scan" 0 "$cursor") || exit
    cursor=$(printf '%s\\n' "$page" | sed -n 1p)
    case $cursor in '' | *[!0-9]*) echo "$cursor" >&2; exit 1 ;; esac
    printf '%s\\n' "$page" | sed 1d
    [ "$cursor" != 0 ] || break
  done
done
echo E`;

const pingScript = 'answer=$(client ping 2>&1); [ "$answer" = PONG ] || { echo "$answer" >&2; exit 1; }';
const key = { name: 'key', id: 'key', type: 'key' };

/** The fields of INFO, the numbered databases that have keys, and a text that changes with every write. */
async function infoOf(shell: ServerShell) {
  const lines = await shell.lines(`${pingScript}; client info`);
  const facts = new Map(lines.map((line) => line.trim().split(':', 2) as [string, string]));
  // The number of changes begins again with each save, and the server with each start.
  const state = ['run_id', 'rdb_last_save_time', 'rdb_changes_since_last_save'].map((name) => facts.get(name));
  if (state.includes(undefined)) throw new Error(`the command INFO has answered: ${lines[0]}`);
  return { facts, names: [...facts.keys()].filter((name) => /^db\d+$/.test(name)), state: state.join() };
}

export const redisReader: ServerReader = {
  connect,
  variables(command) {
    const password = optionIn(command, 'requirepass');
    const [, variable = ''] = /^\$\{?([A-Za-z_]\w*)\}?$/.exec(password) ?? [];
    const config = /\S+\.conf\b/.exec(command.join(' '))?.[0] ?? '';
    return { config, password: variable ? '' : password, password_variable: variable, port: optionIn(command, 'port') };
  },
  ping: pingScript,
  refusal: /NOAUTH|WRONGPASS|AUTH failed/,
  async catalog(shell) {
    const { names, state } = await infoOf(shell);
    const tables = names.map((name) => ({
      name,
      reference: name.slice(2),
      columns: [key],
      key: [key.name],
      version: `${name} ${state}`,
    }));
    return [{ name: '', tables }];
  },
  /** A numbered database exists only through its keys. So it is listed only if they are on disk, and some never expire. */
  async listing(shell) {
    const { facts, names, state } = await infoOf(shell);
    const isSaved = facts.get('rdb_changes_since_last_save') === '0' || facts.get('aof_enabled') === '1';
    const lasting = names.filter((name) => !/^keys=(\d+),expires=\1,/.test(facts.get(name) ?? ''));
    const listed = isSaved && facts.get('role') === 'master' ? lasting : [];
    return [{ name: '', tables: listed.map((name) => ({ name, id: state, row: state })) }];
  },
  rows: (shell, _database, tables) =>
    shell.output(keysScript, '', { scan, numbers: tables.map(({ reference }) => reference).join(' ') }),
};
