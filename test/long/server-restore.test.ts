// Requires: root, docker, busybox, ip, nft, iptables, conntrack, haproxy, rsync, restic, ssh, sshd

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { afterFailure } from '../after-failure.ts';
import { startSftpServer } from '../support/backup/sftp-server.ts';
import type { RemoteTarget } from '../support/backup/target-relay.ts';
import { BareMachines } from '../system/support/bare-machines.ts';
import { keepLogText } from '../system/support/kept-logs.ts';
import { Laptop } from '../system/support/laptop.ts';
import { writeTestImageFiles } from '../system/support/test-image.ts';
import { until } from '../system/support/waiting.ts';

// The tests are the steps in the life of one installation, which runs on the machines 1, 2 and 1 again.
const stack = new AsyncDisposableStack();
const machines = stack.use(new BareMachines(2));
const [first = '', second = ''] = machines.addresses;
const [image, password] = ['berth.test/notes:1', 'password of the test'];
let laptop: Laptop;
let target: RemoteTarget;
let imageFiles: string;
afterAll(() => stack.disposeAsync());
afterFailure(() => keepLogText(() => machines.logs()));

/** The service keeps writing numbers to its volume, and records the last one when it is stopped. */
const composeFile = `services:
  web:
    image: ${image}
    command:
      - sh
      - -c
      - |
        trap 'echo "stopped at $$n" >>/data/notes; exit 0' TERM
        httpd -p 8080 -h /data
        n=0; while :; do n=$$((n + 1)); echo "wrote $$n" >>/data/notes; sleep 0.2; done
    expose: ["8080"]
    volumes: ["data:/data"]
    restart: always
    x-berth-host: notes.example.com
volumes:
  data:
`;

const source = (): string => `--restore-from ${target.url} --password-file password ${target.flags}`;
const exec = (script: string): Promise<string> => laptop.shell(`berth stack exec notes web sh -c '${script}'`);
const failure = (command: string): Promise<string> =>
  laptop.shell(command).then((output) => expect.fail(`${command} succeeded: ${output}`), String);

/** The machine gets the image, as from a registry. Returns the start of `berth server add`. */
async function prepare(machine: string): Promise<string> {
  await machines.shell(machine, `docker -H unix:///run/docker.sock import -c 'ENV PATH=/bin' ${imageFiles} ${image}`);
  return `berth server add ${await laptop.login(machine)}`;
}

beforeAll(async () => {
  await machines.boot();
  laptop = stack.use(await Laptop.open(machines));
  const storage = stack.use(await temporaryDirectory('target')).path;
  target = stack.use(await startSftpServer(storage, first.replace(/\d+\.\d+$/, '0.2')));
  imageFiles = await writeTestImageFiles(stack.use(await temporaryDirectory('image')).path);
  writeFileSync(join(laptop.home, 'compose.yaml'), composeFile);
  writeFileSync(join(laptop.home, 'password'), password);
});

test('a running installation moves to another server without losing a write', async () => {
  const addFirst = await prepare('machine-1');
  await laptop.shell(`${addFirst}
    berth stack deploy -c compose.yaml notes
    sed /x-berth-host/d compose.yaml | berth stack deploy -c - removed
    berth stack rm removed
    berth backup target set ${target.url} --password-file password ${target.flags}
    berth backup create early`);
  expect(await failure(`${addFirst} ${source()} --yes`)).toContain('already belongs to a cluster, and was not changed');

  const restore = `${await prepare('machine-2')} ${source()}`;
  const question = await failure(restore);
  expect(question).toMatch(/Found the backup early, the newest of 1\. It is \w+ old, and has 2 volumes/);
  expect(await machines.shell('machine-2', 'ls /var/lib/berth')).toBe('');
  const remedy = /still runs pods with volumes.*\n(.*stack stop notes\n.*backup create)\n/.exec(question)?.[1] ?? '';
  await laptop.shell(remedy.replaceAll('./berth', 'berth'));
  const volume = JSON.parse(await laptop.shell('berth get pvc data -n notes -o json')).spec.volumeName;
  const written = await machines.shell('machine-1', `cat /var/lib/berth/agent/volumes/${volume}/notes`);
  expect(written).toMatch(/stopped at \d+\n$/);

  // The reader of the output leaves when the state is restored, which ends the command at its next line.
  await laptop.shell(`${restore} --yes 2>&1 | grep -m 1 'its state is restored'`);
  const output = await laptop.shell(`${restore} --yes`);
  expect(output).not.toContain('still runs pods');
  expect(output).toMatch(
    new RegExp(`berth stack start notes.*\\n {2}notes\\.example\\.com {2}A {2}${second}\\n$`, 's'),
  );
  expect(output).toContain('This is a trial, in which no service runs');
  await laptop.shell('berth backup target enable; berth stack start notes');
  expect((await exec('cat /data/notes')).slice(0, written.length)).toBe(written);
  expect(await laptop.shell('berth get nodes -o name')).toBe('node/machine-2\n');
  expect(await laptop.shell('berth --context berth-machine-1 get nodes -o name')).toBe('node/machine-1\n');

  await exec('echo moved >/data/later');
  expect(await laptop.shell(`${restore} --yes`)).toContain('keeps its present data');
  expect(await failure(`${restore} --backup early --yes`)).toContain('was not changed');
  expect(await exec('cat /data/later')).toBe('moved\n');
});

test('a lost cluster is restored, although the key of its target has changed since the backup', async () => {
  await laptop.shell('berth backup create last');
  for (const machine of ['machine-1', 'machine-2']) await machines.replace(machine);
  await target.replaceKey();
  const restore = `${await prepare('machine-1')} ${source()} --yes`;
  writeFileSync(join(laptop.home, 'wrong'), 'wrong');
  expect(await failure(`${restore} --password-file wrong`)).toContain('the password is wrong');
  expect(await failure(`${restore} --backup lost`)).toMatch(/named "lost"; the newest are early, .*last/);

  const output = await laptop.shell(restore);
  expect(output).toContain('Found the backup last, the newest of 3.');
  expect(output).toMatch(new RegExp(`notes\\.example\\.com {2}A {2}${first}\\n$`));
  const poll = () => exec('cat /data/later');
  expect(await until({ what: 'the service runs', withinMs: 120_000, poll, condition: () => true })).toBe('moved\n');
  expect(await machines.shell('machine-1', 'ls /tmp/tmp.*/password-file 2>/dev/null || true')).toBe('');
  await laptop.shell('berth backup target enable; berth backup create again; berth backup fetch again notes web /data');
  expect(readFileSync(join(laptop.home, 'data/later'), 'utf8')).toBe('moved\n');
  await laptop.shell('berth volume export data -n removed --to removed');
  expect(readFileSync(join(laptop.home, 'removed/notes'), 'utf8')).toContain('wrote 1');
});
