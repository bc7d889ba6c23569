import type { World } from '@berth/world';
import type { ApiClient } from '../src/client/api-client.ts';
import { type DeployOptions, deploy } from '../src/stack/deploy.ts';
import type { StackContext } from '../src/stack/stack-context.ts';
import { readStack } from '../src/stack/stack-project.ts';
import type { ClusterFixture, RecordingTerminal } from './cluster-fixture.ts';

type Project = NonNullable<Awaited<ReturnType<typeof readStack>>>;
type Options = Partial<DeployOptions> & { readonly profile?: readonly string[] };

export interface StackCommands {
  /** Each stack has a namespace of the same name. */
  contextOf(stack: string): StackContext;
  /** Reads the text of a Compose file. Throws if it has errors. */
  read(stack: string, content: string, profile?: readonly string[]): Promise<Project>;
  /** Deploys the text of a Compose file, and by default waits. Returns the output of this deploy. */
  deployed(
    stack: string,
    content: string,
    options?: Options,
  ): Promise<{ readonly code: number } & ReturnType<RecordingTerminal['take']>>;
}

/** The stack commands of one user, on a VirtualCluster or on a real server. */
export function stackCommands(
  cluster: Pick<ClusterFixture, 'file'>,
  user: { readonly client: ApiClient; readonly terminal: RecordingTerminal; readonly world: World },
): StackCommands {
  const { terminal } = user;
  const contextOf: StackCommands['contextOf'] = (stack) => ({ ...user, stack, namespace: stack });
  const read: StackCommands['read'] = async (stack, content, profile = []) => {
    const flags = { composeFile: [await cluster.file(`${stack}.yaml`, content)], profile };
    const project = await readStack(stack, flags, terminal, { hasLocalNodes: true });
    if (project === undefined) throw new Error(`the file was rejected: ${terminal.take().err.join('\n')}`);
    return project;
  };
  return {
    contextOf,
    read,
    async deployed(stack, content, { profile, ...options } = {}) {
      terminal.take();
      const flags = { dryRun: false, push: false, wait: true, timeoutSeconds: 60, ...options };
      return { code: await deploy(contextOf(stack), await read(stack, content, profile), flags), ...terminal.take() };
    },
  };
}
