// Installs what a fresh machine lacks: the locked npm packages, a Docker Engine, the tools of the node agent and of the tests.
// Plain JavaScript for Node >= 20, since it runs before anything is installed.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { confirm, step } from './terminal.mjs';

export const root = fileURLToPath(new URL('..', import.meta.url));
const nodePath = 'node_modules/.bin/node';
/** The pinned Node 24 that runs everything of Berth. */
export const node = join(root, nodePath);

const isRoot = process.getuid?.() === 0;
// The PATH of a regular user often lacks the directories of `nft` and `ip`.
const searchPath = { ...process.env, PATH: `${process.env.PATH}:/usr/local/sbin:/usr/sbin:/sbin` };
const succeeds = (command, ...args) => spawnSync(command, args, { stdio: 'ignore', env: searchPath }).status === 0;
const has = (command) => succeeds('sh', '-c', `command -v ${command}`);

/** Throws a clear error if this Node is too old for the setup. */
function expectNode() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < 20)
    throw new Error(
      `Berth's setup needs Node 20 or newer, but this is ${process.version}; upgrade Node (the setup then installs its own Node 24)`,
    );
}

const stamp = join(root, 'node_modules/.berth-lock');
const lockHash = () =>
  createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
/**
 * A registry that does not respond within this time is considered unreachable. npm itself would wait for minutes for
 * each package.
 */
const registryLimitMs = 20_000;

/** Whether the installed packages are those of package-lock.json. */
export function arePackagesCurrent() {
  return existsSync(node) && existsSync(stamp) && readFileSync(stamp, 'utf8') === lockHash();
}

/**
 * Installs the packages of package-lock.json, once per lock file. The installed packages are kept if the new ones
 * cannot be fetched.
 */
export async function ensurePackages() {
  expectNode();
  if (arePackagesCurrent()) return;
  await step('npm packages of package-lock.json', async () => {
    const failure = registryFailure();
    const source = failure === undefined ? [] : ['--offline'];
    try {
      const replaces = existsSync(node);
      if (replaces) await trialInstall(source);
      await installPackages(root, replaces ? [...source, '--prefer-offline'] : source);
    } catch (error) {
      if (failure === undefined) throw error;
      const kept = existsSync(node)
        ? ' The installed packages are untouched: `./berth` and `npm run down` use them.'
        : '';
      throw new Error(
        `the packages of package-lock.json have to be fetched, but the npm registry is out of reach (${failure}). Check the network and \`npm config get registry\`, then try again.${kept}`,
        { cause: error },
      );
    }
    // npm silently omits optional packages that its cache lacks. Without the stamp, the next run tries again.
    if (failure !== undefined) return "from npm's cache";
    writeFileSync(stamp, lockHash());
  });
}

/**
 * Returns why the npm registry is unreachable, or undefined if it responds. An error response counts, because some
 * mirrors do not support ping.
 */
function registryFailure() {
  const ping = ['ping', '--loglevel=error', '--color=false', '--fetch-retries=1', '--fetch-retry-mintimeout=200'];
  const { error, stderr } = spawnSync('npm', ping, {
    cwd: root,
    encoding: 'utf8',
    timeout: registryLimitMs,
    killSignal: 'SIGKILL',
  });
  if (error?.code === 'ETIMEDOUT') return `no answer within ${registryLimitMs / 1000} s`;
  return /\bcode (ENOTFOUND|EAI_\w+|ECONN\w+|E\w+UNREACH|\w+TIMED?OUT|E50[234])\b/.exec(stderr ?? '')?.[1];
}

async function installPackages(directory, flags) {
  await run('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error', ...flags], { cwd: directory });
  if (!existsSync(join(directory, nodePath)))
    throw new Error(
      `npm ci did not install Node 24 for ${process.platform} on ${process.arch}: it is an optional package, for Linux on x64 and arm64`,
    );
}

/**
 * `npm ci` first empties node_modules. A trial run in another directory shows that it will succeed, and fills npm's
 * cache.
 */
async function trialInstall(flags) {
  const directory = mkdtempSync(join(tmpdir(), 'berth-packages-'));
  const workspaces = readdirSync(join(root, 'packages')).map((name) => `packages/${name}/package.json`);
  try {
    for (const file of ['package.json', 'package-lock.json', '.npmrc', ...workspaces])
      if (existsSync(join(root, file))) cpSync(join(root, file), join(directory, file));
    await installPackages(directory, [...flags, '--ignore-scripts']);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The package names of each tool in the supported distributions; `undefined` if it is part of the base system. */
const packages = {
  'apt-get': {
    docker: ['docker.io'],
    nft: ['nftables'],
    wg: ['wireguard-tools'],
    'wireguard-go': ['wireguard-go'],
    arping: ['iputils-arping'],
    tcpdump: ['tcpdump'],
    ip: ['iproute2'],
    conntrack: ['conntrack'],
    iptables: ['iptables'],
    socat: ['socat'],
    haproxy: ['haproxy'],
    pebble: ['pebble'],
    restic: ['restic'],
    rsync: ['rsync'],
    busybox: ['busybox-static'],
    kubectl: ['kubernetes-client'],
    etcd: ['etcd-server'],
    'docker-compose': ['docker-compose'],
    protoc: ['protobuf-compiler'],
    curl: ['curl'],
    sqlite3: ['sqlite3'],
    chromium: ['chromium', 'fonts-dejavu-core'],
  },
  dnf: {
    docker: ['moby-engine'],
    nft: ['nftables'],
    wg: ['wireguard-tools'],
    arping: ['iputils'],
    ip: ['iproute'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables-nft'],
    socat: ['socat'],
    haproxy: ['haproxy'],
    restic: ['restic'],
    rsync: ['rsync'],
  },
  zypper: {
    docker: ['docker'],
    nft: ['nftables'],
    wg: ['wireguard-tools'],
    arping: ['iputils'],
    ip: ['iproute2'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables'],
    socat: ['socat'],
    haproxy: ['haproxy'],
    restic: ['restic'],
    rsync: ['rsync'],
  },
  pacman: {
    docker: ['docker'],
    nft: ['nftables'],
    wg: ['wireguard-tools'],
    arping: ['iputils'],
    ip: ['iproute2'],
    conntrack: ['conntrack-tools'],
    iptables: ['iptables-nft'],
    socat: ['socat'],
    haproxy: ['haproxy'],
    restic: ['restic'],
    rsync: ['rsync'],
  },
};
const installCommands = {
  'apt-get': [
    ['apt-get', 'update', '-qq'],
    ['apt-get', 'install', '-y', '-qq', '--no-install-recommends'],
  ],
  dnf: [['dnf', 'install', '-y', '-q']],
  zypper: [['zypper', '--non-interactive', 'install']],
  pacman: [['pacman', '-Sy', '--noconfirm', '--needed']],
};

async function installTools(tools) {
  const manager = Object.keys(packages).find((name) => has(name));
  const names = tools.flatMap((tool) => packages[manager]?.[tool] ?? []);
  if (manager === undefined || names.length === 0)
    throw new Error(`please install ${tools.join(', ')}: no known package manager offers it here`);
  const elevate = elevation(`${tools.join(', ')} must be installed (${manager} packages ${names.join(', ')})`);
  const commands = installCommands[manager];
  for (const [position, command] of commands.entries()) {
    const [program, ...args] = [...elevate, ...command, ...(position === commands.length - 1 ? names : [])];
    await run(program, args, { env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' } });
  }
  // Debian starts the package's own service, which agents do not use.
  if (tools.includes('haproxy')) succeeds(...elevate, 'systemctl', 'disable', '--now', 'haproxy.service');
}

/** Returns the prefix that runs a command as root: nothing, sudo, or a privileged Docker container. */
function elevation(why) {
  if (isRoot) return [];
  if (succeeds('sudo', '-n', 'true')) return ['sudo', '-n'];
  if (succeeds('docker', 'info')) return [node, `${root}packages/cli/src/main.ts`, 'dev', 'as-root', '/usr/bin/env'];
  throw new Error(`${why}: run this once as root, or install them manually`);
}

/**
 * Installs missing tools. `programs` maps a tool in the table above to the command that shows that it is installed. The
 * command is checked instead of the package, because packages that provide the same program often conflict.
 */
export async function ensureTools(programs) {
  const missing = Object.entries(programs)
    .filter(([, command]) => !has(command))
    .map(([tool]) => tool);
  if (missing.length === 0) return;
  await step(`installing ${missing.join(', ')} from the distribution`, () => installTools(missing));
}

/**
 * Makes sure that a Docker Engine responds. Starts the installed one if necessary, or installs the distribution's after
 * confirmation.
 */
export async function ensureDocker() {
  if (succeeds('docker', 'info')) return;
  if (!has('dockerd')) {
    const agreed = await confirm(
      "No Docker Engine is available. Berth will install your distribution's Docker package.",
    );
    if (!agreed)
      throw new Error(
        'a Docker Engine is required: install one, or run this command again and confirm the installation',
      );
    await step('installing the Docker Engine of the distribution', () => installTools(['docker', 'iptables']));
    if (succeeds('docker', 'info')) return;
  }
  await step('starting the Docker Engine', startDocker);
}

async function startDocker() {
  if (!isRoot)
    throw new Error(
      'the Docker Engine is not responding, and only root can start it; start it as root, or check that your user is in the docker group',
    );
  if (existsSync('/run/systemd/system')) {
    spawnSync('systemctl', ['start', 'docker'], { stdio: 'ignore' });
  } else {
    mkdirSync('/var/log', { recursive: true });
    const log = openSync('/var/log/berth-dockerd.log', 'a');
    spawn('dockerd', [], { detached: true, stdio: ['ignore', log, log] }).unref();
  }
  for (let attempt = 0; attempt < 300; attempt++) {
    if (succeeds('docker', 'info')) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(
    'the Docker Engine did not start within 30 s; see /var/log/berth-dockerd.log or `systemctl status docker`',
  );
}

/** Runs a command quietly; its output is shown only when it fails. */
function run(command, args, options = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (chunk) => {
        output += chunk;
      });
    child.on('error', reject);
    child.on('close', (code) => {
      if (code === 0) resolve(undefined);
      else reject(new Error(`${[command, ...args].join(' ')} exited with code ${code}\n${output.slice(-4000)}`));
    });
  });
}

/** Runs a command on this terminal and returns its exit code. */
export function runHere(command, args, options = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: 'inherit', cwd: root, ...options });
    child.on('error', reject);
    child.on('close', (code, signal) => resolve(code ?? (signal === null ? 1 : 130)));
  });
}
