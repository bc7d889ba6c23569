import { outcomeText, type StackSurvivalList, type SurvivalOutcome, survivalPath } from '@berth/api/internal';
import { stackCommandLine } from '@berth/compose/internal';
import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import type { Health } from '../model/health.ts';
import type { Stack } from '../model/stacks.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';

const refreshMs = 30_000;

const healths: Readonly<Record<SurvivalOutcome, Health>> = {
  Serves: 'good',
  Returns: 'good',
  NeedsFailover: 'waiting',
  Unknown: 'unknown',
  StaysDown: 'bad',
  NeedsBackup: 'bad',
};
const commands: Partial<Record<SurvivalOutcome, string>> = { NeedsFailover: 'failover', NeedsBackup: 'protect' };

/** What happens to the stack if a server is lost. The server states that only for the present. */
export function SurvivalSection({ stack }: { readonly stack: Stack }): ReactElement | null {
  const { health, name, namespace } = stack;
  const isPast = useViewing().moment.kind === 'past';
  const path = isPast ? undefined : `${survivalPath(namespace)}?stack=${encodeURIComponent(name)}`;
  const { problem, value } = useApiQuery<StackSurvivalList>(path, { of: health, everyMs: refreshMs });
  const { losses = [], notes = [] } = (problem === undefined && value?.items[0]) || {};
  if (problem === undefined && losses.length + notes.length === 0) return null;
  return (
    <Part title="If a server is lost">
      {problem !== undefined && <p>The outcome is not known: {problem}</p>}
      {losses.length > 0 && (
        <DataTable label="If a server is lost" columns={['Server', 'The stack', 'Reason']} items={losses}>
          {(loss) => {
            const command = loss.losesQuorum ? undefined : commands[loss.outcome];
            return (
              <tr key={loss.nodes.join()}>
                <td className="name">{loss.nodes.join(', ')}</td>
                <td>
                  <ConditionText health={healths[loss.outcome]} label={outcomeText(loss)} />
                </td>
                <td className="long">
                  <div>{loss.reason}</div>
                  {loss.losesQuorum && <div>The cluster cannot be managed without this server.</div>}
                  {command !== undefined && (
                    <div>
                      {command === 'protect' ? 'To protect it: ' : 'After the loss: '}
                      <code>{stackCommandLine(command, { namespace, stack: name })}</code>
                    </div>
                  )}
                </td>
              </tr>
            );
          }}
        </DataTable>
      )}
      {notes.map((note) => (
        <p key={note}>Note: {note}.</p>
      ))}
    </Part>
  );
}
