import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { formatTime } from '@berth/api';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { addOrRestoreServer, type ServerRestoreFlags } from '../src/remote/server-restore.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

// test/long/server-restore.test.ts runs the real restore. Here, the machine's `berth` only records what it gets.
const url = 's3:https://127.0.0.1:1/bucket';
const secrets = { password: "it's a $(secret)", key: 'secret-of-s3' };

function setUp() {
  const { berth, read, root, script, sshProgram } = sshStandIn();
  const terminal = recordingTerminal();
  const write = (path: string, text: string): string => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
    return join(root, path);
  };
  const backup = (name: string, hours: number, fields: object = {}) => ({
    ...{ name, namespace: 'kube-system', scope: 'Cluster', state: 'Completed', volumes: 2, bytes: 2048 },
    ...{ startedAt: formatTime(Date.now() - hours * 3_600_000), ...fields },
  });
  const items = [
    backup('whole', 72),
    backup('partial', 20, { state: 'PartiallyFailed' }),
    backup('of-team', 1, { namespace: 'shop', scope: 'Namespace' }),
  ];
  const list = write('list.json', JSON.stringify({ items, accounts: ['admin/ann', 'user/bob'] }));
  script(
    'tools/berth',
    `echo "$*" >> ${root}/calls
[ "$1" = backup ] || exec ${berth} "$@"
[ "$2" != list ] || exec cat ${list}
for word; do [ ! -f "$word" ] || { cat "$word" >> ${root}/received; echo "$word" > ${root}/last-file; }; done`,
  );
  const context = {
    ...{ terminal, world: realWorld, local: { version: '1.2.3', directory: dirname(berth) } },
    ...{ devKubeconfig: join(root, 'dev/kubeconfig'), forksDirectory: join(root, 'forks') },
  };
  const defaults = { name: 'new', sshProgram, prefix: join(root, 'usr'), timeout: 40, serverFlags: ['--zone=fail'] };
  const access = {
    passwordFile: write('password', secrets.password),
    s3KeyId: 'id',
    s3SecretFile: write('key', secrets.key),
  };
  return {
    ...{ read, root, terminal, write },
    /** The installation of the server fails, if the command reaches it. */
    add: (flags: Partial<ServerRestoreFlags> = { restoreFrom: url, yes: true }) =>
      addOrRestoreServer(context, 'me@example', { ...defaults, ...access, ...flags }),
  };
}

test('the command names the newest backup of the cluster, its age and its gaps, and waits for confirmation', async () => {
  const { add, read, terminal } = setUp();
  await expect(add({ restoreFrom: url })).rejects.toThrow('pass --yes');
  expect(terminal.take().out.join('\n')).toMatch(
    /backup partial, the newest of 2\. It is 20h old.*pass --backup whole/s,
  );
  expect(read('calls')).not.toMatch(/restore |install/);
});

test('secrets reach the machine in files that are removed, and on no command line', async () => {
  const { add, read } = setUp();
  await expect(add()).rejects.toThrow('1 check failed');
  expect(read('received')).toBe(secrets.password + secrets.key);
  expect(existsSync(read('last-file').trim())).toBe(false);
  for (const secret of ['$(secret)', secrets.key, btoa(secrets.key)])
    expect(read('ssh-arguments') + read('calls')).not.toContain(secret);
});

test('a machine with a service is never restored, and only the same restore continues there', async () => {
  const { add, read, write } = setUp();
  write('etc/berth/server.env', 'BERTH_FLAGS=""\n');
  await expect(add()).rejects.toThrow('already belongs to a cluster, and was not changed');
  write('var/lib/berth/server/restored-from.json', JSON.stringify({ url, name: 'whole' }));
  await expect(add({ restoreFrom: url, backup: 'partial' })).rejects.toThrow('was restored from the backup whole');
  await expect(add()).rejects.toThrow('1 check failed');
  expect(read('calls')).not.toContain('backup');
});

test('missing credentials, and credentials without a target, are refused before any connection', async () => {
  const { add, root } = setUp();
  await expect(add({ restoreFrom: url, s3KeyId: '' })).rejects.toThrow('needs --s3-key-id');
  await expect(add({})).rejects.toThrow('--password-file applies only to a restore');
  expect(existsSync(join(root, 'ssh-arguments'))).toBe(false);
});

test('the accounts of the backup are named before the confirmation, and one can be kept out', async () => {
  const { add, read, terminal } = setUp();
  await expect(add({ restoreFrom: url })).rejects.toThrow('pass --yes');
  expect(terminal.take().out.join('\n')).toContain('even if you have revoked them since: admin/ann, user/bob.');
  await expect(add({ restoreFrom: url, yes: true, revoke: ['bob'] })).rejects.toThrow(
    '(admin/ann, user/bob), got "bob"',
  );
  await expect(add({ restoreFrom: url, yes: true, revoke: ['user/bob'] })).rejects.toThrow('1 check failed');
  expect(read('calls')).toMatch(/restore partial .*--yes --revoke=user\/bob/);
});
