import { join } from 'node:path';
import type { BindMount, ContainerSpec } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { containerCommand } from '../sandbox/container-command.ts';
import type { Architecture } from '../sandbox/sandbox-program.ts';
import { startProgram } from '../sandbox/start-program.ts';
import { writeInPlace } from '../volume/files/agent-files.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';

const programTarget = '/dev/berth-start';
const variablesTarget = '/dev/berth-variables';

/** The container's original command. Absent fields default to the image's. */
interface OriginalCommand {
  readonly image: string;
  readonly entrypoint?: readonly string[];
  readonly arguments?: readonly string[];
  readonly searchPath: string | undefined;
}

interface StartingNode {
  readonly engine: Engine;
  readonly architecture: Architecture;
  readonly directories: PodDirectories;
}

interface BinaryStart {
  readonly start: Pick<ContainerSpec, 'entrypoint' | 'arguments'>;
  readonly mounts: readonly BindMount[];
}

/**
 * Wraps the container's command in a small launcher that sets environment variables with binary values. The values are
 * stored on tmpfs. The launcher is stored on disk, because some hosts mount tmpfs with `noexec`.
 */
export async function binaryStart(
  { architecture, directories, engine }: StartingNode,
  uid: string,
  container: string,
  variables: ReadonlyMap<string, Buffer>,
  wanted: OriginalCommand,
): Promise<BinaryStart> {
  const command = containerCommand(wanted, wanted.searchPath, await engine.inspectImage(wanted.image));
  if (command === undefined) return { start: {}, mounts: [] };
  const { name, arguments: rest, candidates } = command;
  const program = await fileOf(
    directories,
    join(directories.podOnDisk(uid), 'start'),
    startProgram(architecture),
    0o755,
  );
  const texts = [
    ...[...variables].map(([key, value]) => Buffer.concat([Buffer.from(`${key}=`), value])),
    '',
    ...candidates,
    '',
  ];
  const content = Buffer.concat(texts.flatMap((text) => [Buffer.from(text), Buffer.from([0])]));
  const file = await fileOf(directories, join(directories.podInMemory(uid), 'variables', container), content, 0o444);
  const mount = (source: string, target: string): BindMount => ({
    source,
    target,
    readOnly: true,
    propagation: 'rprivate',
  });
  return {
    start: { entrypoint: [programTarget, variablesTarget, name, ...rest], arguments: [] },
    mounts: [mount(program, programTarget), mount(file, variablesTarget)],
  };
}

async function fileOf(directories: PodDirectories, path: string, content: Uint8Array, mode: number): Promise<string> {
  await writeInPlace(directories.own(path), content, mode);
  return path;
}
