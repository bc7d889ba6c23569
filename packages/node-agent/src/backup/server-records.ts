// Records the database servers on the data of a backup, with their tables. It lists them before and after the capture,
// and keeps what both listings have, because a queue or a temporary table can be empty or gone at the capture's instant.
import { posix } from 'node:path';
import { isWithin, type Pod } from '@berth/api';
import { mountOf, type SavedDatabase, type SavedServer, sharedMounts } from '@berth/api/databases';
import { messageOf, type Timers } from '@berth/world';
import { type FoundServer, readerOf, shellOf } from '../copy-data/copy-places.ts';
import { ReadTimeout } from '../copy-data/readers/client-run.ts';
import type { DatabaseListing } from '../copy-data/readers/server-reader.ts';
import { namedContainer } from '../pod-spec/environment.ts';
import type { HostSource } from '../volume/capture/host-view.ts';

export interface ServerRecordPorts {
  serversOf(pod: Pod): Promise<readonly FoundServer[]>;
  readonly timers: Timers;
}

export interface CapturedData {
  readonly pods: readonly Pod[];
  readonly claims: readonly string[];
  readonly sources: readonly HostSource[];
}

/** `claim` is absent for a server in a host directory. */
export type ServerRecord = SavedServer & { readonly claim?: string };

type Place = Pick<ServerRecord, 'claim' | 'hostPath' | 'path'>;
type Listing = Pick<SavedServer, 'problem'> & { readonly databases: readonly DatabaseListing[] };

/** All servers are listed at the same time. One that takes longer is recorded without its tables. */
const listingMs = 15_000;

/** Takes the first listing, and gives the function that takes the second one. Neither fails because of a server. */
export async function beginServerRecords(
  { serversOf, timers }: ServerRecordPorts,
  data: CapturedData,
): Promise<() => Promise<readonly ServerRecord[]>> {
  const found = await Promise.all(
    data.pods.map(async (pod) =>
      (await serversOf(pod)).map((server) => ({ server, places: placesOf(server, pod, data) })),
    ),
  );
  const begun = found
    .flat()
    .filter(({ places }) => places.length > 0)
    .map(async (each) => ({ ...each, before: await listingOf(each.server, timers) }));
  const listed = await Promise.all(begun);
  return async () => {
    const records = listed.map(async ({ before, places, server }) => {
      const after = before.problem === undefined ? await listingOf(server, timers) : before;
      const { directory, kind, service } = server;
      const content = { ...after, databases: lastingDatabases(before.databases, after.databases) };
      return places.map((place): ServerRecord => ({ service, kind: kind.name, directory, ...place, ...content }));
    });
    return (await Promise.all(records)).flat();
  };
}

/** The parts of the backup that have the server's data directory. */
function placesOf({ directory, service, storage }: FoundServer, pod: Pod, data: CapturedData): readonly Place[] {
  if (storage !== undefined) return data.claims.includes(storage.claim) ? [storage] : [];
  const mount = mountOf(sharedMounts(namedContainer(pod, service) ?? {}, pod.spec), directory);
  const [, mounted] = /^\/?host(\/.*)$/s.exec(mount?.place ?? '') ?? [];
  if (mount === undefined || mounted === undefined) return [];
  const onHost = posix.join(mounted, posix.relative(mount.mountPath, directory));
  return data.sources.flatMap(({ path: hostPath, real, skipped }) => {
    const root = [hostPath, real].find((each) => isWithin(each, onHost));
    if (root === undefined || skipped.some((each) => isWithin(posix.join(root, each), onHost))) return [];
    return { hostPath, path: posix.relative(root, onHost) };
  });
}

async function listingOf(server: FoundServer, timers: Timers): Promise<Listing> {
  const [stop, late] = [new AbortController(), Promise.withResolvers<never>()];
  // The signal does not end the wait for an engine that hangs.
  using _limit = timers.after(listingMs, () => {
    stop.abort(new ReadTimeout(`it has not listed them within ${listingMs / 1_000} s`));
    late.reject(stop.signal.reason);
  });
  try {
    const shell = shellOf(server, { patienceMs: 2 * listingMs, signal: stop.signal, timers });
    return { databases: await Promise.race([readerOf(server).listing(shell), late.promise]) };
  } catch (error) {
    return { databases: [], problem: messageOf(error) };
  }
}

export function lastingDatabases(
  before: readonly DatabaseListing[],
  after: readonly DatabaseListing[],
): readonly SavedDatabase[] {
  const laterByName = new Map(after.map((each) => [each.name, each]));
  return before.flatMap((earlier) => {
    const later = laterByName.get(earlier.name);
    if (later === undefined) return [];
    const signs = new Map(later.tables.map((each) => [each.name, each]));
    const [filled, others]: [string[], string[]] = [[], []];
    for (const { id, name, row } of earlier.tables) {
      const sign = signs.get(name);
      if (sign?.id === id) (row !== undefined && row === sign.row ? filled : others).push(name);
    }
    const problem = earlier.problem ?? later.problem;
    return { name: earlier.name, filled, others, ...(problem !== undefined && { problem }) };
  });
}
