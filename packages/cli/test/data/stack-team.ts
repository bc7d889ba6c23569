import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ReadStack } from '@berth/stack';
import { ownBuild } from '@berth/upgrade';
import { messageOf, realWorld } from '@berth/world';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import type { StackContext } from '../../src/stack/stack-context.ts';
import { readStack } from '../../src/stack/stack-project.ts';
import { ClientWithImages } from '../client-with-images.ts';
import { recordingTerminal } from '../cluster-fixture.ts';
import type { Team } from './team.ts';

export const waiting = { dryRun: false, push: false, wait: true, timeoutSeconds: 100 } as const;

/** Runs a command of the team's stack, which is interrupted at a line that matches. The output ends with `exit CODE`. */
export async function stackCommand(
  team: Team,
  command: (context: StackContext) => Promise<unknown>,
  stopAt?: RegExp,
): Promise<string> {
  const lines: string[] = [];
  const print = (text = ''): void => {
    lines.push(text);
    if (stopAt?.test(text)) throw new Error('interrupted');
  };
  using client = new ClientWithImages(loadKubeconfig(team.kubeconfig));
  client.version = ownBuild().version;
  const terminal = { ...recordingTerminal(), line: print, error: print };
  const end = await command({ client, terminal, world: realWorld, stack: team.name, namespace: team.name }).then(
    (code) => `exit ${code ?? 0}`,
    (error: unknown) => `${messageOf(error)}\nexit 1`,
  );
  return [...lines, end].join('\n');
}

/** The project directory has the name of the team. */
export async function projectOf({ cluster, name }: Team, { terminal }: StackContext, text: string): Promise<ReadStack> {
  const file = join(cluster.path(name), 'compose.yaml');
  await mkdir(cluster.path(name), { recursive: true });
  await writeFile(file, text);
  return (await readStack(name, { composeFile: [file] }, terminal, { hasLocalNodes: true })) as ReadStack;
}
