import { type Departure, departuresOf, formatTime, moveToAnnotation, overtakingText } from '@berth/api';
import type { StackMove, StackMoveVolume } from '@berth/api/stack';
import type { ClaimedVolume } from '../volume-copy/claimed-volume.ts';

function departuresSince({ generation = 0 }: StackMoveVolume, { volume }: ClaimedVolume): readonly Departure[] {
  return departuresOf(volume).filter((each) => each.generation > generation);
}

/** A switch before the operation's requests cannot be its own. */
function isOwn({ spec, status }: StackMove, entry: StackMoveVolume, { request, to }: Departure): boolean {
  if (status?.startedAt === undefined || entry.overtaken) return false;
  return spec.mode === 'Move'
    ? request?.kind === 'move' && to === entry.to
    : request?.kind === 'failover' && !request.isAutomatic;
}

/** What another operation has done, or is doing, to the volume. */
function overtaking(move: StackMove, entry: StackMoveVolume, own: ClaimedVolume): string | undefined {
  const subject = `volume ${entry.name}`;
  const [first] = departuresSince(entry, own);
  if (first !== undefined) return isOwn(move, entry, first) ? undefined : overtakingText(first, subject);
  const target = own.claim.metadata.annotations?.[moveToAnnotation];
  const isRedirected = move.spec.mode === 'Move' && move.status?.startedAt !== undefined && target !== undefined;
  return isRedirected && target !== entry.to ? `another move takes ${subject} to node ${target}` : undefined;
}

/** The entry with what has become of its volume since the plan. Only the operation's own switch counts as `switched`. */
export function withOutcome(move: StackMove, entry: StackMoveVolume, own: ClaimedVolume | undefined): StackMoveVolume {
  if (own === undefined) return { ...entry, obstacle: 'it was deleted' };
  const departures = departuresSince(entry, own);
  const [loss] = departures.flatMap(({ generation, request }) =>
    request?.kind === 'failover'
      ? {
          lostSince: formatTime(request.copyMs),
          lostUntil: formatTime(1_000 * Math.ceil(generation / 1_000)),
          ...(request.hadStopped && { hadStopped: true }),
        }
      : [],
  );
  const other = overtaking(move, entry, own);
  if (other !== undefined) return { ...entry, ...loss, obstacle: other, overtaken: true };
  if (departures.length === 0) return entry;
  const { obstacle: _, ...rest } = entry;
  return { ...rest, ...loss, switched: true };
}
