import type { Command, Option } from 'commander';
import type { ClusterNames } from './cluster-names.ts';
import { commandPath } from './command-groups.ts';
import type { TypedLine } from './typed-line.ts';

interface Request extends TypedLine {
  /** The part of the value that has been typed. */
  readonly current: string;
  readonly cluster: ClusterNames;
}

type Lookup = (request: Request) => readonly string[] | Promise<readonly string[] | 'files'>;

/** Where the values of an argument or flag come from. The caller drops those that do not match what has been typed. */
export type Source = 'files' | 'directories' | Lookup;

function words(...list: readonly string[]): Lookup {
  return () => list;
}

function namesOf(type: string): Lookup {
  return ({ cluster }) => cluster.names(type);
}

/** `TYPE/NAME`, for some types or for all. */
function typeAndName(types?: readonly string[]): (request: Request) => Promise<readonly string[]> {
  return async ({ cluster, current }) => {
    const [type = '', name] = current.split('/');
    if (name !== undefined) return (await cluster.names(type)).map((each) => `${type}/${each}`);
    return (types ?? (await cluster.types()).map(({ singular }) => singular)).map((each) => `${each}/`);
  };
}

/** `TYPE[,TYPE...] [NAME...]` or `TYPE/NAME...`, for some types or for all. */
function objects(types?: readonly string[]): Lookup {
  return async (request) => {
    const { cluster, current, operands } = request;
    const [first] = operands;
    const isNew = (word: string): boolean => !operands.slice(first?.includes('/') ? 0 : 1).includes(word);
    if ((first ?? current).includes('/')) return (await typeAndName(types)(request)).filter(isNew);
    if (first !== undefined) return (await cluster.names(first)).filter(isNew);
    const listed = current.slice(0, current.lastIndexOf(',') + 1);
    return (types ?? (await cluster.types()).map(({ plural }) => plural)).map((type) => listed + type);
  };
}

/** The name of an object of the first type, or `TYPE/NAME`. Types are offered only if no name matches. */
function target(...types: readonly [string, ...string[]]): Lookup {
  return async (request) => {
    const { cluster, current } = request;
    const names = current.includes('/') ? [] : await cluster.names(types[0]);
    return names.some((name) => name.startsWith(current)) ? names : typeAndName(types)(request);
  };
}

const nodes = namesOf('nodes');
const namespaces = namesOf('namespaces');
const claims: Lookup = ({ cluster }) => cluster.volumes();
const pod = target('pod', 'deployment', 'statefulset', 'daemonset', 'job', 'service');
const members: Lookup = ({ cluster }) => cluster.members();
const stacks: Lookup = ({ cluster }) => cluster.stacks();
const services = async ({ cluster, operands: [stack = ''] }: Request) => cluster.services(stack);
const savedServices: Lookup = ({ cluster, operands: [, stack = ''] }) => cluster.services(stack);
const replicas: Lookup = async (request) => (await services(request)).map((name) => `${name}=`);
const servicePaths: Lookup = async (request) => {
  const names = (await services(request)).filter((name) => name.startsWith(request.current));
  return names.length === 0 || request.operands[1]?.includes(':') ? 'files' : names.map((name) => `${name}:`);
};
const containers: Lookup = ({ cluster, operands: [name] }) => (name === undefined ? [] : cluster.containers(name));
const deployment: readonly Source[] = [
  target('deployment'),
  ({ cluster, operands: [type = ''] }) => cluster.names(type),
];

/** The source of each argument of a command, in order. Choices and arguments named `file` or `package` need no entry. */
export const argumentSources: Readonly<Record<string, readonly Source[]>> = {
  get: [objects(), objects()],
  describe: [objects(), objects()],
  delete: [objects(), objects()],
  scale: [
    objects(['deployments', 'statefulsets', 'replicasets']),
    objects(['deployment', 'statefulset', 'replicaset']),
  ],
  history: [objects()],
  diff: [objects()],
  why: [objects()],
  restore: [objects()],
  explain: [words('pod'), namesOf('pods')],
  logs: [pod],
  exec: [pod],
  'port-forward': [pod],
  cp: ['files', 'files'],
  'rollout status': deployment,
  'rollout promote': deployment,
  'rollout abort': deployment,
  'stack deploy': [stacks, services],
  'stack rehearse': [stacks, services],
  'stack preview': [stacks],
  'stack previews': [stacks],
  'stack open': [stacks],
  'stack refill': [stacks],
  'stack updates watch': [stacks, services],
  'stack updates check': [stacks],
  'stack updates show': [stacks],
  'stack updates deploy': [stacks],
  'stack updates off': [stacks],
  'stack history': [stacks],
  'stack rollback': [stacks],
  'stack watch': [stacks],
  'stack cancel': [stacks],
  'stack diff': [stacks],
  'stack ps': [stacks],
  'stack exec': [stacks, services, words()],
  'stack run': [stacks, services, words()],
  'stack cp': [stacks, servicePaths, servicePaths],
  'stack port-forward': [stacks, services, words()],
  'stack top': [stacks, services],
  'stack protect': [stacks],
  'stack failover': [stacks],
  'stack move': [stacks],
  'stack stop': [stacks, services],
  'stack start': [stacks, services],
  'stack logs': [stacks, services],
  'stack requests': [stacks],
  'stack timeline': [stacks],
  'stack restart': [stacks, services],
  'stack scale': [stacks, replicas],
  'stack rm': [stacks],
  'stack env import': [stacks],
  'stack env set': [stacks, words()],
  'stack env unset': [stacks, words()],
  'stack env revert': [stacks, words()],
  'stack env ls': [stacks],
  'stack env use': [stacks],
  'stack env rm': [stacks],
  'node failover': [nodes],
  'node drain': [nodes],
  'node cordon': [nodes],
  'node uncordon': [nodes],
  'node storage': [nodes],
  'node remove': [nodes],
  'node reboot': [nodes],
  'member promote': [members],
  'member demote': [members],
  'member remove': [members],
  'member transfer': [members],
  'network can-reach': [pod],
  'network status': [nodes],
  'network rotate-keys': [nodes],
  'network trusted-proxies': [words('none')],
  'network request-log': [words('on', 'off')],
  'network acme': [words('letsencrypt', 'letsencrypt-staging', 'off')],
  'volume import': [claims],
  'volume export': [claims],
  'volume move': [claims],
  'volume failover': [claims],
  'backup files': [words(), stacks, savedServices, words()],
  'backup fetch': [words(), stacks, savedServices, words()],
  'backup target set': ['directories'],
  'backup target limit': [words()],
};

export function argumentSource(command: Command, index: number): Source | undefined {
  const declared = command.registeredArguments;
  const at = declared.at(-1)?.variadic === true ? Math.min(index, declared.length - 1) : index;
  const argument = declared[at];
  if (argument?.argChoices !== undefined) return words(...argument.argChoices);
  return /^(file|package)$/.test(argument?.name() ?? '') ? 'files' : argumentSources[commandPath(command)]?.[at];
}

/** By the name of a flag, or by its command and name. */
export const flagSources: Readonly<Record<string, Source>> = {
  '--context': ({ cluster }) => cluster.contexts(),
  '--from-context': ({ cluster }) => cluster.sourceContexts(),
  '--namespace': namespaces,
  '--to-namespace': namespaces,
  '--node': nodes,
  '--container': containers,
  '--compose-file': 'files',
  '--about': typeAndName(),
  'plan --delete': typeAndName(),
  'plan --drain': typeAndName(['node']),
  'backup restore --claim': claims,
};

/** By the placeholder of a flag's value. */
const placeholderSources: Readonly<Record<string, Source>> = {
  file: 'files',
  path: 'files',
  program: 'files',
  dir: 'directories',
  directory: 'directories',
  namespace: namespaces,
  node: nodes,
};

export function flagSource(command: Command, { argChoices, flags, long = '', parseArg }: Option): Source | undefined {
  const placeholder = /<(.*?)(?:\.\.\.)?>/.exec(flags)?.[1] ?? '';
  // `oneOf` puts its choices on the parser.
  const parser: (Option['parseArg'] & { readonly choices?: readonly string[] }) | undefined = parseArg;
  const choices = argChoices ?? parser?.choices ?? (placeholder.includes('|') ? placeholder.split('|') : undefined);
  if (choices !== undefined) return words(...choices);
  return flagSources[`${commandPath(command)} ${long}`] ?? flagSources[long] ?? placeholderSources[placeholder];
}
