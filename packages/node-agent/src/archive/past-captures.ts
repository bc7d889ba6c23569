// Builds the volumes and host directories of a snapshot from the archive, instead of capturing their present files.
import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { formatTime } from '@berth/api';
import type { MemberMoment } from '@berth/api/volume-copy';
import type { World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import type { CaptureRequest } from '../volume/capture/capture-run.ts';
import { type Capture, capturesName, type VolumeCaptures } from '../volume/capture/volume-captures.ts';
import { copyArguments } from '../volume/file-system/tree-commands.ts';
import { renameEntry } from '../volume/files/agent-files.ts';
import { OpenPath } from '../volume/files/open-path.ts';
import { type RemovalPorts, removeVolumeData } from '../volume/records/data-removal.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { baseDataName } from './base-copy.ts';
import { chunksIn } from './log-chunks.ts';
import { putInPlace, replayLog } from './log-replay.ts';
import { type Coverage, coverageOf, type History } from './part-record.ts';
import type { PartStore } from './part-store.ts';

export interface PastCapturePorts extends RemovalPorts {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly space: Pick<VolumeSpace, 'write'>;
  readonly world: Pick<World, 'random'>;
}

export interface PastMember extends MemberMoment {
  readonly store: PartStore | undefined;
  /** Whether copies of the part are clones. */
  readonly isCloned: boolean;
}

type Way = { readonly store: PartStore; readonly member: PastMember } & (
  | { readonly kind: 'files'; readonly directory: string }
  | { readonly kind: 'log'; readonly history: History; readonly coverage: Coverage }
);

function wayTo(member: PastMember): Way {
  const { kind, part, store, timeMs } = member;
  const { histories = [], snapshots = [] } = store?.record ?? {};
  const snapshot = kind === 'files' ? snapshots.find(({ takenMs }) => takenMs === timeMs) : undefined;
  if (store && snapshot) return { kind: 'files', store, member, directory: snapshot.directory };
  const found = (kind === 'log' ? histories : [])
    .flatMap((history) => coverageOf(history).map((coverage) => ({ history, coverage })))
    .findLast(({ coverage: { base, untilMs } }) => base.endMs <= timeMs && timeMs <= untilMs);
  if (store && found) return { kind: 'log', store, member, ...found };
  throw new Error(`the node no longer has ${part} as it was at ${formatTime(timeMs)}`);
}

function directoriesOf(way: Way): readonly string[] {
  return way.kind === 'files'
    ? [way.directory]
    : [way.coverage.base, ...way.coverage.batches].map((each) => each.directory);
}

/** The files beside a data directory are not archived. They are the present ones, so they are not older than its rows. */
function needsPresent(way: Way | undefined): boolean {
  return way === undefined || (way.kind === 'log' && way.history.identity.path !== '');
}

/** As `VolumeCaptures.take`. A member without a moment gets its present files. */
export async function takePast(
  ports: PastCapturePorts,
  request: CaptureRequest,
  members: readonly PastMember[],
): Promise<Capture> {
  const { captures, directories, world } = ports;
  const ways = new Map(members.map((each) => [each.member, wayTo(each)]));
  const { host } = request;
  const sources = host?.sources.filter(({ path }) => needsPresent(ways.get(path))) ?? [];
  const names = request.directories.filter((name) => needsPresent(ways.get(name)));
  await using stack = new AsyncDisposableStack();
  const present =
    names.length + sources.length === 0
      ? undefined
      : stack.use(await captures.take({ ...request, directories: names, ...(host && { host: { ...host, sources } }) }));
  if (present?.consistency.isConsistent === false) throw new Error(present.consistency.reason);
  const work = join(capturesName, `past-${world.random.uuid()}`);
  stack.defer(async () => void (await removeVolumeData(ports, work, 'discarded')));
  const paths = new Map<string, string>();
  for (const [member, planned] of ways) {
    // The archive may have changed during the capture.
    const way = wayTo(planned.member);
    const parent = directories.persistentVolume(join(work, String(paths.size)));
    const path = join(parent, basename(member));
    await mkdir(directories.own(parent), { recursive: true, mode: 0o700 });
    // A capture that stayed in its place would become the model for the next one.
    if (present !== undefined && needsPresent(way))
      await renameEntry(directories.own(present.pathOf(member)), directories.own(path));
    await way.store.read(directoriesOf(way), request.signal, (signal) =>
      build(ports, way, parent, { ...request, signal }),
    );
    paths.set(member, path);
  }
  const kept = stack.move();
  return {
    ...{ method: 'Reflink', pausedMs: present?.pausedMs ?? 0, consistency: { isConsistent: true } },
    takenAtMs: Math.min(...members.map(({ timeMs }) => timeMs)),
    pathOf: (name) => paths.get(name) ?? (present as Capture).pathOf(name),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

async function build(ports: PastCapturePorts, way: Way, parent: string, request: CaptureRequest): Promise<void> {
  const { commands, directories, space } = ports;
  const { member, store } = way;
  const name = basename(member.member);
  const bytes = way.kind === 'log' && !member.isCloned ? way.coverage.base.bytes : 0;
  const written = {
    title: 'the earlier data',
    bytes,
    path: parent,
    isForCopy: request.isForCopy,
    signal: request.signal,
  };
  await space.write(written, async ({ signal }) => {
    const copy = (from: string, to: string) =>
      text(hostOutput(commands, ['cp', ...copyArguments, store.hostPath(from), join(parent, to)], signal));
    if (way.kind === 'files') return void (await copy(way.directory, name));
    const { base, batches } = way.coverage;
    const { identity: history } = way.history;
    // The name of the member is arbitrary, so the base gets a directory of its own.
    const aside = `${name}.base`;
    await mkdir(directories.own(join(parent, aside)));
    await copy(join(base.directory, baseDataName), join(aside, baseDataName));
    const chunks = (await Promise.all(batches.map(({ directory }) => chunksIn(store.ownPath(directory))))).flat();
    await using top = await OpenPath.trusted(directories.own(parent));
    await using from = await top.directory(aside);
    await using data = await from.directory(baseDataName);
    await replayLog(data, { history, base, chunks, toLsn: batches.at(-1)?.toLsn ?? 0, untilMs: member.timeMs, signal });
    await putInPlace(from, baseDataName, top, join(name, history.path));
  });
}
