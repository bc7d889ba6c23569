// Where a copy has its data on this node.
import type { DatabaseKind, DataPlace, DataTask } from '@berth/api/databases';
import type { World } from '@berth/world';
import type { ClientLimits } from './readers/client-run.ts';
import { serverReaders } from './readers/reader-table.ts';
import { type ServerContainer, type ServerReader, type ServerShell, serverShell } from './readers/server-reader.ts';
import type { VolumeRoot } from './readers/sqlite-source.ts';

/** A server that runs now. */
export interface FoundServer extends ServerContainer {
  readonly service: string;
  readonly kind: DatabaseKind;
  /** The prefix through which the agent sees the files of its container. */
  readonly root?: string | undefined;
  /** The claim that has its data directory, and the directory's relative path there. Absent if no claim has it. */
  readonly storage?: { readonly claim: string; readonly path: string } | undefined;
}

export interface CopyPlaces {
  serversIn(namespace: string): Promise<readonly FoundServer[]>;
  /** Throws if the name is not that of a volume's directory. */
  rootOf(directory: string): VolumeRoot;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

export function limitsOf({ world }: CopyPlaces, { patienceSeconds }: DataTask, signal: AbortSignal): ClientLimits {
  return { patienceMs: patienceSeconds * 1_000, signal, timers: world.timers };
}

export function readerOf({ kind }: FoundServer): ServerReader {
  return serverReaders[kind.name] as ServerReader;
}

export function shellOf(server: FoundServer, limits: ClientLimits): ServerShell {
  return serverShell(server, readerOf(server), limits);
}

export function placeOf({ kind, service, storage }: FoundServer): DataPlace {
  return { claim: storage?.claim ?? '', kind: kind.name, service };
}

/** The paths in its volume that a server's rows stand for. One that keeps its data in memory may share its directory. */
export function pathsOf({ kind, storage }: FoundServer): readonly string[] {
  const { path = '' } = storage ?? {};
  return kind.evidence === 'keeps data in memory'
    ? kind.markers.map((name) => (path ? `${path}/${name}` : name))
    : [path];
}
