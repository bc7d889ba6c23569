import { type ReactElement, useMemo, useState } from 'react';
import { useViewing, ViewingProvider } from '../cluster/viewing.ts';
import type { Application } from '../model/applications.ts';
import { isForbidden } from '../model/known.ts';
import { summaryOf, withStacks } from '../model/stacks.ts';
import { Empty } from '../shell/notice.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownNote } from '../shell/when-known.tsx';
import { ApplicationDetail } from './application-detail.tsx';
import { ApplicationList } from './application-list.tsx';
import { useApplications } from './use-applications.ts';

const StackDetail = onDemand('the stack', async () => (await import('./stack-detail.tsx')).StackDetail);

interface ViewProps {
  readonly routing: Routing;
}

/** Lists the stacks, and the other workloads by their top-level objects. */
export function ApplicationsView({ routing }: ViewProps): ReactElement {
  const viewing = useViewing();
  // A link names the namespace of its application, which need not be that of the header.
  const namespace = viewing.namespace && (routing.route.chosen[1] ?? viewing.namespace);
  const own = useMemo(() => ({ ...viewing, namespace }), [viewing, namespace]);
  return (
    <ViewingProvider value={own}>
      <ReadApplications routing={routing} />
    </ViewingProvider>
  );
}

function ReadApplications({ routing }: ViewProps): ReactElement {
  const data = useApplications();
  if (data.state !== 'known')
    return (
      <>
        <UnknownNote data={data} what="the applications" />
        {isForbidden(data) && <p>If you have access to a single namespace, enter it above.</p>}
      </>
    );
  return (
    <>
      <Applications applications={data.value.applications} routing={routing} />
      {data.value.lacksSchedules && <p className="hint">Schedules are missing, because you may not list CronJobs.</p>}
    </>
  );
}

function Applications({
  applications,
  routing,
}: ViewProps & { readonly applications: readonly Application[] }): ReactElement {
  const [searchText, setSearchText] = useState('');
  const selected = useViewing().namespace;
  const entries = useMemo(() => withStacks(applications), [applications]);
  const chosen = chosenAmong(applications, routing.route.chosen);
  if (chosen !== undefined)
    return (
      <ApplicationDetail
        key={chosen.application.object.metadata.uid}
        summary={chosen.application}
        podName={chosen.podName}
        routing={routing}
      />
    );
  const stack = entries.find(
    ({ kind, name, namespace }) => [kind, namespace, name].join() === routing.route.chosen.join(),
  );
  if (stack?.kind === 'stacks')
    return <StackDetail key={routing.route.chosen.join()} stack={stack} routing={routing} />;
  const [, , sought] = routing.route.chosen;
  if (sought !== undefined)
    return (
      <Empty title={`${sought} does not exist`}>
        <p>
          It may have been deleted. <a href={routing.href({ chosen: [] })}>All applications</a>
        </p>
      </Empty>
    );
  if (applications.length === 0)
    return (
      <Empty title="No applications yet">
        {selected !== undefined && <p>This is the namespace {selected}. To see another one, choose it above.</p>}
        <p>
          <a href={routing.href({ view: 'editor', chosen: [] })}>Paste a manifest or a Compose file</a>, or run{' '}
          <code>berth apply -f FILE</code>.
        </p>
      </Empty>
    );
  const text = searchText.trim().toLowerCase();
  const shown = entries.filter((entry) =>
    [entry, ...(entry.kind === 'stacks' ? entry.services : [])]
      .flatMap(({ images, name }) => [name, ...images])
      .some((each) => each.toLowerCase().includes(text)),
  );
  const stacks = shown.filter(({ kind }) => kind === 'stacks');
  const others = shown.filter(({ kind }) => kind !== 'stacks');
  return (
    <>
      <header className="opening">
        <h1>{summaryOf(entries)}</h1>
        <div className="tools">
          <input
            type="search"
            aria-label="Find applications"
            placeholder="Find a name or image"
            value={searchText}
            onChange={(event) => setSearchText(event.currentTarget.value)}
          />
        </div>
      </header>
      {stacks.length > 0 && (
        <section className="namespace-part" aria-label="Stacks">
          <h2>Stacks</h2>
          <ApplicationList applications={stacks} routing={routing} />
        </section>
      )}
      {Map.groupBy(others, ({ namespace }) => namespace)
        .entries()
        .map(([namespace, inside]) => (
          <section className="namespace-part" key={namespace} aria-label={namespace}>
            <h2>{namespace}</h2>
            <ApplicationList applications={inside} routing={routing} />
          </section>
        ))
        .toArray()}
    </>
  );
}

/** Finds an application by its own name or by the name of one of its pods. */
function chosenAmong(
  applications: readonly Application[],
  [kind, namespace, name, podName]: readonly string[],
): { readonly application: Application; readonly podName: string | undefined } | undefined {
  if (name === undefined) return undefined;
  const own = applications.find((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  if (own !== undefined) return { application: own, podName: kind === 'pods' ? name : podName };
  if (kind !== 'pods') return undefined;
  const owner = applications.find(
    (each) => each.namespace === namespace && each.replicas.some((replica) => replica.name === name),
  );
  return owner === undefined ? undefined : { application: owner, podName: name };
}
