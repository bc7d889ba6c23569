import { credentialsIn, type EndedRunList, masked } from '@berth/api';
import type { HealthResponse } from '@berth/api/health';
import { clusterSecrets, failureLines, failureLinesRead, type LogQuery, lastLinesOf, selectorOf } from '@berth/stack';
import { Fragment, type ReactElement } from 'react';
import { ApiError, apiRequest, apiResponse } from '../cluster/api-request.ts';
import { jsonClient } from '../cluster/json-client.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { readyText } from '../model/applications.ts';
import { type Known, loading, unknown } from '../model/known.ts';
import { parseLogLine } from '../model/log-lines.ts';
import { type Cause, type FailingContainer, stackCondition } from '../model/stack-condition.ts';
import type { Stack } from '../model/stacks.ts';
import { ConditionText, Mark } from '../shell/mark.tsx';
import { UnknownNote, WhenKnown } from '../shell/when-known.tsx';
import { useReading } from './use-reading.ts';
import { useStackState } from './use-stack.ts';

const logsMs = 10_000;
const onlyPresent = unknown('unjudged', 'the cluster judges them only for the present');

/** Whether the stack works, and otherwise the causes, their last log lines and the next steps. */
export function StackStatus({
  report,
  stack,
}: {
  readonly stack: Stack;
  readonly report: Known<HealthResponse>;
}): ReactElement {
  const isPast = useViewing().moment.kind === 'past';
  const nowMs = useClock();
  const state = useStackState(stack);
  const model = isPast ? onlyPresent : report;
  if (state.state !== 'known' || model.state === 'loading')
    return (
      <section className="application-health" data-health="unknown" aria-label="Health">
        <UnknownNote data={state.state === 'known' ? loading : state} what="the state of the stack" />
      </section>
    );
  const problems = model.state === 'known' ? model.value.problems : undefined;
  const { activity, causes, health, title } = stackCondition(state.value, problems, nowMs);
  return (
    <section className="application-health" data-health={health} aria-label="Health">
      <h2>
        <Mark health={health} /> <span aria-live="polite">{title}</span> <small>{readyText(stack)}</small>
      </h2>
      {activity !== undefined && <p>{sentence(activity)}</p>}
      {model.state === 'unknown' && <UnknownNote data={model} what="its routes, volumes and servers" />}
      {causes.length > 0 && (
        <ul>
          {causes.map((cause) => (
            <CauseEntry key={cause.subject} cause={cause} stack={stack} showsLog={!isPast} />
          ))}
        </ul>
      )}
    </section>
  );
}

const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

interface CauseProps {
  readonly cause: Cause;
  readonly stack: Stack;
  readonly showsLog: boolean;
}

function CauseEntry({
  cause: { container, health, messages, steps, subject },
  showsLog,
  stack,
}: CauseProps): ReactElement {
  return (
    <li className="stack-cause">
      <h3>
        <ConditionText health={health} label={subject} />
      </h3>
      {messages.map((text) => (
        <p key={text}>{text}</p>
      ))}
      {showsLog && container !== undefined && <LastLines container={container} stack={stack} />}
      {steps.map((text, at) => (
        <p key={text}>
          {at === 0 && <strong>Next step: </strong>}
          {text.split(/"(berth [^"]+)"/).map((part, index) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: the parts of a text have no identity.
            <Fragment key={index}>{index % 2 === 0 ? part : <code>{part}</code>}</Fragment>
          ))}
        </p>
      ))}
    </li>
  );
}

function LastLines({
  container,
  stack,
}: {
  readonly container: FailingContainer;
  readonly stack: Stack;
}): ReactElement {
  const key = `${container.pod}/${container.container}`;
  const lines = useReading(key, { everyMs: logsMs }, async (signal) => {
    const [all, secrets] = await Promise.all([
      readLastLines(stack, container, signal),
      clusterSecrets({ client: jsonClient({ signal }), namespace: stack.namespace, stack: stack.name }),
    ]);
    return all.map((line) => masked(line, [...secrets, ...credentialsIn(line)]));
  });
  const label = `Last log lines of ${container.container}`;
  return (
    <WhenKnown data={lines} what="its last log lines">
      {(all) =>
        all.length === 0 ? (
          <p className="hint">The container has written no log.</p>
        ) : (
          // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region must be keyboard accessible.
          <div className="last-lines" role="log" aria-live="off" aria-label={label} tabIndex={0}>
            <pre>{all.map((line) => parseLogLine(line).text).join('\n')}</pre>
          </div>
        )
      }
    </WhenKnown>
  );
}

async function readLastLines(
  { name, namespace }: Stack,
  source: FailingContainer,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const { container, isReady = false, pod } = source;
  const read = async (query: LogQuery): Promise<string> => {
    const search = new URLSearchParams(Object.entries(query).map(([key, value]) => [key, String(value)]));
    const path = `${pathOfKind('pods', namespace)}/${encodeURIComponent(pod)}/log?${search}`;
    return await (await apiResponse(path, { accept: '*/*', signal })).text();
  };
  try {
    return await failureLines(read, source, { isReady });
  } catch (error) {
    if (!(error instanceof ApiError && error.code === 404)) throw error;
    // A rollback has deleted the replica, so only its server has the log.
    const search = new URLSearchParams({ labelSelector: selectorOf(name) });
    const { items } = await apiRequest<EndedRunList>(`/berth/v1/logs/${namespace}?${search}`, { signal });
    const run = items.findLast((each) => each.pod === pod && each.container === container);
    if (run === undefined) throw new Error('the replica is gone, and no server that answers has its log');
    return lastLinesOf(await read({ container, run: run.id, tailLines: failureLinesRead }));
  }
}
