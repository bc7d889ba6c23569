import { chmodSync, chownSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { attempt, RunningCommand, run } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';
import { type BootingMachine, debianRoot, type Lan, type MachineIdentity, writeMachineFiles } from './debian-root.ts';

export interface NamespaceMachine extends MachineIdentity, BootingMachine {
  /** Runs a script as root over SSH, and returns its output and error output. Rejects if a command fails. */
  shell(script: string): Promise<string>;
}

export interface MachineSettings {
  readonly lan: Lan;
  /** By default, the root file system that has Docker. */
  readonly root?: string;
  /** A directory that the machine sees as `/srv`. */
  readonly shared: string;
  /** The private key that `root` and `debian` accept. Root has it too, to reach the other machines. */
  readonly key: string;
  /** The texts of further files, by their path without the first slash. */
  readonly files: Readonly<Record<string, string>>;
}

/** These units would change the kernel, which the machine shares with the real one. */
const maskedUnits = ['apparmor', 'systemd-binfmt', 'systemd-modules-load', 'systemd-sysctl', 'systemd-udevd'].map(
  (name) => `${name}.service`,
);
const bootScript = join(import.meta.dirname, 'boot-in-namespaces.sh');
const withinMs = 300_000;

/**
 * Boots Debian 13 with systemd, sshd and Docker in namespaces. It has cgroup v2, but only the controllers that this
 * machine has there.
 */
export async function bootNamespaceMachine(
  identity: MachineIdentity,
  settings: MachineSettings,
): Promise<NamespaceMachine> {
  const { lan, shared, key } = settings;
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory(identity.name));
  const root = settings.root ?? (await debianRoot());
  writeDisk(path, root, identity, settings);
  const [hierarchy] = (await run('findmnt', ['--noheadings', '--types=cgroup2', '--output=TARGET'])).split('\n');
  const cgroup = `${hierarchy}/${lan.namespace}-${identity.name}`;
  const number = Number(identity.address.split('.')[3]);
  const port = `port${number}`;
  const mac = `02:00:00:00:00:${number.toString(16).padStart(2, '0')}`;
  const env = { ROOT: root, SHARED: shared, LAN: lan.namespace, PORT: port, MAC: mac };

  const shell = (script: string): Promise<string> => {
    const [program, ...prefix] = lan.launcher;
    const options = [`UserKnownHostsFile=${path}/upper/root/.ssh/known_hosts`, 'BatchMode=yes', 'ConnectTimeout=20'];
    const ssh = ['ssh', '-F', 'none', '-i', key, ...options.map((each) => `-o${each}`), `root@${identity.address}`];
    return run(program, [...prefix, ...ssh, `exec 2>&1; set -e; export NO_COLOR=1\n${script}`], { timeoutMs: 900_000 });
  };
  let init: RunningCommand | undefined;
  const onConsole = async (script: string): Promise<string> => {
    const [pid = ''] = readFileSync(`${cgroup}/init.scope/cgroup.procs`, 'utf8')
      .split('\n')
      .filter((each) => each !== '' && /^NSpid:.*\t1$/m.test(readFileSync(`/proc/${each}/status`, 'utf8')));
    return await run('nsenter', [
      '--all',
      '--target',
      pid,
      'env',
      '-i',
      'PATH=/usr/sbin:/usr/bin',
      'sh',
      '-ec',
      script,
    ]);
  };
  const boot = async ({ hasNetwork } = { hasNetwork: true }): Promise<void> => {
    mkdirSync(cgroup);
    const script =
      'echo $$ >"$0/cgroup.procs"; exec setpriv --pdeathsig KILL unshare -m -p -u -i -n -C --kill-child sh "$1"';
    const started = new RunningCommand('sh', ['-ec', script, cgroup, bootScript], { cwd: path, env });
    init = started;
    const poll = async () =>
      started.code ?? (await (hasNetwork ? shell : onConsole)('systemctl start multi-user.target'));
    await until({ what: `${identity.name} has booted`, withinMs, poll, condition: () => true });
    if (started.code !== undefined) throw new Error(`${identity.name} did not boot:\n${started.stderr}`);
  };
  const powerOff = async (): Promise<void> => {
    // The dying processes must not close their connections in an orderly way.
    await attempt('ip', ['-netns', lan.namespace, 'link', 'set', port, 'down']);
    await init?.[Symbol.asyncDispose]();
    const poll = () => run('sh', ['-c', '[ ! -d "$0" ] || find "$0" -depth -type d -delete', cgroup]);
    await until({ what: `the processes of ${identity.name} have exited`, withinMs, poll, condition: () => true });
    // The kernel may not have removed the network namespace yet.
    await attempt('ip', ['-netns', lan.namespace, 'link', 'delete', port]);
  };
  stack.defer(powerOff);
  await boot();
  const resources = stack.move();
  return {
    ...identity,
    shell,
    console: onConsole,
    cutPower: powerOff,
    async bootAgain(options) {
      const poll = () => init?.code;
      await until({ what: `${identity.name} has shut down`, withinMs, poll, condition: (code) => code !== undefined });
      await powerOff();
      await boot(options);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

function writeDisk(path: string, root: string, identity: MachineIdentity, settings: MachineSettings): void {
  const { key } = settings;
  const publicKey = readFileSync(`${key}.pub`, 'utf8');
  const files = {
    'root/.ssh/authorized_keys': publicKey,
    'root/.ssh/id_ed25519': readFileSync(key, 'utf8'),
    'root/.ssh/known_hosts': `* ${readFileSync(join(root, 'etc/ssh/ssh_host_ed25519_key.pub'), 'utf8')}`,
    'home/debian/.ssh/authorized_keys': publicKey,
    'etc/sudoers.d/debian': 'debian ALL=(ALL) NOPASSWD: ALL\n',
    ...settings.files,
  };
  writeMachineFiles(join(path, 'upper'), identity, { files, maskedUnits });
  chmodSync(join(path, 'upper/root/.ssh/id_ed25519'), 0o600);
  // The directory hides the one of the root file system, with its owner.
  const home = 'home/debian';
  const { uid, gid } = statSync(join(root, home));
  chownSync(join(path, 'upper', home), uid, gid);
  for (const name of ['work', 'merged']) mkdirSync(join(path, name));
}
