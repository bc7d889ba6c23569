import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, onTestFailed, test } from 'vitest';
import { blocksOf } from '../repository/markdown.ts';
import { BareMachines } from '../system/support/bare-machines.ts';
import { root, run } from '../system/support/command.ts';
import { keepLogText } from '../system/support/kept-logs.ts';
import { copyLibraries } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';

/** Includes the blocks in numbered lists. */
const pageOf = (name: string) =>
  blocksOf(readFileSync(`${root}docs/operations/${name}.md`, 'utf8').replaceAll(/^ {3}(?! )/gm, ''));
const [backups, restoring] = [pageOf('backup-restore'), pageOf('restoring')];
const image = 'berth.test/sqlite:1';

/** Commits rows without a pause, in a database with a write-ahead log. It logs a row after its commit. */
const writer = `
trap 'exit 0' TERM
sqlite3 /data/db 'pragma journal_mode=wal; create table if not exists rows(id integer primary key, filler)'
while :; do echo "insert into rows(filler) values (randomblob(2000)); select 'committed ' || max(id) from rows;"; sleep 0.02; done |
  sqlite3 -cmd '.timeout 60000' /data/db &
wait`;

/** The database has no hooks, as the manual advises. */
function manifest(): string {
  const container = {
    name: 'db',
    image,
    command: ['sh', '-c', writer],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  };
  const template = `metadata: { labels: { app: db } }
spec:
  containers: ${JSON.stringify([container])}
  volumes: [{ name: data, persistentVolumeClaim: { claimName: data } }]`;
  return `
apiVersion: v1
kind: Namespace
metadata: { name: shop }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data, namespace: shop }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: shop }
spec:
  serviceName: db
  selector: { matchLabels: { app: db } }
  template:
${template.replaceAll(/^/gm, '    ')}
`;
}

/** An archive with BusyBox, and this machine's sqlite3 with its libraries. */
async function buildImage(directory: string): Promise<void> {
  const assembly = `mkdir image; cd image
cp -L --parents /bin/busybox /usr/bin/sqlite3 .
${copyLibraries('/usr/bin/sqlite3')}
for applet in sh sleep; do ln -s busybox bin/$applet; done
tar --create --file ../image.tar .`;
  await run('sh', ['-ec', assembly], { cwd: directory });
}

/** A server and a node. `shared` stands for a network file system, a registry and a password manager. */
async function site(shared: string, first: number) {
  const machines = new BareMachines(2, first);
  const [server, node] = [`machine-${first}`, `machine-${first + 1}`];
  const shell = (name: string, commands: string) =>
    machines.shell(
      name,
      commands.replaceAll('/mnt/backups', `${shared}/target`).replaceAll('10.0.0.1', machines.addresses[0] ?? ''),
    );
  const query = async (sql: string): Promise<string> =>
    (await shell(server, `berth exec -n shop db-0 -- sqlite3 -cmd '.timeout 60000' /data/db "${sql}"`)).trim();
  return {
    async [Symbol.asyncDispose](): Promise<void> {
      const logs = await machines.logs();
      onTestFailed(() => keepLogText(() => logs));
      await machines[Symbol.asyncDispose]();
    },
    onServer: (commands: string) => shell(server, commands),
    onNode: (commands: string) => shell(node, commands),
    copyToken: () => machines.copy(server, 'agent.token'),
    query,
    rowsAbove: async (count: number): Promise<number> =>
      Number(
        await until({
          what: `more than ${count} rows`,
          withinMs: 120_000,
          poll: () => query('select max(id) from rows'),
          condition: (seen) => Number(seen) > count,
        }),
      ),
    async boot(): Promise<void> {
      await machines.boot();
      await shell(node, `docker -H unix:///run/docker.sock import ${shared}/image.tar ${image}`);
    },
  };
}

const commandsFor = (blocks: typeof backups, word: string): readonly string[] =>
  blocks.filter(({ words }) => words.includes(word)).map(({ text }) => text);

test('a database that writes all the time survives the loss of all machines, following the manual', async () => {
  await using directory = await temporaryDirectory('recovery');
  const shared = directory.path;
  const steps: string[] = [];
  onTestFailed(() => void process.stderr.write(steps.join('\n')));
  mkdirSync(join(shared, 'target'));
  writeFileSync(join(shared, 'shop.yaml'), manifest());
  await buildImage(shared);
  const [joinNode = ''] = commandsFor(restoring, 'new-node');
  const fingerprint = (count: number): string =>
    `select count(*), hex(sha3_query('select * from rows where id <= ${count}')) from rows where id <= ${count}`;
  let committed: number;
  let expected: string;
  {
    await using old = await site(shared, 1);
    await old.boot();
    await old.onServer('berth server install; berth token create --role agent > agent.token');
    old.copyToken();
    await old.onNode(joinNode);
    await old.onServer(`berth apply -f ${shared}/shop.yaml`);
    committed = await old.rowsAbove(50);
    for (const commands of commandsFor(backups, 'old-server')) steps.push(await old.onServer(commands));
    expect(steps.join('')).toContain('backup first is valid');
    await old.onServer(`cp backup.password ${shared}`);

    // The agent is killed during the upload. It repeats the copy when it starts again.
    const killing = old.onNode(
      `timeout 120 sh -c 'until pgrep -x restic >/dev/null; do sleep 0.02; done'; kill -9 "$(cat /run/units/berth-agent.service.pid)"`,
    );
    const interrupted = await old.onServer('berth backup create interrupted -n shop 2>&1 || berth status || true');
    await killing;
    steps.push(interrupted);
    expect(interrupted).toContain('backup interrupted completed: stored the objects and 1 volume');
    await old.rowsAbove(await old.rowsAbove(committed));

    await old.query('create table later(id)');
    for (const commands of commandsFor(restoring, 'old-server')) steps.push(await old.onServer(commands));
    await old.rowsAbove(committed);
    expect(await old.query("select count(*) from sqlite_master where name = 'later'")).toBe('0');

    committed = await old.rowsAbove(committed);
    expected = await old.query(fingerprint(committed));
    steps.push(await old.onServer('berth backup create last'));
  }

  await using fresh = await site(shared, 3);
  await fresh.boot();
  const [restore = '', enable = ''] = commandsFor(restoring, 'new-server');
  steps.push(await fresh.onServer(`cp ${shared}/backup.password .\n${restore}`));
  fresh.copyToken();
  await fresh.onNode(joinNode);
  await fresh.rowsAbove(await fresh.rowsAbove(committed));
  expect(await fresh.query(fingerprint(committed))).toBe(expected);
  expect(await fresh.query('pragma integrity_check')).toBe('ok');
  expect(await fresh.onServer('berth get nodes --output name')).toBe('node/machine-4\n');
  expect(await fresh.onServer(`${enable}\nberth backup create again`)).toContain(
    'backup again completed: stored the state, the keys and 1 volume',
  );
});
