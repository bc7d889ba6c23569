import { formatAge, type Stored } from '@berth/api';
import type { ListObjects } from '@berth/api/health';
import { proofProblems, type StackCopy, stackProofs } from '@berth/api/internal';
import type { ReactElement } from 'react';
import { useClock, useObjectsAt } from '../cluster/viewing.ts';
import type { Stack } from '../model/stacks.ts';
import { Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';

/** When the stack was last started from a backup. It shows nothing to a user who may not list the copies. */
export function ProofNote({ stack: { name, namespace } }: { readonly stack: Stack }): ReactElement | null {
  const path = `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/stackcopies`;
  const { items, state } = useObjectsAt<Stored<StackCopy>>(path);
  const nowMs = useClock();
  if (state !== 'current') return null;
  const own = items.filter(({ spec }) => spec.stack === name);
  const list = (({ kind }) => (kind === 'StackCopy' ? own : [])) as ListObjects;
  const [{ backup, provenAt } = {}] = stackProofs(list);
  const [problem] = proofProblems(list);
  return (
    <Part title="Started from a backup">
      <p>
        {provenAt === undefined ? (
          <>
            No backup of this stack is proven. <code>berth backup verify BACKUP -n {namespace} --start</code> proves
            one.
          </>
        ) : (
          <>
            <Mark health="good" /> Proven {formatAge(provenAt, nowMs)} ago, from {backup?.replace(/@.*/, '')}
          </>
        )}
      </p>
      {problem && (
        <p>
          <Mark health="bad" /> {problem.message.replace(/^t/, 'T')}
        </p>
      )}
    </Part>
  );
}
