import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, type CommandResult, RunningCommand, root, run } from '../../system/support/command.ts';
import { writeTestImageFiles } from '../../system/support/test-image.ts';
import { freshDebianRoot, type Lan } from './debian-root.ts';

/** The user's computer on the network of the machines, with this checkout, an SSH key and a Compose project. */
export interface Workstation extends AsyncDisposable {
  /** The home directory, which is also the working directory. */
  readonly home: string;
  readonly key: string;
  /** The flags with which `server add` and `node add` find the key, and a package in `BERTH_TEST_PACKAGE`, which saves the build. */
  readonly addFlags: readonly string[];
  run(...command: readonly string[]): Promise<string>;
  attempt(...command: readonly string[]): Promise<CommandResult>;
  start(...command: readonly string[]): RunningCommand;
}

export const berth: string = `${root}berth`;

/** The site serves its volume, in which one file keeps changing, so that a backup has to pause it. */
const composeFile = `services:
  web:
    build: site
    command: [sh, -c, "trap 'exit 0' TERM; httpd -p 8080 -h /data; echo serving; while :; do echo x >>/data/clock; sleep 0.1; done"]
    expose: ["8080"]
    volumes: ["data:/data"]
    mem_limit: 32m
    restart: always
    annotations: { berth.dev/backup-pause-seconds: "60" }
    x-berth-host: site.example.com
volumes:
  data:
`;

export async function openWorkstation(lan: Lan): Promise<Workstation> {
  await using stack = new AsyncDisposableStack();
  const { path: home } = stack.use(await temporaryDirectory('u'));
  const key = join(home, 'key');
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const hostKey = readFileSync(join(await freshDebianRoot(), 'etc/ssh/ssh_host_ed25519_key.pub'), 'utf8');
  const label = `berth.test/workstation=${basename(home)}`;
  mkdirSync(join(home, 'site'));
  await writeTestImageFiles(join(home, 'site'));
  writeFileSync(join(home, 'known_hosts'), `* ${hostKey}`);
  writeFileSync(join(home, 'compose.yaml'), composeFile);
  writeFileSync(join(home, 'site/Dockerfile'), `FROM scratch\nLABEL ${label}\nADD image.tar /\n`);
  stack.defer(async () => {
    for (const socket of globSync(join(home, 'berth/ssh/*'))) await attempt('ssh', ['-S', socket, '-O', 'exit', 'any']);
    await attempt('docker', ['image', 'prune', '--all', '--force', '--filter', `label=${label}`]);
  });
  const env = {
    HOME: home,
    XDG_CACHE_HOME: home,
    KUBECONFIG: '',
    BERTH_DEV_DIR: join(home, 'dev'),
    NO_PROXY: '*',
    no_proxy: '*',
  };
  // Unpacking a compressed Node.js would take much of the time.
  const options = { cwd: home, env: { ...env, DPKG_DEB_COMPRESSOR_LEVEL: '0' }, timeoutMs: 3_600_000 };
  const [program, ...prefix] = lan.launcher;
  const built = process.env['BERTH_TEST_PACKAGE'];
  const resources = stack.move();
  return {
    home,
    key,
    addFlags: [
      ...(built ? ['--package', built] : []),
      '--ssh-option',
      'IdentityFile=key',
      '--ssh-option',
      'UserKnownHostsFile=known_hosts',
    ],
    run: (...command) => run(program, [...prefix, ...command], options),
    attempt: (...command) => attempt(program, [...prefix, ...command], options),
    start: (...command) => new RunningCommand(program, [...prefix, ...command], options),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
