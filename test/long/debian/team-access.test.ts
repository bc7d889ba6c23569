// Requires: root, busybox, docker, git, ip, mmdebstrap, ssh

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { commitAll } from '../../packaging/checkout-copy.ts';
import { root, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { type BareComputer, openBareComputer } from './bare-computer.ts';
import { createLan, type Lan, shellCommand } from './debian-root.ts';
import { bootNamespaceMachine, type NamespaceMachine } from './namespace-machine.ts';
import { openWorkstation } from './workstation.ts';

// The tests are the steps of one team. Its computers clone the last commit of this checkout.
const resources = new AsyncDisposableStack();
const address = '10.99.0.2';
const guide = readFileSync(`${root}docs/applications/deploy-on-push.md`, 'utf8');
const [github, gitlab] = [...guide.matchAll(/```yaml\n(.*?)```/gs)].map(([, text = '']) => parse(text));
const jobs: Readonly<Record<string, readonly string[]>> = {
  GitHub: github.jobs.deploy.steps.flatMap((step: { readonly run?: string }) => step.run ?? []),
  GitLab: gitlab.deploy.script,
};
let lan: Lan;
let machine: NamespaceMachine;
let laptop: BareComputer;
let runner: BareComputer;
/** Has the SSH key of root, and the repositories of Berth and of the project. */
let shared: string;
let pipeline: { readonly BERTH_ACCESS: string };

const berth = '"$HOME/my berth/berth"';
const composeFile = `services:
  web:
    build: site
    command: [sh, -c, "trap 'exit 0' TERM; httpd -p 8080 -h /data; cat /version; while :; do sleep 0.2; done"]
    expose: ["8080"]
    volumes: ["data:/data"]
    secrets: [token]
    restart: always
secrets:
  token: { file: token }
volumes:
  data:
`;

async function push(version: string): Promise<void> {
  writeFileSync(join(shared, 'project/site/version'), `${version}\n`);
  await commitAll(join(shared, 'project'));
}

beforeAll(async () => {
  lan = resources.use(await createLan());
  const { home, key } = resources.use(await openWorkstation(lan));
  shared = home;
  await run('sh', ['-ec', 'mkdir project; mv site project; echo "COPY version /" >>project/site/Dockerfile'], {
    cwd: shared,
  });
  writeFileSync(join(shared, 'project/compose.yaml'), composeFile);
  writeFileSync(join(shared, 'project/token'), 'value-of-the-secret');
  await push('laptop');
  await run('git', ['init', '--quiet', '--bare', '--initial-branch=release', 'origin'], { cwd: shared });
  await run('git', ['fetch', '--quiet', '--depth=1', root, 'HEAD:release'], { cwd: join(shared, 'origin') });
  laptop = resources.use(await openBareComputer(lan, 'Jane Doe'));
  const settings = { lan, key, shared: join(shared, 'project'), files: {} };
  machine = resources.use(await bootNamespaceMachine({ name: 'rented', address }, settings));
  await machine.console('ufw logging off; ufw allow 22/tcp; ufw --force enable');
});
afterAll(() => resources.disposeAsync());

test('a clone with CRLF settings and spaces in its path adds a server', async () => {
  await laptop.run(`git config --global core.autocrlf true
    git clone --quiet file://${shared}/origin 'my berth'; git clone --quiet ${shared}/project 'my project'
    cd 'my berth'; npm ci`);
  const options = `--ssh-option IdentityFile=${shared}/key --ssh-option UserKnownHostsFile=${shared}/known_hosts`;
  await laptop.run(`${berth} server add root@${address} ${options}`);
  expect(await machine.console('dpkg --verify berth; dpkg -s berth | grep ^Status')).toBe(
    'Status: install ok installed\n',
  );
  expect(await machine.console('ufw status')).not.toMatch(/6443.*Anywhere/);
});

test('that clone deploys with a build, and imports and exports a volume', async () => {
  await laptop.run(`cd 'my project'; ${berth} stack deploy blog`);
  mkdirSync(join(laptop.home, 'old data'));
  writeFileSync(join(laptop.home, 'old data/my notes'), 'imported');
  await laptop.run(`${berth} volume import data -n blog --from 'old data' --yes`);
  await laptop.run(`${berth} volume export data -n blog --to 'new data'`);
  expect(readFileSync(join(laptop.home, 'new data/my notes'), 'utf8')).toBe('imported');
});

test('one command prints the secret of a pipeline', async () => {
  const command = /^berth (user add .*)$/m.exec(guide)?.[1];
  pipeline = { BERTH_ACCESS: (await laptop.run(`${berth} ${command}`)).trim() };
  expect(pipeline.BERTH_ACCESS).toMatch(/^[\w.-]{1,8000}$/);
});

test.each(Object.entries(jobs))('the job for %s deploys on a clean machine', async (name, commands) => {
  await push(name);
  // A short path lets ssh share its connection.
  runner = resources.use(await openBareComputer(lan, name === 'GitHub' ? 'CI runner' : 'h'));
  await runner.run(`git clone --quiet ${shared}/project work`);
  const variables = { ...pipeline, BERTH_REPOSITORY: `file://${shared}/origin`, BERTH_VERSION: 'release' };
  for (const command of commands) await runner.run(`cd work; ${command}`, variables);
  expect(await runner.run('berth/berth stack exec shop web cat /version', pipeline)).toBe(`${name}\n`);
});

test('the pipeline rolls back, reads logs, and appears in the history with its name', async () => {
  await runner.run('berth/berth stack rollback shop --yes', pipeline);
  expect(await runner.run('berth/berth stack exec shop web cat /version', pipeline)).toBe('GitHub\n');
  expect(await runner.run('berth/berth stack logs shop web', pipeline)).toContain('GitHub');
  expect((await runner.run('berth/berth stack history shop', pipeline)).match(/ ci-shop /g)).toHaveLength(3);
});

test('the pipeline cannot use another stack, and a reader reads no secret', async () => {
  const denied = await runner.attempt('berth/berth stack ps blog', pipeline);
  expect(denied).toMatchObject({ code: 1, stderr: expect.stringContaining('no access to the stack blog') });
  const reader = { BERTH_ACCESS: await laptop.run(`${berth} user add jane --read blog`) };
  expect(await runner.run('berth/berth stack ps blog', reader)).toMatch(/web +ready/);
  expect(await runner.run('berth/berth stack logs blog web', reader)).toContain('laptop');
  for (const command of ['get secrets -o yaml', 'stack exec blog web cat /run/secrets/token', 'stack stop blog'])
    expect(await runner.attempt(`berth/berth ${command}`, reader)).toMatchObject({ code: 1, stdout: '' });
});

/** The command with which Berth connects for the pipeline, without `-W`. */
async function sshOfPipeline(): Promise<string> {
  const program = `const { decodeAccess } = await import('./berth/packages/cli/src/client/access-value.ts');
    console.log(JSON.stringify(decodeAccess(process.env.BERTH_ACCESS).servers[0].ssh));`;
  const { destination, options } = JSON.parse(await runner.run(shellCommand('node', '-e', program), pipeline));
  return shellCommand('ssh', ...options.flatMap((option: string) => ['-o', option]), destination);
}

test('the key runs no command, and forwards no other port', async () => {
  const ssh = await sshOfPipeline();
  expect(await runner.attempt(`${ssh} echo shell`)).toMatchObject({ code: 1, stdout: '' });
  expect((await runner.attempt(`${ssh} -W 127.0.0.1:22`)).stderr).toContain('administratively prohibited');
  const listening = await runner.attempt(`${ssh} -N -o ExitOnForwardFailure=yes -R 8080:127.0.0.1:9`);
  expect(listening.stderr).toContain('remote port forwarding failed');
});

test('a server with another host key is refused', async () => {
  const file = '/etc/ssh/ssh_host_ed25519_key';
  await machine.console(`mv ${file} ${file}.saved; mv ${file}.pub ${file}.saved.pub
    ssh-keygen -q -t ed25519 -N '' -f ${file}; systemctl restart ssh`);
  try {
    // Another cache has no shared connection.
    const { stderr } = await runner.attempt('XDG_CACHE_HOME="$HOME/other cache" berth/berth stack ps shop', pipeline);
    expect(stderr).toContain('Host key verification failed');
  } finally {
    await machine.console(`mv ${file}.saved ${file}; mv ${file}.saved.pub ${file}.pub; systemctl restart ssh`);
  }
});

test('revoking removes the key and the role, and closes open connections', async () => {
  const ssh = await sshOfPipeline();
  const logs = resources.use(runner.start('exec berth/berth stack logs shop web --follow', pipeline));
  const idle = resources.use(runner.start(`exec ${ssh} -v -N`));
  const wait = (what: string, poll: () => boolean) => until({ what, withinMs: 120_000, poll, condition: Boolean });
  await wait('both are connected', () => logs.stdout.includes('GitHub') && idle.stderr.includes('Authenticated'));
  expect(await laptop.run(`${berth} user revoke ci-shop`)).toMatch(/removed from rented.*role in shop/s);
  await wait('both have ended', () => logs.code !== undefined && idle.code !== undefined);
  expect((await runner.attempt('berth/berth stack ps shop', pipeline)).stderr).toContain('Permission denied');
  expect(await machine.console('grep -o "Berth user [^:]*" /etc/passwd')).toBe('Berth user jane\n');
});

test('a server that is switched off is reported', async () => {
  await machine.cutPower();
  const { code, stderr } = await runner.attempt('cd work; ../berth/berth stack deploy shop', pipeline);
  expect([code, stderr]).toEqual([1, expect.stringContaining('is not responding')]);
});
