import { formatAge, type Service, type Stored } from '@berth/api';
import { type FormEvent, type ReactElement, useState } from 'react';
import { type ObjectAt, restart, scale } from '../cluster/actions.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { type Application, type Replica, readyText } from '../model/applications.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { Wide } from '../shell/wide.tsx';
import { LogPanel } from './log-panel.tsx';
import { ShellPanel } from './shell-panel.tsx';

interface ApplicationDetailProps {
  readonly application: Application;
  /** The selected pod; undefined for all pods. */
  readonly podName: string | undefined;
  readonly routing: Routing;
}

/** One application with its replicas, Services, logs and shell. */
export function ApplicationDetail({ application, podName, routing }: ApplicationDetailProps): ReactElement {
  const { replicas, images, kind, name, namespace, services, wanted, label } = application;
  const { moment } = useViewing();
  const [shellPod, setShellPod] = useState<string>();
  const at: ObjectAt = { kind, name, namespace };
  const shown = replicas.find((replica) => replica.name === podName);
  const hasTemplate = kind === 'deployments' || kind === 'statefulsets' || kind === 'daemonsets';
  return (
    <article className="application-detail">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [] })}>
          All applications
        </a>
        <h1>
          {name} <small>{`${label} in ${namespace}, ${readyText(application)}`}</small>
        </h1>
        <p className="images">{images.join(', ')}</p>
        <div className="tools">
          {wanted === undefined || kind === 'daemonsets' ? null : <ScaleForm at={at} wanted={wanted} />}
          {hasTemplate ? (
            <>
              <ActionButton question="Restart all replicas?" act={() => restart(at, Date.now())}>
                Restart
              </ActionButton>
              <a className="button" href={routing.href({ view: 'rollouts', chosen: [kind, namespace, name] })}>
                Rollout
              </a>
            </>
          ) : null}
        </div>
      </header>
      <section aria-labelledby="copies-title">
        <h2 id="copies-title">Replicas</h2>
        <ReplicaTable
          replicas={replicas}
          shown={shown}
          application={application}
          routing={routing}
          onShell={setShellPod}
        />
      </section>
      <ServiceTable services={services} />
      {moment.kind === 'past' ? null : (
        <>
          {shellPod === undefined ? null : (
            <ShellPanel key={shellPod} pod={shellPod} namespace={namespace} onClose={() => setShellPod(undefined)} />
          )}
          <LogPanel key={shown?.name ?? ''} replicas={shown === undefined ? replicas : [shown]} />
        </>
      )}
    </article>
  );
}

interface ReplicaTableProps {
  readonly replicas: readonly Replica[];
  readonly shown: Replica | undefined;
  readonly application: Application;
  readonly routing: Routing;
  onShell(pod: string): void;
}

function ReplicaTable({ application, replicas, onShell, routing, shown }: ReplicaTableProps): ReactElement {
  const nowMs = useClock();
  const { moment } = useViewing();
  const { kind, name, namespace } = application;
  if (replicas.length === 0) return <p>There are no pods.</p>;
  return (
    <Wide>
      <table>
        <thead>
          <tr>
            <th scope="col">Pod</th>
            <th scope="col">State</th>
            <th scope="col">Node</th>
            <th scope="col">Restarts</th>
            <th scope="col">Age</th>
            <th scope="col">
              <span className="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {replicas.map((replica) => {
            const { metadata, spec, status } = replica.pod;
            const restarts = (status?.containerStatuses ?? []).reduce((sum, { restartCount }) => sum + restartCount, 0);
            const isShown = replica === shown;
            const chosen = isShown ? [kind, namespace, name] : [kind, namespace, name, replica.name];
            return (
              <tr key={metadata.uid} aria-current={isShown}>
                <td>
                  <a className="name" href={routing.href({ chosen })}>
                    {replica.name}
                  </a>
                </td>
                <td>
                  <ConditionText health={replica.health} label={replica.label} />
                </td>
                <td>
                  {spec.nodeName === undefined ? (
                    <a href={routing.href({ view: 'why', chosen: [namespace, replica.name] })}>none: why?</a>
                  ) : (
                    <a className="name" href={routing.href({ view: 'fleet', chosen: ['node', spec.nodeName] })}>
                      {spec.nodeName}
                    </a>
                  )}
                </td>
                <td className="figure">{restarts}</td>
                <td className="figure">{formatAge(metadata.creationTimestamp, nowMs)}</td>
                <td>
                  {moment.kind === 'now' && status?.phase === 'Running' ? (
                    <button type="button" className="quiet" onClick={() => onShell(replica.name)}>
                      Shell
                    </button>
                  ) : null}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </Wide>
  );
}

function ServiceTable({ services }: { readonly services: readonly Stored<Service>[] }): ReactElement | null {
  if (services.length === 0) return null;
  return (
    <section aria-labelledby="services-title">
      <h2 id="services-title">Services</h2>
      <Wide>
        <table>
          <thead>
            <tr>
              <th scope="col">Service</th>
              <th scope="col">DNS name</th>
              <th scope="col">Address</th>
              <th scope="col">Ports</th>
            </tr>
          </thead>
          <tbody>
            {services.map(({ metadata, spec }) => (
              <tr key={metadata.uid}>
                <td className="name">{metadata.name}</td>
                <td className="name">{`${metadata.name}.${metadata.namespace}`}</td>
                <td className="name">{spec.clusterIP}</td>
                <td className="name">{(spec.ports ?? []).map(portText).join(', ')}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Wide>
    </section>
  );
}

type Port = NonNullable<Service['spec']['ports']>[number];

/** `80`, or with its node port: `80 (30080 on every node)`. */
function portText({ nodePort, port }: Port): string {
  return nodePort === undefined ? String(port) : `${port} (${nodePort} on every node)`;
}

function ScaleForm({ at, wanted }: { readonly at: ObjectAt; readonly wanted: number }): ReactElement | null {
  const { moment } = useViewing();
  const [errorText, setErrorText] = useState('');
  if (moment.kind === 'past') return null;
  const submit = async (event: FormEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const count = Number(new FormData(event.currentTarget).get('count'));
    setErrorText('');
    await scale(at, count).catch((error: unknown) =>
      setErrorText(error instanceof Error ? error.message : String(error)),
    );
  };
  return (
    <form className="together" onSubmit={(event) => void submit(event)}>
      <label className="together">
        Replicas
        <input key={wanted} name="count" type="number" min={0} max={10_000} required defaultValue={wanted} />
      </label>
      <button type="submit">Scale</button>
      {errorText === '' ? null : (
        <span className="fault" role="alert">
          {errorText}
        </span>
      )}
    </form>
  );
}
