import {
  mayBeProtected,
  needsFailover,
  outcomeText,
  type StackSurvival,
  type StackSurvivalList,
  type SurvivalOutcome,
  survivalPath,
} from '@berth/api/health';
import { stackCommandLine } from '@berth/stack';
import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import type { Health } from '../model/health.ts';
import { unlessStale } from '../model/known.ts';
import type { Stack } from '../model/stacks.ts';
import { Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';
import { WhenKnown } from '../shell/when-known.tsx';

const refreshMs = 30_000;

const healths: Readonly<Record<SurvivalOutcome, Health>> = {
  Serves: 'good',
  Returns: 'good',
  NeedsFailover: 'waiting',
  Unknown: 'unknown',
  StaysDown: 'bad',
  NeedsBackup: 'bad',
};

/** What happens to the stack if a server is lost. The server states that only for the present. */
export function SurvivalSection({ stack }: { readonly stack: Stack }): ReactElement {
  const { health, name, namespace } = stack;
  const path = `${survivalPath(namespace)}?stack=${encodeURIComponent(name)}`;
  const list = unlessStale(useApiQuery<StackSurvivalList>(path, { of: health, everyMs: refreshMs }));
  return (
    <Part title="If a server is lost">
      <WhenKnown data={list} what="the outcome">
        {({ items: [survival] }) =>
          survival === undefined || survival.losses.length + survival.notes.length === 0 ? (
            <p>The cluster makes no statement about this stack.</p>
          ) : (
            <Losses survival={survival} />
          )
        }
      </WhenKnown>
    </Part>
  );
}

function Losses({ survival }: { readonly survival: StackSurvival }): ReactElement {
  const same = Map.groupBy(survival.losses, (loss) =>
    JSON.stringify([outcomeText(loss), loss.reason, loss.losesQuorum]),
  );
  return (
    <>
      <ul className="stack-facts">
        {[...same].map(
          ([key, [loss, ...others]]) =>
            loss && (
              <li key={key}>
                <Mark health={healths[loss.outcome]} />
                <div>
                  <p>
                    <strong>{`Without ${[loss, ...others].map(({ nodes }) => nodes.join(' and ')).join(' or ')}, the stack ${outcomeText(loss)}`}</strong>
                  </p>
                  {loss.reason !== undefined && <p>{loss.reason}.</p>}
                  {loss.losesQuorum && <p>The cluster cannot be managed without this server.</p>}
                  {needsFailover(loss) && (
                    <p>
                      After the loss, run <code>{stackCommandLine('failover', survival)}</code>
                    </p>
                  )}
                </div>
              </li>
            ),
        )}
      </ul>
      {mayBeProtected(survival) && (
        <p>
          <code>{stackCommandLine('protect', survival)}</code> keeps standby copies of its data on other servers.
        </p>
      )}
      {survival.notes.map((note) => (
        <p key={note} className="hint">
          Note: {note}.
        </p>
      ))}
    </>
  );
}
