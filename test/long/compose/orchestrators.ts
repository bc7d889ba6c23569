import { attempt, type CommandOptions, type CommandResult } from '../../system/support/command.ts';
import { until } from '../../system/support/waiting.ts';

export interface Project extends CommandOptions {
  /** Of the Compose project, and of the stack. */
  readonly name: string;
}

export interface UpOptions {
  readonly profile?: string;
  /** How long Berth waits for a service that never becomes ready. Compose does not wait. */
  readonly timeoutSeconds?: number;
  /** Berth treats the project's files as it does when the nodes are on other machines. */
  readonly hasRemoteNodes?: boolean;
}

/** What a user does to an application, with the commands of Compose or of Berth. */
export interface Orchestrator {
  up(project: Project, options: UpOptions): Promise<CommandResult>;
  restart(project: Project, services: readonly string[]): Promise<CommandResult>;
  scale(project: Project, assignment: string): Promise<CommandResult>;
  down(project: Project, flags: readonly string[]): Promise<CommandResult>;
  logs(project: Project, service: string): Promise<CommandResult>;
  /** Removes all that a project may have left, except images. */
  remove(project: Project): Promise<void>;
  /** The labels of a service's containers in the engine. */
  labelsOf(project: Project, service: string): readonly string[];
}

export async function dockerCompose(): Promise<Orchestrator> {
  const [program = '', ...prefix] = await composeProgram();
  return composeCommands(program, prefix);
}

/** Finds Compose 2 or newer: the program in `DOCKER_COMPOSE`, the plug-in, or `docker-compose`. */
export async function composeProgram(): Promise<readonly string[]> {
  const chosen = process.env['DOCKER_COMPOSE'];
  const found: string[] = [];
  for (const [program = '', ...prefix] of chosen ? [[chosen]] : [['docker', 'compose'], ['docker-compose']]) {
    const result = await attempt(program, [...prefix, 'version', '--short']).catch(() => undefined);
    const version = result?.code === 0 ? result.stdout.trim() : '';
    // Some builds of later versions call themselves `dev`.
    if (version !== '' && !/^v?1\./.test(version)) return [program, ...prefix];
    found.push(`\`${[program, ...prefix].join(' ')}\` ${version === '' ? 'is missing' : `is version ${version}`}`);
  }
  throw new Error(
    `this test needs Docker Compose 2 or newer, but ${found.join(' and ')}. Install it, or set DOCKER_COMPOSE to its path`,
  );
}

function composeCommands(program: string, prefix: readonly string[]): Orchestrator {
  const compose = (project: Project, ...args: readonly string[]) =>
    attempt(program, [...prefix, '--ansi', 'never', '-p', project.name, ...args], project);
  const listed = async (...args: readonly string[]) =>
    (await attempt('docker', args)).stdout.split(/\s+/).filter(Boolean);
  const filterOf = ({ name }: Project) => `--filter=label=com.docker.compose.project=${name}`;
  // An anonymous volume has no label, so only its container shows whose it is.
  const volumes = new Map<string, readonly string[]>();
  const down: Orchestrator['down'] = async (project, flags) => {
    const containers = await listed('ps', '--all', '--quiet', filterOf(project));
    const mounted = await listed('inspect', '--format={{range .Mounts}}{{.Name}} {{end}}', ...containers);
    volumes.set(project.name, [...(volumes.get(project.name) ?? []), ...mounted]);
    return await compose(project, '--profile', '*', 'down', '--remove-orphans', ...flags);
  };
  return {
    up: (project, { profile }) =>
      compose(project, ...(profile ? ['--profile', profile] : []), 'up', '-d', '--build', '--remove-orphans'),
    restart: (project, services) => compose(project, 'restart', ...services),
    scale: (project, assignment) => compose(project, 'up', '-d', '--no-recreate', '--scale', assignment),
    down,
    logs: (project, service) => compose(project, 'logs', service),
    async remove(project) {
      // Without a file, Compose finds the project by its labels. The case may have ended with an invalid file.
      await down({ ...project, cwd: '/' }, ['--volumes', '--timeout', '0']);
      const named = await listed('volume', 'ls', '--quiet', filterOf(project));
      await attempt('docker', ['volume', 'rm', '--force', ...named, ...(volumes.get(project.name) ?? [])]);
    },
    labelsOf: ({ name }, service) => [`com.docker.compose.project=${name}`, `com.docker.compose.service=${service}`],
  };
}

/** `environment` selects a cluster whose node uses this machine's engine. */
export function berthStack(program: string, environment: Readonly<Record<string, string>>): Orchestrator {
  const berth = (project: Project, ...args: readonly string[]) =>
    attempt(program, args, { ...project, env: { ...project.env, ...environment } });
  const down: Orchestrator['down'] = async (project, flags) => {
    const result = await berth(project, 'stack', 'rm', project.name, ...flags);
    await until({
      what: `the containers of ${project.name} have stopped`,
      withinMs: 90_000,
      poll: () => attempt('docker', ['ps', '--quiet', '--filter', `label=berth.dev/namespace=${project.name}`]),
      condition: ({ stdout }) => stdout === '',
    });
    return result;
  };
  return {
    async up(project, { hasRemoteNodes, profile, timeoutSeconds = 150 }) {
      const flags = [project.name, '--verbose', ...(profile ? ['--profile', profile] : [])];
      if (!hasRemoteNodes) return await berth(project, 'stack', 'deploy', ...flags, '--timeout', `${timeoutSeconds}s`);
      // `convert` assumes nothing about the machine of the nodes.
      const { stderr, stdout } = await berth(project, 'stack', 'convert', ...flags);
      const input = `{apiVersion: v1, kind: Namespace, metadata: {name: ${project.name}}}\n---\n${stdout}`;
      const applied = await berth({ ...project, input }, 'apply', '-f', '-');
      return { ...applied, stderr: stderr + applied.stderr };
    },
    restart: (project, services) => berth(project, 'stack', 'restart', project.name, ...services),
    scale: (project, assignment) => berth(project, 'stack', 'scale', project.name, assignment),
    down,
    logs: (project, service) => berth(project, 'stack', 'logs', project.name, service),
    async remove(project) {
      await down(project, ['--volumes']);
    },
    labelsOf: ({ name }, service) => [
      `berth.dev/namespace=${name}`,
      `berth.dev/container=${service.replaceAll('_', '-')}`,
    ],
  };
}
