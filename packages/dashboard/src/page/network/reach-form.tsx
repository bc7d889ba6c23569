import type { Service } from '@berth/api';
import {
  attemptTexts,
  isTargetDenied,
  isTargetHidden,
  policyNodeText,
  type ReachReport,
  reachResultText,
  reportedEndText,
  verdictTexts,
} from '@berth/api/network-policy';
import type { ReachQuestion } from '@berth/client';
import { type ReactElement, useId, useState } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useCan } from '../cluster/permissions.ts';
import { requestReach } from '../cluster/reach-request.ts';
import { useTask } from '../cluster/use-task.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import { allKnown } from '../model/known.ts';
import { reachEnd } from '../model/reach.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote } from '../shell/when-known.tsx';
import { policyKindId } from './policy-list.tsx';

const title = 'Can A reach B?';

interface Question extends ReachQuestion {
  /** Makes the same question a new one. */
  readonly round: number;
}

/** Asks the server which policy allows or denies a connection, like `berth network can-reach`. */
export function ReachForm({ routing }: { readonly routing: Routing }): ReactElement {
  const { moment, namespace } = useViewing();
  const named = allKnown({
    pods: useObjects('pods', 'summary'),
    services: useListable<Service>('services', namespace),
  });
  // These are only suggestions: the server resolves what is typed.
  const { pods, services } = named.state === 'known' ? named.value : { pods: [], services: [] };
  const mayConnect = useCan({ verb: 'create', group: '', resource: 'pods', subresource: 'exec', namespace });
  const [fields, setFields] = useState({ from: '', to: '', port: '', protocol: 'TCP' });
  const [connects, setConnects] = useState(false);
  const [question, setQuestion] = useState<Question>();
  const answer = useTask(question && JSON.stringify(question), (signal) => requestReach(question as Question, signal));
  if (moment.kind === 'past')
    return (
      <Part title={title}>
        <p>Connections can be checked only for the present.</p>
      </Part>
    );
  const nameOf = ({ metadata }: Pick<Service, 'metadata'>): string =>
    `${namespace === undefined ? `${metadata.namespace}/` : ''}${metadata.name}`;
  const chooseDestination = (to: string): void => {
    const [first] = services.find((service) => nameOf(service) === to)?.spec.ports ?? [];
    setFields({ ...fields, to, ...(first && { port: String(first.port), protocol: first.protocol ?? 'TCP' }) });
  };
  return (
    <Part title={title}>
      <form
        className="reach-form"
        onSubmit={(event) => {
          event.preventDefault();
          const namespaces =
            namespace === undefined ? [...pods, ...services].flatMap(({ metadata }) => metadata.namespace ?? []) : [];
          setQuestion({
            source: reachEnd(fields.from, namespace ?? 'default', namespaces),
            destination: reachEnd(fields.to, namespace ?? 'default', namespaces),
            port: fields.port.trim(),
            protocol: fields.protocol,
            connects: connects && mayConnect,
            round: (question?.round ?? 0) + 1,
          });
        }}
      >
        <NameField
          label="From"
          hint="a pod, deployment/NAME, or ingress"
          value={fields.from}
          choices={['ingress', ...pods.map(nameOf)]}
          onChange={(from) => setFields({ ...fields, from })}
        />
        <NameField
          label="To"
          hint="a Service, a pod, or an address"
          value={fields.to}
          choices={[...services.map(nameOf), ...pods.map((pod) => `pod/${nameOf(pod)}`)]}
          onChange={chooseDestination}
        />
        <label>
          Port
          <input
            required
            size={6}
            value={fields.port}
            onChange={({ target }) => setFields({ ...fields, port: target.value })}
          />
        </label>
        <label>
          Protocol
          <select value={fields.protocol} onChange={({ target }) => setFields({ ...fields, protocol: target.value })}>
            {['TCP', 'UDP', 'SCTP'].map((protocol) => (
              <option key={protocol}>{protocol}</option>
            ))}
          </select>
        </label>
        <button type="submit" className="strong">
          Check
        </button>
        {mayConnect ? (
          <label className="option">
            <input type="checkbox" checked={connects} onChange={({ target }) => setConnects(target.checked)} />
            Also connect from the pod
          </label>
        ) : null}
      </form>
      <FailureNote data={named} what="the suggestions" />
      <p role="status">
        {question === undefined ? null : answer.kind === 'running' ? (
          'Checking…'
        ) : answer.kind === 'failed' ? (
          `The check failed: ${answer.message}`
        ) : (
          <Result report={answer.value} />
        )}
      </p>
      {answer.kind === 'done' ? <Verdicts report={answer.value} routing={routing} /> : null}
    </Part>
  );
}

interface NameFieldProps {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly choices: readonly string[];
  onChange(value: string): void;
}

const choicesMax = 30;

function NameField({ choices, hint, label, onChange, value }: NameFieldProps): ReactElement {
  const id = useId();
  return (
    <div className="name-field">
      <label>
        {label}
        <input
          required
          list={id}
          placeholder={hint}
          autoComplete="off"
          autoCapitalize="off"
          spellCheck={false}
          value={value}
          onChange={({ target }) => onChange(target.value)}
        />
      </label>
      <datalist id={id}>
        {choices
          .filter((choice) => choice.includes(value))
          .slice(0, choicesMax)
          .map((choice) => (
            <option key={choice} value={choice} />
          ))}
      </datalist>
    </div>
  );
}

function Result({ report }: { readonly report: ReachReport }): ReactElement {
  const { attempt, nodes, source, targets } = report;
  const isBlocked = targets.length === 0 || targets.some(isTargetDenied);
  return (
    <>
      <Mark health={isBlocked ? 'bad' : targets.some(isTargetHidden) ? 'unknown' : 'good'} /> From{' '}
      {reportedEndText(source)}: <strong>{reachResultText(report)}</strong>.
      {attempt === undefined ? '' : ` Tried ${attempt.address}:${attempt.port}: ${attemptTexts[attempt.outcome]}.`}
      {nodes.filter(({ state }) => state !== 'applied').map((node) => ` ${policyNodeText(node)}.`)}
    </>
  );
}

function Verdicts({
  report,
  routing,
}: {
  readonly report: ReachReport;
  readonly routing: Routing;
}): ReactElement | null {
  const { protocol, source, targets } = report;
  if (targets.length === 0) return null;
  return (
    <DataTable
      label="Verdicts"
      columns={['Destination', 'Egress of the source', 'Ingress of the destination']}
      items={targets.toSorted((a, b) => Number(isTargetDenied(b)) - Number(isTargetDenied(a)))}
      firstRows={5}
    >
      {(target) => (
        <tr key={`${target.destination.address} ${target.port}`}>
          <td>
            <span className="name">{target.destination.name ?? target.destination.address}</span>
            <small>{`${target.destination.address}:${target.port}/${protocol}`}</small>
          </td>
          {(['egress', 'ingress'] as const).map((direction) => {
            const verdict = target[direction];
            const [text, nearest] = verdictTexts(direction, verdict);
            const names =
              verdict.kind === 'allowed' ? [verdict.policy] : verdict.kind === 'denied' ? verdict.policies : [];
            const [, namespace] =
              /^pod ([^/]+)\//.exec((direction === 'egress' ? source : target.destination).name ?? '') ?? [];
            return (
              <td className="prose" key={direction}>
                {text}
                <small>{nearest}</small>
                {(namespace === undefined ? [] : names).map((name) => (
                  <small key={name}>
                    Policy <ObjectLink kindId={policyKindId} metadata={{ name, namespace }} routing={routing} />
                  </small>
                ))}
              </td>
            );
          })}
        </tr>
      )}
    </DataTable>
  );
}
