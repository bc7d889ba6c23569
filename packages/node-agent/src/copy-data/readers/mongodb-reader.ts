// Reads the IDs of the documents of MongoDB. The scripts run in `mongosh`, and in the `mongo` of images before 6.0.
import type { Database } from '../rows/catalog.ts';
import { type DatabaseListing, optionIn, type ServerReader } from './server-reader.ts';

const connect = `
shell=$(program mongosh mongo) || exit
user=$(setting MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
password=$(setting MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
export DO_NOT_TRACK=1
# The older shell prints its errors to the standard output, so only the lines of a script go there.
client() {
  script=$(cat)
  set -- --quiet --port "\${port:-27017}" --eval "$script; void 0"
  [ -z "$password" ] || set -- "$@" -u "\${user:-root}" -p "$password" --authenticationDatabase admin
  { "$shell" "$@" </dev/null; echo "exit $?"; } |
    awk '/^(T|E|v.*)$/ { print; fflush(); next } /^exit [0-9]+$/ { exit $2 } { print >"/dev/stderr" }'
}`;

const listDatabases = `const listed = db.adminCommand({ listDatabases: 1, nameOnly: true });
if (!listed.ok) throw new Error(listed.errmsg);`;

/** The counter of writes begins again with each start of the server. */
const catalogScript = `${listDatabases}
const start = db.getSiblingDB('local').startup_log.find().sort({ $natural: -1 }).limit(1).toArray().map((each) => each._id);
for (const { name } of listed.databases.filter((each) => !['admin', 'config', 'local'].includes(each.name))) {
  const tables = [];
  for (const { info, name: table } of db.getSiblingDB(name).getCollectionInfos({ type: 'collection' })) {
    if (table.startsWith('system.') && !table.startsWith('system.buckets.')) continue;
    const [stats] = db.getSiblingDB(name).getCollection(table).aggregate([{ $collStats: { latencyStats: {}, count: {} } }]).toArray();
    tables.push({ name: table, version: JSON.stringify([start, String(info.uuid), String(stats.latencyStats.writes.ops), String(stats.count)]) });
  }
  print('v' + JSON.stringify({ name, tables }));
}`;

/** The server of a copy deletes expired documents, so a collection that has any such rule need not keep one. */
const listingScript = `${listDatabases}
for (const { name } of listed.databases.filter((each) => !['admin', 'config', 'local'].includes(each.name))) {
  const tables = [];
  for (const { info, name: table } of db.getSiblingDB(name).getCollectionInfos({ type: 'collection' })) {
    if (table.startsWith('system.')) continue;
    const collection = db.getSiblingDB(name).getCollection(table);
    let row;
    try {
      const [first] = collection.find({}, { _id: 1 }).limit(1).maxTimeMS(500).toArray();
      if (first && collection.getIndexes().every((each) => each.expireAfterSeconds === undefined)) row = JSON.stringify(first._id);
    } catch (error) {}
    tables.push({ name: table, id: String(info.uuid), row });
  }
  print('v' + JSON.stringify({ name, tables }));
}`;

const idsScript = (database: string, names: readonly string[]): string => `
for (const name of ${JSON.stringify(names)}) {
  print('T');
  const text = { $convert: { input: '$_id', to: 'string', onError: '$_id' } };
  const cursor = db.getSiblingDB(${JSON.stringify(database)}).getCollection(name).aggregate([{ $project: { _id: text } }]);
  let lines = [];
  cursor.forEach((each) => {
    if (lines.push('v' + JSON.stringify(each._id)) < 10000) return;
    print(lines.join('\\n'));
    lines = [];
  });
  if (lines.length > 0) print(lines.join('\\n'));
}
print('E')`;

const id = { name: '_id', id: '_id', type: 'id' };

export const mongodbReader: ServerReader = {
  connect,
  variables: (command) => ({ port: optionIn(command, 'port') }),
  ping: `client <<'END'\n${listDatabases}\nEND`,
  refusal: /Authentication failed|requires authentication|not authorized/,
  async catalog(shell) {
    return (await shell.lines('client', catalogScript)).map((line) => {
      const { name, tables } = JSON.parse(line.slice(1)) as Database;
      return { name, tables: tables.map((each) => ({ ...each, reference: each.name, columns: [id], key: [id.name] })) };
    });
  },
  async listing(shell) {
    return (await shell.lines('client', listingScript)).map((line) => JSON.parse(line.slice(1)) as DatabaseListing);
  },
  rows: (shell, database, tables) =>
    shell.output(
      'client',
      idsScript(
        database,
        tables.map(({ reference }) => reference),
      ),
    ),
};
