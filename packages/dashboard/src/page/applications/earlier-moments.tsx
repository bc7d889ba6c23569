import { type PersistentVolumeClaim, volumeLabelOf } from '@berth/api';
import { archivePath, archiveText, type StackArchive, type StackPart } from '@berth/api/archive';
import { stackCommandLine } from '@berth/stack';
import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import type { Health } from '../model/health.ts';
import { unlessStale } from '../model/known.ts';
import type { Stack } from '../model/stacks.ts';
import { Mark } from '../shell/mark.tsx';
import { WhenKnown } from '../shell/when-known.tsx';

const refreshMs = 15_000;

/** This locale writes 2026-01-31 03:00:20, which the command accepts. */
const timeText = (wallMs: number): string => new Date(wallMs).toLocaleString('sv-SE');

function healthOf({ archive }: StackPart): Health {
  if (archive === undefined) return 'unknown';
  if (archive.ranges.length + archive.snapshots.length === 0) return archive.content === 'log' ? 'waiting' : 'ended';
  return [archive, ...archive.uploads].some(({ problem }) => problem !== undefined) ? 'waiting' : 'good';
}

/** The moments that the nodes have of each volume. It is empty while no node has reported any. */
export function EarlierMoments({
  claims,
  stack: { health, name, namespace },
}: {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly stack: Stack;
}): ReactElement {
  const path = `${archivePath(namespace)}?stack=${encodeURIComponent(name)}`;
  const known = unlessStale(useApiQuery<StackArchive>(path, { of: health, everyMs: refreshMs }));
  const labels = new Map(claims.map((claim) => [claim.metadata.name, volumeLabelOf(claim)]));
  return (
    <WhenKnown data={known} what="the earlier moments">
      {({ parts }) =>
        parts.some(({ archive }) => archive !== undefined) && (
          <>
            <ul className="stack-facts" aria-label="Earlier moments">
              {parts.map((part) => (
                <li key={part.name}>
                  <Mark health={healthOf(part)} />
                  <p>
                    <strong>{labels.get(part.name) ?? part.name}</strong>: {archiveText(part, timeText)}.
                  </p>
                </li>
              ))}
            </ul>
            <p>
              <code>{`${stackCommandLine('open', { namespace, stack: name })} --at TIME`}</code> opens a moment in a
              sealed copy.
            </p>
          </>
        )
      }
    </WhenKnown>
  );
}
