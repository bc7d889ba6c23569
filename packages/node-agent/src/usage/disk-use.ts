import type { Pod } from '@berth/api';
import type { Engine } from '../engine/engine.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { isMember, type ObservedContainer } from '../pod-model/observed-container.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { type DiskUse, diskVolumes, hasContainerLimit } from './disk-limits.ts';

export interface DiskUseSource {
  readonly engine: Pick<Engine, 'writtenBytes'>;
  /** The engine's data root. */
  readonly engineDirectory: string;
  readonly commands: Pick<HostCommands, 'runOnHost'>;
  readonly directories: Pick<PodDirectories, 'volumeOnDisk'>;
}

/** Ignores the exit code 1, because files can disappear while they are counted. */
const count = 'du -skx "$@" 2>/dev/null || { code=$?; [ $code = 1 ] || { echo "du failed" >&2; exit $code; }; }';

/** Measures a pod's disk usage. Writable layers are slow to measure, so they are included only if a limit applies. */
export async function diskUse(
  { commands, engine, engineDirectory, directories }: DiskUseSource,
  pod: Pod,
  containers: readonly ObservedContainer[],
): Promise<DiskUse> {
  const { uid = '' } = pod.metadata;
  const members = hasContainerLimit(pod) ? containers.filter(isMember).filter(({ removed }) => !removed) : [];
  const volumes = diskVolumes(pod).map((name) => ({ name, path: directories.volumeOnDisk(uid, name) }));
  const outputs = members.map(({ id }) => `${engineDirectory}/containers/${id}`);
  const paths = [...volumes.map(({ path }) => path), ...outputs];
  const output = paths.length === 0 ? '' : await commands.runOnHost('sh', ['-c', count, 'sh', ...paths]);
  const sizes = new Map(
    output.split('\n').map((line): [string, number] => {
      const [kib = '', path = ''] = line.split('\t');
      return [path, Number(kib) * 1024];
    }),
  );
  const written = new Map<string, number>();
  for (const [at, { id, identity }] of members.entries()) {
    const bytes = (await engine.writtenBytes(id)) + (sizes.get(outputs[at] ?? '') ?? 0);
    written.set(identity.container, (written.get(identity.container) ?? 0) + bytes);
  }
  return { volumes: new Map(volumes.map(({ name, path }) => [name, sizes.get(path) ?? 0])), containers: written };
}
