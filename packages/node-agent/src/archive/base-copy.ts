// Copies a data directory while its server runs, between PostgreSQL's own functions for a base backup. Nothing is paused.
import { text } from 'node:stream/consumers';
import { formatBytes } from '@berth/api';
import type { World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import { copyArguments, requireWithoutLinks } from '../volume/file-system/tree-commands.ts';
import { OpenPath } from '../volume/files/open-path.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import { SpaceRefusal, type VolumeSpace } from '../volume/space/volume-space.ts';
import { parseLsn, segmentStart } from './log-format.ts';
import type { LogRecording } from './log-recording.ts';
import type { Base } from './part-record.ts';
import type { PartStore } from './part-store.ts';
import { ServerSession } from './server-session.ts';

export interface BasePorts {
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly space: Pick<VolumeSpace, 'write'>;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

export interface BaseRequest {
  readonly isCloned: boolean;
  /** Removes older data of the archive if necessary. Resolves with the bytes that are still missing. */
  makeRoom(bytes: number): Promise<number>;
  readonly signal: AbortSignal;
}

/** The name of the data directory inside a base. */
export const baseDataName = 'data';

/** The log comes from the archive. Slots would name log that a recovery lacks, so pg_basebackup omits them too. */
const emptied = ['pg_wal', 'pg_replslot'];
const omitted = [...emptied, 'postmaster.pid', 'backup_label'];

/**
 * Enters the data directory through a mount that follows no link, and proves that it is the one which the server uses.
 * Before Linux 5.18, a clone cannot cross mounts, so one mount covers the volume and the base.
 */
const enter = `
set -eu
source=$1 identity=$2 volumes=$(readlink -f "$3")
mount -n --bind "$volumes" "$volumes"
${requireWithoutLinks('"$volumes"', 'the archive')}
case $source in
  "$3"/*) cd "$volumes/\${source#"$3"/}" ;;
  *) cd -P "$source"
     mount -n --no-canonicalize --bind . "$volumes/$4/view"
     ${requireWithoutLinks('"$volumes/$4/view"', 'the archive', 'ro')}
     cd "$volumes/$4/view" ;;
esac
[ "$(stat -c %d:%i .)" = "$identity" ] || { echo "$source is not the data directory of the server" >&2; exit 1; }
`;

/** Prints KiB. */
const measure = `${enter}du -skx --exclude=./pg_wal . 2>/dev/null | cut -f 1`;

/** A clone first writes a file's changed pages while it locks the file, so they are written before. Tables may be dropped meanwhile. */
const copy = `${enter}
target=$volumes/$4/${baseDataName}
sync -f .
mkdir "$target" ${emptied.map((name) => `"$target/${name}"`).join(' ')}
for each in "$target" "$target"/*; do chown --reference=. "$each"; chmod --reference=. "$each"; done
errors=$(find . -mindepth 1 -maxdepth 1 ${omitted.map((name) => `! -name ${name}`).join(' ')} -print0 |
  xargs -0 -I {} cp ${copyArguments.join(' ')} -x {} "$target/{}" 2>&1) || [ $? = 123 ]
if printf %s "$errors" | grep -v 'No such file or directory$' >&2; then exit 1; fi
`;

function statementsFor(majorVersion: number): Readonly<Record<'start' | 'stop', string>> {
  const [start, stop] =
    majorVersion < 15
      ? ["pg_start_backup('berth', true, false)", 'pg_stop_backup(false, false)']
      : ["pg_backup_start('berth', true)", 'pg_backup_stop(false)'];
  const settings = ['statement_timeout', 'lock_timeout', 'idle_session_timeout'].map((name) => `set ${name} = 0;`);
  return {
    start: `${settings.join(' ')} select pg_catalog.${start}`,
    stop: `select pg_catalog.to_json(result) from pg_catalog.${stop} result`,
  };
}

/** Adds a base to the history of the recording. */
export async function takeBase(
  ports: BasePorts,
  store: PartStore,
  recording: LogRecording,
  request: BaseRequest,
): Promise<void> {
  const { commands, directories, space, world } = ports;
  const { identity, live, server } = recording;
  const { isCloned, signal } = request;
  const startMs = Math.floor(world.clock.wallMs());
  const directory = `base-${identity.id}-${startMs}`;
  const run = (script: string, own: AbortSignal): Promise<string> => {
    // A clone locks each file, so it must not wait for a busy CPU.
    const priority = ['nice', '-n', isCloned ? '0' : '10'];
    const confined = ['unshare', '--mount', '--propagation', 'slave', '--pid', '--fork', '--kill-child'];
    const values = [server.source, live.facts.identity, directories.persistent, `${store.place}/${directory}`];
    return text(hostOutput(commands, [...priority, ...confined, 'sh', '-c', script, 'sh', ...values], own));
  };
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => store.discard(directory));
  await store.makeDirectory(`${directory}/view`);
  const bytes = 1_024 * Number(await run(measure, signal));
  const missingBytes = await request.makeRoom(bytes);
  if (missingBytes > 0)
    throw new SpaceRefusal(`${directories.persistent} needs ${formatBytes(missingBytes)} more free space for it`);
  const written = { title: 'the base', bytes, path: store.hostPath(directory), isForCopy: true, signal };
  const { fromLsn, endLsn } = await space.write(written, async (grant) => {
    const statements = statementsFor(live.facts.majorVersion);
    await using session = await ServerSession.open(server.container, 'sql', { ...world, signal: grant.signal });
    // The checkpoint gives the present segment up, and the end of the backup can already overwrite it.
    await recording.read();
    const startLsn = parseLsn(await session.ask(statements.start));
    await recording.read();
    await run(copy, grant.signal);
    const { labelfile, lsn } = JSON.parse(await session.ask(statements.stop)) as Record<'labelfile' | 'lsn', string>;
    await writeLabel(store.ownPath(`${directory}/${baseDataName}`), labelfile);
    return { fromLsn: segmentStart(startLsn, identity), endLsn: parseLsn(lsn) };
  });
  const base: Base = { directory, fromLsn, endLsn, startMs, endMs: Math.ceil(world.clock.wallMs()), bytes };
  await text(hostOutput(commands, ['sync', '-f', store.hostPath(directory)], signal));
  // Both fail if the history has ended meanwhile.
  await recording.read();
  await recording.seal('new');
  await store.changeHistory(identity.id, (history) => ({ ...history, bases: [...history.bases, base] }));
  cleanup.move();
}

/** With it, PostgreSQL refuses to start unless the log reaches the end of the copy. */
async function writeLabel(path: string, label: string): Promise<void> {
  await using data = await OpenPath.trusted(path);
  await using file = await data.createFile('backup_label', [Buffer.from(label)]);
  const { gid, uid } = await data.stat();
  await file.chown(uid, gid);
}
