import { formatAge } from '@berth/api';
import { type ListObjects, proofProblems, stackProofs } from '@berth/api/health';
import type { StackCopy } from '@berth/api/stack';
import type { ReactElement } from 'react';
import { useClock } from '../cluster/viewing.ts';
import { Mark } from '../shell/mark.tsx';

/** When the stack with these copies was last started from a backup. */
export function ProofNote({
  copies,
  namespace,
}: {
  readonly copies: readonly StackCopy[];
  readonly namespace: string;
}): ReactElement {
  const nowMs = useClock();
  const list = (({ kind }) => (kind === 'StackCopy' ? copies : [])) as ListObjects;
  const [{ backup, provenAt } = {}] = stackProofs(list);
  const [problem] = proofProblems(list);
  return (
    <>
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
    </>
  );
}
