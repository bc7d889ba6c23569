import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { attempt } from './command.ts';

/** Directories that local clusters use in addition to their state directory. */
const directories = ['/run/berth', '/run/berth-dev', '/var/lib/berth-dev', '/var/log/pods', '/var/log/containers'];
const linkName = /^(?:berth0|berth-mgmt0|br-[0-9a-f]{8}|bv[0-9a-f]{8})$/;
/** Mounts below these paths belong to Berth. */
const ownMounts = ['berth-system-test', '/run/berth', '/var/lib/berth-dev'];
/** Processes whose command line contains one of these paths belong to Berth. */
const ownArguments = ['berth-system-test', '/run/berth-dev/', '/var/lib/berth-dev/'];

/**
 * Lists every Berth resource on this machine: containers, links, rules, routes, mounts, cgroups, processes and
 * directories. The list must be the same before a cluster starts and after it is removed.
 */
export async function berthResources(clusterDirectory: string): Promise<readonly string[]> {
  const found = await Promise.all([
    matching('container', ['docker', 'ps', '--all', '--format', '{{.Names}}'], /^berth/),
    matching('network', ['docker', 'network', 'ls', '--format', '{{.Name}}'], /berth/),
    matching('link', ['ip', '-brief', 'link'], linkName, (line) => line.split(/[@ ]/)[0] ?? ''),
    matching('address', ['ip', '-brief', 'address'], /^berth0|^br-[0-9a-f]{8} /),
    matching('namespace', ['ip', 'netns', 'list'], /^berth/),
    matching('route', ['ip', 'route', 'show', 'table', 'all', 'proto', '190'], /./),
    matching('nft table', ['nft', 'list', 'tables'], /berth/),
    matching('nft rule', ['nft', 'list', 'ruleset'], /berth|br-[0-9a-f]{8}/, (line) => line.trim()),
    matching('iptables rule', ['iptables-save'], /berth|br-[0-9a-f]{8}/),
  ]);
  return [
    ...found.flat(),
    ...mounts(),
    ...controlGroups(),
    ...processes(),
    ...traces([...directories, clusterDirectory]),
  ].sort();
}

async function matching(
  kind: string,
  [program = '', ...args]: readonly string[],
  pattern: RegExp,
  pick: (line: string) => string = (line) => line,
): Promise<readonly string[]> {
  const { stdout } = await attempt(program, args);
  const wanted = stdout.split('\n').map(pick);
  return wanted.filter((line) => pattern.test(line)).map((line) => `${kind} ${line}`);
}

function mounts(): readonly string[] {
  const points = readFileSync('/proc/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[1] ?? '');
  return points.filter((point) => namesOneOf(ownMounts, point)).map((point) => `mount ${point}`);
}

function controlGroups(): readonly string[] {
  const root = '/sys/fs/cgroup';
  const trees = [root, ...readdirSync(root).map((name) => `${root}/${name}`)];
  const groups = trees
    .filter((tree) => existsSync(`${tree}/cgroup.procs`))
    .flatMap((tree) => readdirSync(tree).map((name) => `${tree}/${name}`));
  return groups.filter((path) => /\/berth[^/]*$/.test(path)).map((path) => `control group ${path}`);
}

function processes(): readonly string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .flatMap((pid) => {
      const command = commandLine(pid);
      return namesOneOf(ownArguments, command) ? [`process ${command.slice(0, 200)}`] : [];
    });
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ').trim();
  } catch {
    return '';
  }
}

/** Lists the entries of those directories that exist. */
function traces(paths: readonly string[]): readonly string[] {
  return paths
    .filter((path) => existsSync(path))
    .flatMap((path) => readdirSync(path).map((name) => `file ${path}/${name}`));
}

function namesOneOf(paths: readonly string[], text: string): boolean {
  return paths.some((path) => text.includes(path));
}
