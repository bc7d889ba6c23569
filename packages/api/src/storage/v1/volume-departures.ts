import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import { formatTime } from '../../text/time.ts';
import { lossSinceText } from '../../text/write-loss.ts';
import { type SwitchRequest, volumeHistoryOf } from '../../volume/volume-history.ts';
import { localVolumeLocation } from './local-volume.ts';

/** A switch of a volume from one node to another. */
export interface Departure {
  readonly from: string;
  readonly to: string;
  /** Its time in milliseconds. */
  readonly generation: number;
  readonly request: SwitchRequest | undefined;
}

/** The latest ones, oldest first. An operation reads here whether the switch that it waits for was its own. */
export function departuresOf(volume: PersistentVolume): readonly Departure[] {
  const { former = [] } = volumeHistoryOf(volume);
  return former.flatMap(({ generation, nodeName: from, request }, at) => {
    const to = (former[at + 1] ?? localVolumeLocation(volume))?.nodeName ?? from;
    return to === from ? [] : { from, to, generation, request };
  });
}

const subjects = { move: 'a move', restore: 'a restore', adoption: 'an adoption', failover: 'a failover' } as const;

/** Such as `a failover has taken volume data to node b, and has lost all writes since …`. */
export function overtakingText({ generation, request, to }: Departure, volume: string): string {
  const text = `${request ? subjects[request.kind] : 'another operation'} has taken ${volume} to node ${to}`;
  if (request?.kind !== 'failover') return text;
  const loss = { spanMs: generation - request.copyMs, isLimit: request.hadStopped };
  return `${text}, and has lost ${lossSinceText(formatTime(request.copyMs), loss)}`;
}
