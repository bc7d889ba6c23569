// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy

// A user with the role `edit` runs the commands of docs/reference/stack-commands.md. The tests run in order.

import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, RunningCommand, root } from '../../system/support/command.ts';
import { image } from '../../system/support/test-image.ts';

const directory = await mkdtemp(join(tmpdir(), 'berth-commands-'));
const cluster = suiteWithCluster((each) =>
  each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '2', '--port', '0'),
);
const env = { KUBECONFIG: join(directory, 'kubeconfig'), NO_COLOR: '1', PATH: `${root}:${process.env['PATH']}` };
const shell = (line: string) => attempt('bash', ['-e', '-o', 'pipefail', '-c', line], { cwd: directory, env });
const oneOffs = () => cluster.kubectl.run('get', 'pods', '-n', 'shop', '-l', 'berth.dev/one-off', '-o', 'name');
const patient = { timeout: 100_000, interval: 2_000 };

async function output(line: string): Promise<string> {
  const { code, stderr, stdout } = await shell(line);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

const file = `
x-common: &common {image: ${image}, stop_grace_period: 1s}
services:
  db: {<<: *common, restart: always, networks: [back], volumes: ["data:/data"]}
  web:
    <<: *common
    scale: 2
    environment: {GREETING: hello}
    networks: [default, back]
    depends_on: [db]
    ports: ["18081:8080"]
    x-berth-host: {host: shop.test, port: 8080}
  agent: {<<: *common, restart: always, user: "1000", deploy: {mode: global}}
  report:
    <<: *common
    command: [cat, /run/secrets/token, /data/rows]
    secrets: [token]
    volumes: ["data:/data"]
    x-berth-schedule: {cron: "* * * * *", timezone: Europe/Berlin}
networks: {back: {}}
volumes: {data: {x-berth-backup: false}}
secrets: {token: {file: token}}
`;

beforeAll(async () => {
  await cluster.kubectl.run('create', 'namespace', 'shop');
  await cluster.kubectl.run('create', 'rolebinding', 'dev', '-n', 'shop', '--clusterrole=edit', '--user=dev');
  const kubeconfig = await cluster.berth('user', 'add', 'dev');
  const files = { kubeconfig, 'compose.yaml': file, token: 'sesame\n', dump: randomBytes(3_000_000) };
  for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), content);
  await output('berth stack deploy shop');
});
afterAll(() => rm(directory, { recursive: true, force: true }));

test('exec passes on input, flags and the exit code', async () => {
  const script = `sh -c 'echo $(cat) $GREETING $A $B $PWD $(id -u); exit 3'`;
  expect(await shell(`echo in | B=b berth stack exec -T shop -e A=1=2 -e B -w /bin -u 7 web ${script}`)).toEqual({
    code: 3,
    stdout: 'in hello 1=2 b /bin 7\n',
    stderr: '',
  });
  expect((await shell('berth stack exec shop -u 0 agent id')).stderr).toContain('stack run --user');
  expect(await output('berth stack run shop -u 0 agent sh -c "id -u"')).toBe('0\n');
  expect((await shell('berth exec -n shop web -- id')).stderr).toContain('berth stack exec shop web COMMAND');
});

test('top shows a detached command in an image without ps', async () => {
  await output('berth stack exec shop --index 2 web rm -f /bin/ps; berth stack exec shop -d --index 2 web sleep 777');
  expect(await output('berth stack top shop')).toMatch(/^SERVICE +# +UID +PID[\s\S]*^web +2 .* sleep 777$/m);
});

test('cp copies to all replicas, and from one', async () => {
  await output('mkdir in out; cp dump in; berth stack cp shop in/. web:/etc');
  await output('berth stack cp shop --index 1 web:etc/dump one; cmp one dump');
  await output('berth stack cp shop --index 2 web:/etc/dump out; cmp out/dump dump');
});

test('run loses no byte of its input and output, and returns the exit code', async () => {
  await output('berth stack run --rm shop web cat < dump | cmp - dump');
  expect(
    await shell(
      `berth stack run shop -e A='$(GREETING)' --entrypoint 'sh -c' web 'echo $GREETING $A; echo no >&2; exit 42'`,
    ),
  ).toEqual({ code: 42, stdout: 'hello $(GREETING)\n', stderr: 'no\n' });
  expect(await shell('berth stack run shop web absent')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('not found'),
  });
});

test.each(['run', 'exec'])('%s detects a terminal', async (verb) => {
  const line = `stty rows 31 cols 97; berth stack ${verb} shop web sh -c 'until stty size | grep 97; do sleep 0.1; done; exit 5'`;
  expect(await shell(`script -qec "${line}" /dev/null`)).toMatchObject({
    code: 5,
    stdout: expect.stringContaining('31 97'),
  });
});

test('a failed scheduled run is a problem whose command shows the cause', async () => {
  const status = async () => (await attempt(join(root, 'berth'), ['status'], { env: cluster.environment })).stdout;
  await expect.poll(status, patient).toContain('cronjob shop/report');
  expect(await output(/"(berth stack logs [^"]*)"/.exec(await status())?.[1] ?? 'false')).toContain('/data/rows');
  await output(`berth stack run shop db sh -c 'echo 12 rows > /data/rows'`);
  expect(await output('berth stack run shop report')).toBe('sesame\n12 rows\n');
});

test('a one-off container has the networks of its service, but not its name', async () => {
  await output('berth stack run shop web sh -c "timeout 20 wget -qO- http://db:8080/healthz"');
  const address = (await output('berth stack exec shop db hostname -i')).trim();
  expect(
    (
      await shell(
        `berth stack run shop agent sh -c 'timeout 3 wget -qO- http://${address}:8080/healthz || echo blocked >&2'`,
      )
    ).stderr,
  ).toContain('blocked');
  // The container itself does not listen.
  await output('berth stack run shop db sh -ec "for i in 1 2 3 4 5 6; do wget -qO- http://db:8080/healthz; done"');
});

test('an interrupted run leaves no pod', async () => {
  await using running = new RunningCommand(
    'bash',
    ['-c', `echo $$; exec berth stack run shop web sh -c 'echo up; sleep 999'`],
    { env },
  );
  await expect.poll(() => running.stdout, patient).toContain('up');
  process.kill(Number.parseInt(running.stdout, 10), 'SIGINT');
  expect(await running.ended()).toBe(130);
  await expect.poll(oneOffs, patient).toBe('');
});

test('ps shows the next successful run', async () => {
  await expect
    .poll(() => output('berth stack ps shop'), patient)
    .toMatch(/^report .* Europe\/Berlin +2.* succeeded +2/m);
  expect(await cluster.berth('status')).not.toContain('cronjob shop/report');
});

test('a stopped stack is healthy, runs a command, and starts again', async () => {
  expect(await output('berth stack stop shop')).toMatch(/web stopped[\s\S]*db stopped/);
  expect(await cluster.berth('status')).toMatch(/^Stopped: .*agent/m);
  await output('berth stack run shop web wget -qO- http://db:8080/healthz');
  expect(await output('berth stack start shop; berth stack ps shop')).toMatch(
    /^web +ready +2\/2[\s\S]*^agent +ready +2\/2/m,
  );
});

test.each([
  ['run shop -v a:/b web', '--volume is not supported'],
  ['stop shop -t 1', 'stop_grace_period'],
  ['exec shop --index 3 web true', 'expected 1 to 2'],
  ['exec shop report true', 'berth stack run shop report'],
])('%s is refused', async (line, message) => {
  expect(await shell(`berth stack ${line}`)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) });
});

test('rm deletes a detached container', async () => {
  expect(`pod/${await output('berth stack run shop -d db sleep 999')}`).toBe(await oneOffs());
  await output('berth stack rm shop --volumes');
  expect(await oneOffs()).toBe('');
});
