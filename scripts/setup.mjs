// Installs what a fresh machine lacks: the locked npm packages, a Docker Engine, the tools of the node agent and of the tests.
// Plain JavaScript for Node >= 20, since it runs before anything is installed.
import { spawn, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { installPrograms } from './program-installation.mjs';
import { distributionOf } from './program-table.mjs';
import { confirm, step } from './terminal.mjs';

export const root = fileURLToPath(new URL('..', import.meta.url));
const nodePath = 'node_modules/.bin/node';
/** The pinned Node 26 that runs everything of Berth. */
export const node = join(root, nodePath);

const isRoot = process.getuid?.() === 0;
// The PATH of a regular user often lacks the directories of `nft` and `ip`.
const searchPath = { ...process.env, PATH: `${process.env.PATH}:/usr/local/sbin:/usr/sbin:/sbin` };
const succeeds = (command, ...args) => spawnSync(command, args, { stdio: 'ignore', env: searchPath }).status === 0;
// Debian keeps the programs of PostgreSQL in a directory for each version.
const has = (command) => succeeds('sh', '-c', `command -v ${command} || ls /usr/lib/postgresql/*/bin/${command}`);

/** The locked packages contain Node only for these platforms. Elsewhere, as on macOS, Berth uses the installed Node. */
const hasPinnedNode = process.platform === 'linux' && ['x64', 'arm64'].includes(process.arch);

/** Throws a clear error if this Node is too old for the setup. Pipelines written for 0.5.0 start it with Node 20 or 24. */
function expectNode() {
  const major = Number(process.versions.node.split('.')[0]);
  if (!hasPinnedNode && major < 26)
    throw new Error(
      `on ${process.platform}/${process.arch}, Berth needs Node 26 or newer, but this is ${process.version}; upgrade Node`,
    );
  if (major < 20)
    throw new Error(
      `Berth's setup needs Node 20 or newer, but this is ${process.version}; upgrade Node (the setup then installs its own Node 26)`,
    );
}

/** npm writes this list of the installed packages at the end of each installation. */
const installedList = join(root, 'node_modules/.package-lock.json');
/**
 * A registry that does not respond within this time is considered unreachable. npm itself would wait for minutes for
 * each package.
 */
const registryLimitMs = 20_000;

function packagesIn(lockFile) {
  try {
    return JSON.parse(readFileSync(lockFile, 'utf8')).packages;
  } catch {
    return undefined;
  }
}

/** Whether the installed packages are those of package-lock.json, whichever command has installed them. */
export function arePackagesCurrent() {
  const [locked, installed] = [join(root, 'package-lock.json'), installedList].map(packagesIn);
  if (locked === undefined || installed === undefined || (hasPinnedNode && !existsSync(node))) return false;
  // The empty path is the checkout itself. Most optional packages are for other platforms.
  const required = Object.keys(locked).filter((path) => path !== '' && !locked[path].optional);
  const idOf = (entry) => entry && `${entry.version} ${entry.integrity}`;
  return [...required, ...Object.keys(installed)].every((path) => idOf(locked[path]) === idOf(installed[path]));
}

/**
 * Installs the packages of package-lock.json, once per lock file. The installed packages are kept if the new ones
 * cannot be fetched.
 */
export async function ensurePackages() {
  expectNode();
  if (arePackagesCurrent()) return ensureNode(root);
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
    // npm silently omits optional packages that its cache lacks. Without the list, the next run tries again.
    if (failure === undefined) return undefined;
    rmSync(installedList, { force: true });
    return "from npm's cache";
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
  ensureNode(directory);
}

function ensureNode(directory) {
  const installed = join(directory, nodePath);
  if (existsSync(installed)) return;
  if (hasPinnedNode) throw new Error(`npm ci did not install the optional package node-linux-${process.arch}`);
  mkdirSync(dirname(installed), { recursive: true });
  symlinkSync(process.execPath, installed);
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

const readIfPresent = (file) => (existsSync(file) ? readFileSync(file, 'utf8') : '');

const machine = {
  isRoot,
  distribution: distributionOf(readIfPresent('/etc/os-release'), readIfPresent('/etc/debian_version')),
  has,
  elevation,
  engineResponds,
  otherEngine,
  startEngine,
  run: ([program, ...args]) => run(program, args, { env: searchPath }),
  confirm,
  step,
  note: (text) => process.stdout.write(`${text}\n`),
};

/**
 * Installs the missing programs among `names`, which are commands in program-table.mjs, after one question. With
 * `docker`, it also makes sure that a Docker Engine responds. Throws an error that names each program that is still
 * missing, and why. For a program in `optional`, it prints that instead. Returns whether anything was installed or
 * started, and the optional programs that are missing.
 */
export async function ensurePrograms(names, { docker = false, optional = [], asks = true } = {}) {
  return await installPrograms(asks ? machine : { ...machine, confirm: () => true }, names, { docker, optional });
}

/** How to run a package manager as root: directly, with sudo, or in a privileged container. Undefined if none works. */
function elevation() {
  // Messages must be in English, because the names of unknown packages are read from them.
  const env = ['/usr/bin/env', 'DEBIAN_FRONTEND=noninteractive', 'LC_ALL=C'];
  if (isRoot) return { prefix: env, description: '' };
  if (succeeds('sudo', '-n', 'true')) return { prefix: ['sudo', '-n', ...env], description: ' with sudo' };
  if (!engineResponds()) return undefined;
  return {
    prefix: [join(root, 'berth'), 'dev', 'as-root', ...env],
    description: ' as root, through a privileged container',
  };
}

/** An engine that does not respond within this time counts as not running. */
const engineLimitMs = 30_000;

function engineResponds() {
  return spawnSync('docker', ['info'], { stdio: 'ignore', env: searchPath, timeout: engineLimitMs }).status === 0;
}

/** The address that DOCKER_HOST or the Docker context selects, unless it is that of the machine's own service. */
function otherEngine() {
  const inspect = ['context', 'inspect', '--format', '{{.Endpoints.docker.Host}}'];
  const address = process.env.DOCKER_HOST || spawnSync('docker', inspect, { encoding: 'utf8' }).stdout?.trim();
  return !address || /^unix:\/\/(?:\/var)?\/run\/docker\.sock$/.test(address) ? undefined : address;
}

async function startEngine() {
  const hasSystemd = existsSync('/run/systemd/system');
  const logFile = '/var/log/berth-dockerd.log';
  let hasFailed = false;
  if (hasSystemd) {
    hasFailed = !succeeds('systemctl', 'start', 'docker');
  } else {
    mkdirSync('/var/log', { recursive: true });
    const log = openSync(logFile, 'a');
    const daemon = spawn('dockerd', [], { detached: true, env: searchPath, stdio: ['ignore', log, log] });
    for (const event of ['error', 'exit'])
      daemon.once(event, () => {
        hasFailed = true;
      });
    daemon.unref();
  }
  const deadline = performance.now() + engineLimitMs;
  while (!engineResponds()) {
    if (hasFailed || performance.now() > deadline)
      throw new Error(`the Docker Engine did not start; see ${hasSystemd ? '`journalctl -u docker`' : logFile}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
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
